namespace AkkaKv.Protocol;

/// <summary>Chooses the one data center to which a client sends its requests.</summary>
/// <remarks>
/// <para>Default quorums intersect only within a data center, so a client that alternated between two would miss its own writes. No retry
/// or hedge therefore leaves the current one. The whole client fails over, once the current data center has been unavailable for
/// <see cref="ClientSettings.SilenceLimit"/> while another was available. <see cref="Failback"/> decides when it returns.</para>
/// <para>With one data center, every link is allowed and nothing is sent. Single-threaded, except for <see cref="Selection"/>.</para>
/// </remarks>
internal sealed class DataCenterSelector(ClientSettings settings, IReadOnlyList<NodeLink> configured, Func<bool> hasWritesInFlight)
{
    private const long UrgentPollMilliseconds = 20;

    private readonly long _failoverDelay = (long)settings.SilenceLimit.TotalMilliseconds;
    private readonly long _pollInterval = (long)settings.SilenceLimit.TotalMilliseconds / 2;
    private readonly Failback _failback = new(settings, hasWritesInFlight);
    private HomeDataCenter _home = new(settings.DataCenter, configured);
    private NodeLink[] _links = [];

    /// <summary>The data centers that hold all keys, in order of preference.</summary>
    private IReadOnlyList<string> _candidates = [];
    private string? _current;
    private long? _undecidedSince;
    private long? _unavailableSince;
    private volatile AkkaKvDataCenter? _selection;

    /// <summary>Set if the option names a data center that the cluster does not have.</summary>
    private string? _unknownHome;

    /// <summary>True if the cluster is known to have several data centers.</summary>
    public bool IsActive { get; private set; }

    /// <inheritdoc cref="IAkkaKvClient.DataCenter"/>
    public AkkaKvDataCenter? Selection => _selection;

    /// <summary>Why the links that are open cannot be used; null if one can.</summary>
    public string? OutageReason => _selection is { } selection && !_links.Any(link => link.IsOpen && Includes(link))
        ? (selection.IsFailedOver ? null : _unknownHome)
            ?? $"data center {selection.Current} is unreachable{(settings.AllowsDataCenterFailover ? "" : ", and failover is disabled")}"
        : null;

    /// <summary>False if a link is known to lead to another data center than the current one.</summary>
    public bool Includes(NodeLink link) => !IsActive || link.DataCenter is null || link.DataCenter == _current;

    /// <summary>True if a request may be sent on a link now.</summary>
    public bool Allows(NodeLink link) => !IsActive || (!_failback.IsPausing && Includes(link));

    /// <summary>Called when the links, their data centers or the ring have changed.</summary>
    public void Update(NodeLink[] links, ClientOwners? owners, long now)
    {
        _links = links;
        _candidates = owners?.DataCenters ?? [.. configured.Select(link => link.DataCenter).OfType<string>().Distinct()];
        IsActive = _candidates.Count > 0 && owners is not { SpansDataCenters: false };
        _home.Update(fallback: _candidates.Count > 0 ? _candidates[0] : null);
        var usesOnlyEndpoints = !settings.AllowsDirectConnections && configured.All(link => link.DataCenter is not null);
        CheckHomeExists(areAllKnown: owners is not null || usesOnlyEndpoints);
        if (!IsActive) Use(_candidates is [var only] ? only : null);
        else if (_current is null) ChooseFirst(now);
        else if (_current == _home.Name) _failback.Reset();
        Publish();
    }

    /// <summary>Starts over, because the configured addresses lead to a new cluster.</summary>
    public void Reset()
    {
        foreach (var link in configured) link.DataCenter = null;
        _home = new HomeDataCenter(settings.DataCenter, configured);
        Use(null);
    }

    public void Tick(long now)
    {
        if (!IsActive) return;
        if (_current is null)
        {
            ChooseFirst(now);
            return;
        }

        CheckFailover(now);
        if (_current != _home.Name) CheckFailback(now);
        if (_current == _home.Name && Array.TrueForAll(_links, Includes)) return;
        foreach (var link in _links) link.Poll.SendIfDue(_current!, isUrgent: false, _pollInterval, now);
    }

    private void CheckHomeExists(bool areAllKnown)
    {
        var isUnknown = IsActive && areAllKnown && settings.DataCenter is { } name && !_candidates.Contains(name);
        var problem = isUnknown
            ? $"the option DataCenter is '{settings.DataCenter}', but the usable data centers are {Phrases.List(_candidates)}"
            : null;
        if (problem is not null && problem != _unknownHome) ClientLog.UnknownDataCenter(settings.Log, problem);
        _unknownHome = problem;
    }

    private void ChooseFirst(long now)
    {
        _undecidedSince ??= now;
        if (!_home.IsAwaitingResponse || now - _undecidedSince >= _pollInterval) MoveTo(_home.Name, now);
    }

    private void CheckFailover(long now)
    {
        // The time without any alternative does not count: the client itself may have been paused or disconnected.
        if (IsAvailable(_current!) || FindAlternative() is not { } target)
        {
            _unavailableSince = null;
            return;
        }

        _unavailableSince ??= now;
        if (now - _unavailableSince < _failoverDelay) return;
        ClientLog.FailedOver(settings.Log, _current!, target);
        ClientTelemetry.RecordDataCenterChange("failover", target);
        MoveTo(target, now);
    }

    private void CheckFailback(long now)
    {
        var home = _home.Name!;
        var poll = ServingLinksIn(home).Select(link => link.Poll).MaxBy(poll => (poll.IsSupported, _failback.WatermarkOf(poll, now)));
        if (_failback.Advance(poll, now))
        {
            ClientLog.FailedBack(settings.Log, home);
            ClientTelemetry.RecordDataCenterChange("failback", home);
            MoveTo(home, now);
        }
        else if (_failback.IsPausing)
        {
            poll!.SendIfDue(_current!, isUrgent: true, UrgentPollMilliseconds, now);
        }
    }

    private string? FindAlternative()
    {
        if (IsAvailable(_home.Name!)) return _home.Name;
        return settings.AllowsDataCenterFailover ? _candidates.FirstOrDefault(IsAvailable) : null;
    }

    private bool IsAvailable(string dataCenter) => ServingLinksIn(dataCenter).Any();

    private IEnumerable<NodeLink> ServingLinksIn(string dataCenter) =>
        _candidates.Contains(dataCenter) ? _links.Where(link => link.DataCenter == dataCenter && link.IsOpen && link.Poll.IsServing) : [];

    private void MoveTo(string? dataCenter, long now)
    {
        _failback.Arrive(now);
        Use(dataCenter);
    }

    private void Use(string? dataCenter)
    {
        _current = dataCenter;
        _undecidedSince = null;
        _unavailableSince = null;
        _failback.Reset();
        Publish();
    }

    private void Publish() => _selection = IsActive && _current is not null ? new AkkaKvDataCenter(_home.Name!, _current) : null;
}
