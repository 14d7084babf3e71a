using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Limits a node's incoming and outgoing streams to the rate that a <see cref="RateController"/> chooses. Thread-safe.</summary>
/// <remarks>
/// <para>The source and the receiver each throttle a stream by their own clients' latency, so the busier one sets its rate.</para>
/// <para>The workload can change during a long move, so the baseline must be measured again. Busy nodes pause their streams at the start of
/// every minute. They use the wall clock, so that they all pause together without exchanging messages.</para>
/// </remarks>
/// <param name="load">The latency of the requests that this node coordinates.</param>
/// <param name="time">The clocks.</param>
internal sealed class StreamThrottle(RecentLoad load, TimeProvider time) : IRateLimiter
{
    /// <summary>A node that has not streamed for this long assumes that a rebuild, which does not show in the ring, has ended.</summary>
    private const int QuietSeconds = 10;

    /// <summary>The time for writes that streaming has started to finish, before the baseline is measured.</summary>
    private static readonly TimeSpan SettleTime = TimeSpan.FromMilliseconds(250);

    /// <summary>Long enough to contain one whole second of <see cref="RecentLoad"/>, whose seconds do not follow the wall clock.</summary>
    private static readonly TimeSpan PauseTime = SettleTime + TimeSpan.FromSeconds(2);

    /// <summary>Shorter waits accumulate, because timers are not that precise.</summary>
    private static readonly TimeSpan ShortestWait = TimeSpan.FromMilliseconds(2);

    private readonly Lock _gate = new();
    private readonly RateController _controller = new();
    private readonly long _start = time.GetTimestamp();
    private double _fullAt;
    private long _bytes;
    private long _sampledSecond;
    private int _quietSeconds = QuietSeconds;

    /// <summary>The allowed rate; infinite while the node is idle.</summary>
    public double BytesPerSecond
    {
        get
        {
            lock (_gate) return _controller.BytesPerSecond;
        }
    }

    /// <inheritdoc/>
    public ValueTask SpendAsync(long bytes, CancellationToken cancellation)
    {
        TimeSpan wait;
        lock (_gate)
        {
            _bytes += bytes;
            if (double.IsInfinity(_controller.BytesPerSecond)) return ValueTask.CompletedTask;
            var pause = PauseTime - TimeIntoMinute(time.GetUtcNow());
            // Outside of a pause, credit the time that a late timer has lost.
            var offset = pause > TimeSpan.Zero ? pause : -ShortestWait;
            var bucket = new TokenBucket(Burst: 0, 1000 / _controller.BytesPerSecond);
            wait = offset + bucket.Reserve(ref _fullAt, (time.GetElapsedTime(_start) + offset).TotalMilliseconds, bytes);
        }

        return wait < ShortestWait ? ValueTask.CompletedTask : new ValueTask(Task.Delay(wait, time, cancellation));
    }

    /// <summary>Adjusts the rate if another second has ended. Call it several times per second.</summary>
    /// <param name="isRingMoving">True while partitions are moving between any nodes.</param>
    public void Sample(bool isRingMoving)
    {
        var timestamp = time.GetTimestamp();
        var second = RecentLoad.Part.SecondOf(time, timestamp) - 1;
        lock (_gate)
        {
            if (second == _sampledSecond) return;
            _sampledSecond = second;
            _quietSeconds = _bytes > 0 || isRingMoving ? 0 : Math.Min(QuietSeconds, _quietSeconds + 1);
            var age = TimeSpan.FromSeconds(1 + ((double)(timestamp % time.TimestampFrequency) / time.TimestampFrequency));
            var began = TimeIntoMinute(time.GetUtcNow() - age);
            var wasPaused = !double.IsInfinity(_controller.BytesPerSecond) && began >= SettleTime
                && began + TimeSpan.FromSeconds(1) <= PauseTime;
            _controller.Observe(new LoadSample(
                load.CountsOf(second, ofWrites: false), load.CountsOf(second, ofWrites: true), _bytes,
                IsBaseline: wasPaused || _quietSeconds == QuietSeconds));
            _bytes = 0;
        }
    }

    private static TimeSpan TimeIntoMinute(DateTimeOffset moment) => TimeSpan.FromTicks(moment.UtcTicks % TimeSpan.TicksPerMinute);
}
