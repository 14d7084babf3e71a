namespace AkkaKv.Node;

/// <summary>Keeps one tenant's requests from queuing in front of the others'. Thread-safe.</summary>
/// <remarks>
/// <para>The queues of event loops, lanes and stores serve requests in the order of arrival, so fairness depends on keeping them short.
/// While several tenants are active and one has a standing backlog, each gets the same <see cref="FairWindow"/> of requests in flight. Its
/// further requests wait in a queue of its own. A tenant that stays within the window never waits, and one that uses far less than its
/// share gets a larger window, so that it catches up quickly after a stall.</para>
/// <para>The cluster's only tenant is neither counted nor delayed, and neither is a short burst. Tenants with similar demands, such as the
/// instances of one application, already get similar shares. They only leave part of the node's limit free for a newcomer.</para>
/// </remarks>
internal sealed class FairAdmission : IDisposable
{
    /// <summary>This many bytes weigh as much as a request.</summary>
    public const int BytesPerCost = 4_096;

    /// <summary>The most requests that a connection starts in one turn. Fewer would break up the batches of a pipeline.</summary>
    private const int TurnCost = 32;
    private const int TickMilliseconds = 10;
    private const int GenerationMilliseconds = 250;
    private const int ActiveMilliseconds = 10_000;

    /// <summary>Ticks need requests, so this takes about a second under load, and an idle node sends nothing.</summary>
    private const int TicksPerLook = 50;

    /// <summary>A tenant with more in flight has a backlog.</summary>
    private const int BacklogCost = FairWindow.Minimum;

    /// <summary>The least window of a tenant that has lately received less than half as much as one with a backlog.</summary>
    private const int LightWindow = 512;

    /// <summary>The window applies once the ticks with a backlog outweigh those without by this much.</summary>
    private const int StandingMilliseconds = 100;
    private const int PressureLimitMilliseconds = 1_000;

    private readonly Admission _admission;
    private readonly TimeProvider _time;
    private readonly double _millisecondsPerTimestamp;
    private readonly long _tickTimestamps;
    private readonly ITimer _timer;

    /// <summary>Guards the ticks and the list of active shares.</summary>
    private readonly Lock _gate = new();
    private readonly List<FairShare> _active = [];
    private readonly FairWindow _adaptive = new();
    private long _tickedAt = 1;
    private long _agedAt;
    private long _remoteSeenAt;
    private long _similarTicks;
    private double _pressureMilliseconds;
    private bool _isTimerSet;
    private volatile bool _isShared;

    /// <summary>True while <see cref="_adaptive"/> sizes the window.</summary>
    private volatile bool _isAdaptive;
    private volatile int _lightCost;
    private volatile int _window = int.MaxValue;

    // The measurements of the window's current interval.
    private long _completedCost;
    private long _latencySum;
    private volatile bool _hasDelayed;

    public FairAdmission(Admission admission, TimeProvider time)
    {
        _admission = admission;
        _time = time;
        _millisecondsPerTimestamp = 1000.0 / time.TimestampFrequency;
        _tickTimestamps = (long)(TickMilliseconds / _millisecondsPerTimestamp);
        _timer = time.CreateTimer(_ => OnTimer(), null, Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
    }

    /// <summary>Called from time to time while no local tenant needs protection. It may only schedule work.</summary>
    public Action? LookForRemoteTenants { get; set; }

    /// <summary>The requests that each tenant may have in flight; null while there is no such limit.</summary>
    public int? Window => _window is var size and < int.MaxValue ? size : null;

    /// <summary>How many keys of multi-key requests may be in flight. One such request can be many times as large as a window.</summary>
    public int MultiKeyLimit => _isShared ? Math.Clamp(_admission.Limit * 3 / 4, 1, _window) : int.MaxValue;

    /// <summary>How much of a window a request takes.</summary>
    public static int CostOf(int keys, long bytes) => (int)Math.Min(Math.Max(1, keys) + (bytes / BytesPerCost), 1_024);

    /// <summary>How much of a window to reserve for a connection whose waiting requests each have this cost.</summary>
    public static int TurnOf(int requests, int cost) => Math.Clamp(TurnCost / cost, 1, requests) * cost;

    /// <summary>True if a request may start now. Otherwise, call <see cref="Wait"/>.</summary>
    public bool MayEnter(FairShare share, long now)
    {
        var tickedAt = Volatile.Read(ref _tickedAt);
        if (share.SeenAt != tickedAt || now - tickedAt >= _tickTimestamps) Touch(share, now);
        return _window == int.MaxValue || (share.WaitingCost == 0 && share.InFlight < WindowOf(share));
    }

    /// <summary>Queues for a turn.</summary>
    /// <param name="share">The tenant's share.</param>
    /// <param name="cost">The part of the window to reserve for the turn.</param>
    /// <param name="onTurn">
    /// Called on any thread, and may only schedule work. That work enters its requests, and then passes the permit to <see cref="Return"/>.
    /// </param>
    /// <param name="backlogCost">The cost of all requests that the caller holds, if the turn does not cover them.</param>
    public void Wait(FairShare share, int cost, Action<Permit> onTurn, long backlogCost = 0)
    {
        _hasDelayed = true;
        share.Enqueue(cost, int.CreateSaturating(Math.Max(0, backlogCost - cost)), onTurn);
        share.Dispatch(WindowOf(share));
        if (share.SeenAt == 0) Touch(share, _time.GetTimestamp());
        SetTimer();
    }

    public Permit Enter(FairShare share, int cost, bool isSplit = false) => _isShared ? share.Take(cost, isSplit) : default;

    /// <summary>Ends a request. Its latency is a difference of timestamps, or null if its parts have been measured.</summary>
    public void Leave(FairShare share, Permit permit, long? latency, ResponseSize response)
    {
        if (permit.Cost == 0) return;
        // One read at a time is never a backlog, however large it is.
        share.RecordResponse(permit, (int)Math.Min(response.Cost, BacklogCost - 1));
        if (latency is { } measured) Measure(permit.Cost, measured, hasDelayed: false);
        Return(share, permit);
    }

    /// <summary>Adapts the window to completed work.</summary>
    /// <param name="cost">The cost of the work.</param>
    /// <param name="latency">A difference of timestamps, without any wait for the window.</param>
    /// <param name="hasDelayed">True if other work is waiting for the window outside this type.</param>
    public void Measure(int cost, long latency, bool hasDelayed)
    {
        if (!_isAdaptive) return;
        Interlocked.Add(ref _completedCost, cost);
        Interlocked.Add(ref _latencySum, cost * latency);
        if (hasDelayed) _hasDelayed = true;
    }

    public void Return(FairShare share, Permit permit)
    {
        permit.Count?.Return(permit);
        if (share.WaitingCost > 0) share.Dispatch(WindowOf(share));
    }

    /// <summary>True if the tenant has recently sent a request.</summary>
    public bool IsActive(FairShare share) => IsRecent(share.SeenAt, _time.GetTimestamp());

    /// <summary>Records that another node serves a tenant that this one does not.</summary>
    public void NoteRemoteTenant() => Volatile.Write(ref _remoteSeenAt, _time.GetTimestamp());

    public void Dispose() => _timer.Dispose();

    private bool IsRecent(long seenAt, long now) => seenAt != 0 && (now - seenAt) * _millisecondsPerTimestamp <= ActiveMilliseconds;

    private int WindowOf(FairShare share)
    {
        var window = _window;
        if (window == int.MaxValue) return window;
        // A request that the node would reject waits instead, because the requests that fill it may be another tenant's.
        if (_admission.Count >= _admission.Limit) return 0;
        return share.RecentCost < _lightCost ? Math.Max(window, Math.Min(LightWindow, _admission.Limit / 4)) : window;
    }

    private void Touch(FairShare share, long now)
    {
        lock (_gate)
        {
            var isNew = share.SeenAt == 0;
            if (isNew) _active.Add(share);
            share.SeenAt = Math.Max(now, _tickedAt);
            // The second tenant may find the node full, so its first request must not wait for the next tick.
            if (now - _tickedAt >= _tickTimestamps || (isNew && !_isShared)) Tick(share.SeenAt);
            share.SeenAt = _tickedAt;
        }
    }

    private void SetTimer()
    {
        if (!Interlocked.Exchange(ref _isTimerSet, true))
            _timer.Change(TimeSpan.FromMilliseconds(TickMilliseconds), Timeout.InfiniteTimeSpan);
    }

    private void OnTimer()
    {
        Interlocked.Exchange(ref _isTimerSet, false);
        lock (_gate)
        {
            Tick(Math.Max(_time.GetTimestamp(), _tickedAt));
            if (_active.Exists(share => share.WaitingCost > 0)) SetTimer();
        }
    }

    private void Tick(long now)
    {
        var elapsed = (now - _tickedAt) * _millisecondsPerTimestamp;
        Volatile.Write(ref _tickedAt, now);
        if ((now - _agedAt) * _millisecondsPerTimestamp >= GenerationMilliseconds) Age(now);
        var hasSimilarDemands = SampleDemands();
        if (hasSimilarDemands && ++_similarTicks % TicksPerLook == 0) LookForRemoteTenants?.Invoke();
        var hasRemoteTenant = IsRecent(Volatile.Read(ref _remoteSeenAt), now);
        _isShared = _active.Count > 1 || hasRemoteTenant;
        var (backlogs, heaviest) = (0, 0);
        foreach (var share in _active)
        {
            if (share.WaitingCost == 0 && share.InFlight <= BacklogCost) continue;
            backlogs++;
            heaviest = Math.Max(heaviest, share.RecentCost);
        }

        _lightCost = heaviest / 2;
        _pressureMilliseconds = NextPressure(backlogs > 0, elapsed);
        var wasAdaptive = _isAdaptive;
        var hasPressure = _pressureMilliseconds >= StandingMilliseconds;
        _isAdaptive = hasPressure && (!hasSimilarDemands || hasRemoteTenant);
        if (_isAdaptive) Adapt(now * _millisecondsPerTimestamp, isResumed: !wasAdaptive);

        // One part of the node's limit stays free for the tenants without a backlog.
        var part = _admission.Limit / (Math.Max(1, backlogs) + 1);
        _window = hasPressure ? Math.Clamp(part, 1, _isAdaptive ? _adaptive.Size : int.MaxValue) : int.MaxValue;
        foreach (var share in _active) share.Dispatch(WindowOf(share));
    }

    /// <summary>Returns true if there are active tenants, and each wants at least half as much as any other.</summary>
    private bool SampleDemands()
    {
        var lowest = double.PositiveInfinity;
        var highest = 0.0;
        foreach (var share in _active)
        {
            share.SampleDemand();
            lowest = Math.Min(lowest, share.Demand);
            highest = Math.Max(highest, share.Demand);
        }

        return _active.Count > 0 && lowest >= highest / 2;
    }

    private void Age(long now)
    {
        _agedAt = now;
        foreach (var share in _active)
        {
            share.Age();
            if (share.WaitingCost > 0) share.SeenAt = now;
            else if (!IsRecent(share.SeenAt, now)) share.SeenAt = 0;
        }

        _active.RemoveAll(share => share.SeenAt == 0);
    }

    private double NextPressure(bool hasBacklog, double elapsed)
    {
        if (!_isShared) return 0;
        if (_admission.Count > _admission.Limit / 2) return PressureLimitMilliseconds;
        return Math.Clamp(_pressureMilliseconds + (hasBacklog ? elapsed : -elapsed), 0, PressureLimitMilliseconds);
    }

    private void Adapt(double nowMilliseconds, bool isResumed)
    {
        if (isResumed) _adaptive.Resume(nowMilliseconds);
        var completed = Volatile.Read(ref _completedCost);
        var latencySum = Volatile.Read(ref _latencySum);
        if (_adaptive.TryBeginPeriod(_time.GetUtcNow(), nowMilliseconds)
            || _adaptive.TryAdapt(completed, latencySum * _millisecondsPerTimestamp / completed, _hasDelayed, nowMilliseconds))
        {
            Interlocked.Add(ref _completedCost, -completed);
            Interlocked.Add(ref _latencySum, -latencySum);
            _hasDelayed = false;
        }
    }
}
