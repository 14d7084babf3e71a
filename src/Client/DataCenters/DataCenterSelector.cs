namespace AkkaKv.Protocol;

/// <summary>Chooses the one data center to which a client sends its requests.</summary>
/// <remarks>
/// <para>Default quorums intersect only within a data center, so a client that alternated between two would miss its own writes. No retry
/// or hedge therefore leaves the current one. The whole client fails over, once the current data center has been unavailable for
/// <see cref="ClientSettings.SilenceLimit"/> while another was available. <see cref="Failback"/> decides when it returns to
/// its home, or leaves a small data center for a larger one.</para>
/// <para>With one data center, every link is allowed and nothing is sent. Single-threaded, except for <see cref="Selection"/>.</para>
/// </remarks>
internal sealed class DataCenterSelector(ClientSettings settings, IReadOnlyList<NodeLink> configured, Func<bool> hasWritesInFlight)
{
    private const long UrgentPollMilliseconds = 20;

    /// <summary>The shortest time between an arrival or a logged reason to stay, and the next such log entry.</summary>
    private const long StayLogMilliseconds = 15_000;

    private readonly long _failoverDelay = (long)settings.SilenceLimit.TotalMilliseconds;
    private readonly long _pollInterval = (long)settings.SilenceLimit.TotalMilliseconds / 2;

    /// <summary>The attempts to move on from the current data center, by target.</summary>
    private readonly Dictionary<string, Failback> _failbacks = [];
    private readonly PollSample _polled = new();
    private WriteTrail _trail = new();
    private HomeDataCenter _home = new(settings.DataCenter, configured);
    private NodeLink[] _links = [];

    /// <summary>The data centers that hold all keys, in order of preference.</summary>
    private IReadOnlyList<string> _candidates = [];
    private string? _current;
    private long _arrivedAt;

    /// <summary>The target for which requests are paused.</summary>
    private string? _pausedFor;
    private string? _stayReason;
    private long _explainedAt;
    private (string? Reason, long At) _loggedStay;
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
    public bool Allows(NodeLink link) => !IsActive || (_pausedFor is null && Includes(link));

    /// <summary>Called when the links, their data centers or the ring have changed.</summary>
    public void Update(NodeLink[] links, ClientOwners? owners, long now)
    {
        _links = links;
        _polled.Use(links);
        _candidates = owners?.DataCenters ?? [.. configured.Select(link => link.DataCenter).OfType<string>().Distinct()];
        IsActive = _candidates.Count > 0 && owners is not { SpansDataCenters: false };
        _home.Update(fallback: _candidates.Count > 0 ? _candidates[0] : null);
        var usesOnlyEndpoints = !settings.AllowsDirectConnections && configured.All(link => link.DataCenter is not null);
        CheckHomeExists(areAllKnown: owners is not null || usesOnlyEndpoints);
        if (!IsActive) Use(_candidates is [var only] ? only : null);
        else if (_current is null) ChooseFirst(now);
        else if (_current == _home.Name) EndFailbacks();
        Publish();
    }

    /// <summary>Starts over, because the configured addresses lead to a new cluster.</summary>
    public void Reset()
    {
        foreach (var link in configured) link.DataCenter = null;
        _home = new HomeDataCenter(settings.DataCenter, configured);
        _trail = new WriteTrail();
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

        _polled.Refresh();
        RecordWatermarks();
        CheckFailover(now);
        if (_current != _home.Name) CheckFailback(now);
        if (_current == _home.Name && Array.TrueForAll(_links, Includes)) return;
        foreach (var link in _polled.Links) link.Poll.SendIfDue(_current!, _trail.EarlierDataCenters, isUrgent: false, _pollInterval, now);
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

    private void RecordWatermarks()
    {
        foreach (var link in _polled.Links)
        {
            if (link.DataCenter is { } name && link.Poll.CaughtUpThrough is { } time) _trail.RecordWatermark(name, time);
        }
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
        foreach (var target in FailbackTargets())
        {
            if (!AdvanceFailback(target, now)) continue;
            if (target == _home.Name) ClientLog.FailedBack(settings.Log, target);
            else ClientLog.MovedToLargerDataCenter(settings.Log, _current!, target);
            ClientTelemetry.RecordDataCenterChange(target == _home.Name ? "failback" : "failover", target);
            MoveTo(target, now);
            if (target == _home.Name) _trail.ForgetEarlierDataCenters();
            else ExplainStay(now);
            return;
        }

        if (_pausedFor is null && (_stayReason is null || now - _explainedAt >= _pollInterval)) ExplainStay(now);
    }

    private void ExplainStay(long now)
    {
        var reasons = FailbackTargets().Select(target => FailbackTo(target).Explain(target, BestPollIn(target), now));
        _stayReason = string.Join("; ", reasons);
        _explainedAt = now;
        Publish();
        var isLogDue = now - Math.Max(_arrivedAt, _loggedStay.At) >= StayLogMilliseconds;
        if (!isLogDue || (_loggedStay.Reason == _stayReason && _loggedStay.At > _arrivedAt)) return;
        _loggedStay = (_stayReason, now);
        ClientLog.Stays(settings.Log, _current!, _stayReason);
    }

    /// <summary>The home, and the data centers with more replicas than the current one. During a pause, only its target.</summary>
    private IEnumerable<string> FailbackTargets()
    {
        if (_pausedFor is not null) return [_pausedFor];
        var replicas = ReplicasIn(_current!);
        return _candidates.Where(name => replicas > 0 && name != _home.Name && ReplicasIn(name) > replicas).Prepend(_home.Name!);
    }

    /// <summary>Returns true if the client must move to the target now.</summary>
    private bool AdvanceFailback(string target, long now)
    {
        if (_pausedFor is not null && _pausedFor != target) return false;
        var (failback, poll) = (FailbackTo(target), BestPollIn(target));
        if (failback.Advance(poll, now)) return true;
        _pausedFor = failback.IsPausing ? target : null;
        if (poll is null || (!failback.IsPausing && !failback.NeedsNewerWatermark(poll, now))) return false;
        var interval = failback.IsPausing ? UrgentPollMilliseconds : _pollInterval;
        poll.SendIfDue(_current!, _trail.EarlierDataCenters, isUrgent: true, interval, now);
        return false;
    }

    private Failback FailbackTo(string target)
    {
        if (!_failbacks.ContainsKey(target)) _failbacks.Add(target, new Failback(settings, hasWritesInFlight));
        return _failbacks[target];
    }

    private DataCenterPoll? BestPollIn(string target) =>
        ServingLinksIn(target).Select(link => link.Poll).MaxBy(poll => poll.CaughtUpThrough);

    /// <summary>The first available data center, beginning with the home, that is not far behind another in the client's writes.</summary>
    private string? FindAlternative()
    {
        var allowed = settings.AllowsDataCenterFailover ? _candidates : [];
        var available = allowed.Prepend(_home.Name!).Where(IsAvailable).ToList();
        if (available.Count == 0) return null;
        var required = available.Max(_trail.WatermarkOf) - (long)settings.FailbackAfter.TotalMilliseconds / 2;
        return available.First(name => _trail.WatermarkOf(name) >= required);
    }

    private int ReplicasIn(string dataCenter) => ServingLinksIn(dataCenter).Select(link => link.Poll.Replicas).DefaultIfEmpty().Max();

    private bool IsAvailable(string dataCenter) => ServingLinksIn(dataCenter).Any();

    private IEnumerable<NodeLink> ServingLinksIn(string dataCenter) => _candidates.Contains(dataCenter)
        ? _polled.Links.Where(link => link.DataCenter == dataCenter && link.IsOpen && link.Poll.IsServing)
        : [];

    private void MoveTo(string? dataCenter, long now)
    {
        _trail.RecordMove(_current, now);
        _arrivedAt = now;
        Use(dataCenter);
    }

    private void Use(string? dataCenter)
    {
        _current = dataCenter;
        _undecidedSince = null;
        _unavailableSince = null;
        EndFailbacks();
        Publish();
    }

    private void EndFailbacks()
    {
        _failbacks.Clear();
        _pausedFor = null;
        _stayReason = null;
    }

    private void Publish() =>
        _selection = IsActive && _current is not null ? new AkkaKvDataCenter(_home.Name!, _current) { StayReason = _stayReason } : null;
}
