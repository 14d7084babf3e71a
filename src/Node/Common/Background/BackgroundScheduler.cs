namespace AkkaKv.Node;

/// <summary>Divides a node's time between clients and background work, as <see cref="TimeShares"/> decides. Thread-safe.</summary>
/// <param name="clientIdleShare">Measures <see cref="TimeShares.ClientIdleShare"/>; null to never pause any work.</param>
/// <param name="time">The clock.</param>
internal sealed class BackgroundScheduler(Func<double>? clientIdleShare, TimeProvider time)
{
    private const double SampleMilliseconds = 250;
    private const double YieldMilliseconds = 1_000;

    private static readonly WorkClass[] Yielding = Array.FindAll(Enum.GetValues<WorkClass>(), work => TimeShares.LowestYieldOf(work) < 1);

    private readonly Lock _gate = new();
    private readonly TimeShares _shares = new();
    private readonly long _start = time.GetTimestamp();
    private readonly YieldLimit _yield = new();
    private double _nextSampleAt;

    /// <summary>The time of the last update of <see cref="_yield"/>, and how long the yielding classes had run by then.</summary>
    private (double At, double RanMilliseconds) _yielded = (-YieldMilliseconds, 0);

    public static BackgroundScheduler Unlimited { get; } = new(null, TimeProvider.System);

    /// <summary>Measures the latest seconds for the <see cref="YieldLimit"/>; null to ignore the latency of requests.</summary>
    public Func<IReadOnlyList<LoadSecond>>? ClientSeconds { get; init; }

    /// <summary>Pauses if necessary, and begins a slice.</summary>
    public async ValueTask<Slice> BeginAsync(WorkClass work, CancellationToken cancellation)
    {
        await PauseAsync(work, cancellation).ConfigureAwait(false);
        return Begin(work);
    }

    /// <summary>Waits until a class is within its share again. Every task calls it between two slices.</summary>
    public Task PauseAsync(WorkClass work, CancellationToken cancellation)
    {
        double pause;
        lock (_gate) pause = clientIdleShare is null ? 0 : _shares.PauseBefore(work, Observe());
        return pause > 0 ? Task.Delay(TimeSpan.FromMilliseconds(pause), time, cancellation) : Task.CompletedTask;
    }

    /// <summary>Begins a slice of work. It must not pause or wait for a rate limit, because that time would be charged too.</summary>
    public Slice Begin(WorkClass work)
    {
        lock (_gate)
        {
            var now = Observe();
            _shares.Begin(work, now);
            return new Slice(this, work, now);
        }
    }

    /// <inheritdoc cref="TimeShares.ShareOf"/>
    public double ShareOf(WorkClass work)
    {
        lock (_gate) return clientIdleShare is null ? 1 : _shares.ShareOf(work, Observe());
    }

    /// <inheritdoc cref="TimeShares.MillisecondsOf"/>
    public TimeSpan TimeOf(WorkClass work)
    {
        lock (_gate) return TimeSpan.FromMilliseconds(_shares.MillisecondsOf(work, Observe()));
    }

    /// <summary>Samples the client load if that is due, and returns the time.</summary>
    private double Observe()
    {
        var now = time.GetElapsedTime(_start).TotalMilliseconds;
        if (clientIdleShare is not null && now >= _nextSampleAt)
            (_shares.ClientIdleShare, _nextSampleAt) = (clientIdleShare(), now + SampleMilliseconds);
        if (ClientSeconds is not null && now - _yielded.At >= YieldMilliseconds) Yield(ClientSeconds(), now);
        return now;
    }

    private void Yield(IReadOnlyList<LoadSecond> seconds, double now)
    {
        var ran = Yielding.Sum(work => _shares.MillisecondsOf(work, now));
        _yield.Update(seconds, usage: (ran - _yielded.RanMilliseconds) / (now - _yielded.At));
        _shares.YieldShare = _yield.Share;
        _yielded = (now, ran);
    }

    /// <summary>A running piece of work. Dispose of it exactly once.</summary>
    public readonly struct Slice(BackgroundScheduler scheduler, WorkClass work, double startedAt) : IDisposable
    {
        public void Dispose()
        {
            lock (scheduler._gate) scheduler._shares.End(work, startedAt, scheduler.Observe());
        }
    }
}
