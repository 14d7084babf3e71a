using System.Collections.Concurrent;
using System.Collections.Immutable;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>
/// Tracks whether this node may be missing writes that other nodes accepted. It may be if another member holds hints for it, or has not
/// reported since this node started or the member's lane reopened. In that case, a write without a context reads from R replicas first.
/// </summary>
/// <remarks>Every member reports the partitions for which it holds hints (<see cref="HintReport"/>). Thread-safe.</remarks>
/// <param name="isRestart">True if other nodes may have accepted writes while this one was down; false for a new data directory.</param>
internal sealed class CatchUp(bool isRestart)
{
    private const int EarlyReportLimit = 1_024;

    private static readonly HintReport Nothing = new(default, 0);

    private readonly ConcurrentDictionary<ReplicaId, HintReport?> _reports = new();

    /// <summary>The reports of nodes that are not in this node's ring yet. A node does not repeat its report when it joins.</summary>
    private readonly Dictionary<ReplicaId, HintReport> _early = [];

    /// <summary>The members that hold hints for this node or have not reported, so that writes need not visit all members.</summary>
    private volatile KeyValuePair<ReplicaId, HintReport?>[] _outstanding = [];
    private bool _isRestart = isRestart;
    private readonly Lock _gate = new();

    /// <summary>The number of members that have not reported yet.</summary>
    public int Unheard => _reports.Count(report => report.Value is null);

    /// <summary>True if a member holds hints for a token, or has not reported.</summary>
    public bool IsBehind(Token token)
    {
        foreach (var (_, report) in _outstanding)
        {
            if (report is null || Holds(report, token)) return true;
        }

        return false;
    }

    /// <summary>
    /// True if a write of the token should read first. This ignores a member that is down and has not reported, unless it is an owner or
    /// is marked. A read could not reach that member, and the owners report the versions that a write has not seen.
    /// </summary>
    public bool IsBehind(Token token, IPeerView peers, PurgeTable purges)
    {
        foreach (var (member, report) in _outstanding)
        {
            if (report is null ? IsAwaited(member, token, peers, purges) : Holds(report, token)) return true;
        }

        return false;
    }

    /// <summary>True if one of the reachable members holds hints for this node, or has not reported yet.</summary>
    public bool LacksFrom(Func<ReplicaId, bool> isReachable) =>
        Array.Exists(_outstanding, report => isReachable(report.Key));

    /// <summary>Tells a listing which writes of a range this node may lack. Returns null if it has all those of its data center.</summary>
    public HintStatus? StatusOf(TokenRange tokens, Ring ring, ReplicaId self, Func<ReplicaId, bool> isReachable)
    {
        var dataCenter = ring.DataCenterOf(self);
        var outstanding = Array.FindAll(_outstanding, report => IsNeighbor(report.Key));
        var unreachable = ring.Members.Select(member => member.ReplicaId).Where(member => IsNeighbor(member) && !isReachable(member));
        var unreported = outstanding.Where(report => report.Value is null).Select(report => report.Key);
        ImmutableArray<ReplicaId> unheard = [.. unreachable.Union(unreported)];
        var reports = Array.FindAll(outstanding, report => !unheard.Contains(report.Key));
        List<int> awaited = [];
        List<int> awaitedFromFallbacks = [];
        var last = ring.PartitionOf(tokens.Last);
        for (var partition = ring.PartitionOf(tokens.First); reports.Length > 0 && partition <= last; partition++)
        {
            if (!ring.WriteOwnerIdsOf(partition).Contains(self)) continue;
            var range = ring.RangeOf(partition);
            var owners = ring.OwnerIdsOf(partition);
            var holders = Array.FindAll(reports, report => Holds(report.Value!, range));
            if (holders.Length > 0) awaited.Add(partition);
            if (Array.Exists(holders, holder => !owners.Contains(holder.Key))) awaitedFromFallbacks.Add(partition);
        }

        if (awaited.Count == 0 && unheard.IsEmpty) return null;
        var count = ring.Document.Partitions.Length;
        return new HintStatus(ReportOf(awaited, count), ReportOf(awaitedFromFallbacks, count), unheard);

        bool IsNeighbor(ReplicaId member) => member != self && ring.DataCenterOf(member) == dataCenter;
    }

    /// <summary>Sets the other members after a ring change.</summary>
    public void Use(IEnumerable<ReplicaId> others)
    {
        lock (_gate)
        {
            var members = others.ToImmutableHashSet();
            foreach (var gone in _reports.Keys.Where(member => !members.Contains(member))) _reports.TryRemove(gone, out _);
            foreach (var member in members)
            {
                _early.Remove(member, out var report);
                _reports.TryAdd(member, report ?? (_isRestart ? null : Nothing));
            }

            Update();
        }
    }

    /// <summary>The lane from a member was opened, perhaps after an interruption. The member must report again.</summary>
    public void Opened(ReplicaId member)
    {
        lock (_gate)
        {
            if (_reports.ContainsKey(member)) _reports[member] = null;
            _early.Remove(member);
            Update();
        }
    }

    /// <summary>A member has reported its hints for this node.</summary>
    public void Reported(ReplicaId member, HintReport report)
    {
        lock (_gate)
        {
            if (_reports.ContainsKey(member)) _reports[member] = report;
            else if (_early.Count < EarlyReportLimit || _early.ContainsKey(member)) _early[member] = report;
            Update();
        }
    }

    /// <summary>This node was unreachable, so every member must report again.</summary>
    public void Restart()
    {
        lock (_gate)
        {
            _isRestart = true;
            _early.Clear();
            foreach (var member in _reports.Keys) _reports[member] = null;
            Update();
        }
    }

    private void Update() => _outstanding = [.. _reports.Where(report => report.Value is null || HoldsAny(report.Value))];

    private static bool IsAwaited(ReplicaId member, Token token, IPeerView peers, PurgeTable purges) =>
        !peers.Down.Contains(member)
        || peers.Ring is not { } ring
        || ring.WriteOwnerIdsOf(ring.PartitionOf(token)).Contains(member)
        || purges.Current.ValueOf(token).Marks.Covers(member, purgeNumber: 0);

    private static bool HoldsAny(HintReport report) => report.Partitions.Span.ContainsAnyExcept((byte)0);

    private static bool Holds(HintReport report, Token token) => Holds(report, new TokenRange(token, token));

    /// <summary>True if a report names a partition that overlaps a range. The report may be from a ring with other partitions.</summary>
    public static bool Holds(HintReport report, TokenRange tokens)
    {
        if (report.PartitionCount <= 0) return false;
        var bits = report.Partitions.Span;
        var last = Math.Min(PartitionOf(tokens.Last), (8 * bits.Length) - 1);
        for (var partition = PartitionOf(tokens.First); partition <= last; partition++)
        {
            if ((bits[partition / 8] >> (partition % 8) & 1) != 0) return true;
        }

        return false;

        int PartitionOf(Token token) => (int)((UInt128)token.Value * (uint)report.PartitionCount >> 64);
    }

    /// <summary>Builds the report for a member that has hints in the given partitions.</summary>
    public static HintReport ReportOf(IReadOnlyList<int> partitions, int count)
    {
        if (partitions.Count == 0) return new HintReport(default, count);
        var bits = new byte[(partitions[^1] / 8) + 1];
        foreach (var partition in partitions) bits[partition / 8] |= (byte)(1 << partition % 8);
        return new HintReport(bits, count);
    }
}
