using Microsoft.Extensions.Logging;

namespace AkkaKv.Protocol;

/// <summary>Decides which cluster a client uses, from the cluster IDs that its configured addresses report.</summary>
/// <remarks>
/// <para>Any address may come to belong to another cluster. A client that is told which cluster to expect never uses another. Otherwise it
/// takes the first cluster that is reported, but sends no requests until a majority of its addresses agree, or the others have had time to
/// disagree. From then on it stays with that cluster. Only a development cluster, which is often recreated, can be replaced: by another
/// development cluster, once the client has lost its own and all addresses report the new one.</para>
/// <para>Single-threaded, without I/O. All times are monotonic milliseconds.</para>
/// </remarks>
/// <param name="addresses">The configured endpoints or contacts.</param>
/// <param name="expected">The only cluster that may be used; null for any.</param>
/// <param name="log">Receives a warning for each change and each foreign address.</param>
internal sealed partial class ClusterChoice(IReadOnlyList<NodeLink> addresses, Guid? expected, ILogger log)
{
    /// <summary>How long the first requests wait for addresses that neither respond nor fail.</summary>
    public const int StartupWaitMilliseconds = 500;

    /// <summary>A load balancer with one foreign backend also reports another cluster, but not for this long.</summary>
    public const int FollowAfterMilliseconds = 1000;

    /// <summary>An address that is needed is asked more often than this.</summary>
    private const int ReportLifetimeMilliseconds = 10_000;

    /// <summary>The latest result of each address; the ID is null if it was unreachable.</summary>
    private readonly Dictionary<NodeLink, (Guid? ClusterId, bool IsDevelopment, long At)> _reports = [];
    private readonly Dictionary<NodeLink, Guid> _logged = [];
    private readonly bool _mayFollow = expected is null;
    private long _firstReportAt;
    private bool _isConfirmed = expected is not null;

    /// <summary>True if every report of <see cref="Current"/> has described it as a development cluster.</summary>
    private bool _isDevelopment;

    /// <summary>The cluster whose links may open; null until an address has reported one.</summary>
    public Guid? Current { get; private set; } = expected;

    /// <summary>True while requests must wait, because <see cref="Current"/> may still change.</summary>
    public bool IsTentative => Current is not null && !_isConfirmed;

    /// <summary>Why the client cannot choose a cluster, as a clause; null unless its addresses disagree at startup.</summary>
    public string? Conflict { get; private set; }

    /// <summary>Records an address's cluster, which may change <see cref="Current"/>.</summary>
    /// <param name="address">The address.</param>
    /// <param name="clusterId">Its cluster.</param>
    /// <param name="isDevelopment">True if its node has described that cluster as a development cluster.</param>
    /// <param name="disconnectedAt">Since when no link to the current cluster has been open; null if one is.</param>
    /// <param name="now">In monotonic milliseconds.</param>
    public void Reported(NodeLink address, Guid clusterId, bool isDevelopment, long? disconnectedAt, long now)
    {
        if (!IsConfigured(address)) return;
        _reports[address] = (clusterId, isDevelopment, now);
        if (Current is not { } current)
        {
            Choose(clusterId);
            _firstReportAt = now;
        }
        else if (clusterId == current)
        {
            _isDevelopment &= isDevelopment;
            _logged.Remove(address);
        }
        else if (now - disconnectedAt >= FollowAfterMilliseconds && MayFollow(clusterId, now))
        {
            if (_isConfirmed) Followed(log, current, clusterId);
            Choose(clusterId);
            _logged.Clear();
        }
        else if (_logged.GetValueOrDefault(address) != clusterId)
        {
            _logged[address] = clusterId;
            ForeignAddress(log, address.Address, clusterId, current);
        }
    }

    public void Unreachable(NodeLink address, long now)
    {
        if (IsConfigured(address)) _reports[address] = (null, false, now);
    }

    /// <summary>False for an address from the ring, which has no say in the choice.</summary>
    public bool IsConfigured(NodeLink address) => addresses.Contains(address);

    /// <summary>Ends the wait at startup if it can, which may change <see cref="Current"/>.</summary>
    /// <param name="isInRing">Whether the current cluster's ring lists an address, which then counts for it until it responds.</param>
    /// <param name="now">In monotonic milliseconds.</param>
    public void Confirm(Func<NodeLink, bool> isInRing, long now)
    {
        if (!IsTentative) return;
        var votes = addresses.Select(link => IdOf(link, now) ?? (isInRing(link) ? Current : null)).OfType<Guid>()
            .GroupBy(id => id).OrderByDescending(cluster => cluster.Count()).ToList();
        var isWaitOver = now - _firstReportAt >= StartupWaitMilliseconds || addresses.All(_reports.ContainsKey);
        if (votes.Count > 0 && (2 * votes[0].Count() > addresses.Count || (votes.Count == 1 && isWaitOver && Conflict is null)))
        {
            Choose(votes[0].Key);
            Conflict = null;
            _isConfirmed = true;
        }
        else if (votes.Count > 1 && isWaitOver && Conflict is null)
        {
            var reports = addresses.Where(link => IdOf(link, now) is not null).Select(link => $"{link.Address}: {IdOf(link, now)}");
            Conflict = $"the configured addresses belong to different clusters ({string.Join(", ", reports)}); "
                + "remove the outdated address, or set the client's ClusterId";
            CannotChoose(log, Conflict);
        }
    }

    /// <summary>Describes an address of another cluster, as a clause.</summary>
    public string Mismatch(NodeLink address, Guid clusterId) => _mayFollow
        ? $"{address.Address} belongs to another cluster ({clusterId}, not {Current}); to change clusters, restart the application"
        : $"{address.Address} belongs to another cluster ({clusterId}, but the client's ClusterId is set to {Current})";

    private void Choose(Guid clusterId)
    {
        Current = clusterId;
        _isDevelopment = IsDevelopment(clusterId);
    }

    /// <summary>A client that has not sent a request yet has no data to lose by changing clusters.</summary>
    private bool MayFollow(Guid clusterId, long now)
    {
        if (!_mayFollow || addresses.Any(link => IdOf(link, now) != clusterId)) return false;
        return !_isConfirmed || (_isDevelopment && IsDevelopment(clusterId));
    }

    private bool IsDevelopment(Guid clusterId)
    {
        var reports = _reports.Values.Where(report => report.ClusterId == clusterId).ToList();
        return reports.Count > 0 && reports.TrueForAll(report => report.IsDevelopment);
    }

    /// <summary>A link to the current cluster is not asked again while it is open.</summary>
    private Guid? IdOf(NodeLink address, long now) =>
        _reports.TryGetValue(address, out var report) && (address.IsOpen || now - report.At <= ReportLifetimeMilliseconds)
            ? report.ClusterId
            : null;

    [LoggerMessage(
        Level = LogLevel.Warning,
        Message = "All configured addresses now belong to the cluster {Current}, so the client uses it instead of {Previous}")]
    private static partial void Followed(ILogger log, Guid previous, Guid current);

    [LoggerMessage(Level = LogLevel.Warning, Message = "Ignoring {Address}, which belongs to the cluster {Other} instead of {Current}")]
    private static partial void ForeignAddress(ILogger log, string address, Guid other, Guid current);

    [LoggerMessage(Level = LogLevel.Error, Message = "The client cannot choose a cluster, because {Problem}")]
    private static partial void CannotChoose(ILogger log, string problem);
}
