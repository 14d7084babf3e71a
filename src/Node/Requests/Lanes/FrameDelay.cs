namespace AkkaKv.Node;

/// <summary>
/// Estimates how much longer than usual a peer's frame was in transit, for example in the socket buffer of a paused process.
/// </summary>
/// <remarks>
/// The clocks need not agree, because only changes in their offset count. A persistent delay becomes the new baseline, because it is
/// indistinguishable from a clock that was set back. Thread-safe, so that all lanes to a peer can share one baseline.
/// </remarks>
internal sealed class FrameDelay
{
    /// <summary>The longest delay that goes unnoticed.</summary>
    public const long JitterMilliseconds = 20;

    private const long PersistentMilliseconds = 2_000;

    /// <summary>
    /// The most that one gap between frames adds to <see cref="_delayedFor"/>, so that a pause alone does not move the baseline.
    /// </summary>
    private const long GapLimitMilliseconds = 250;

    private readonly Lock _gate = new();
    private long? _baseline;
    private long _lastReceivedAt;
    private long _delayedFor;

    /// <summary>Records a frame, and returns its extra delay in milliseconds.</summary>
    /// <param name="sentAt">The peer's clock in the frame, in milliseconds; 0 if the frame has none.</param>
    /// <param name="now">Monotonic milliseconds.</param>
    public int Observe(long sentAt, long now)
    {
        if (sentAt <= 0) return 0;
        lock (_gate)
        {
            var offset = now - sentAt;
            var delay = offset - (_baseline ?? offset);
            // Another lane may have read the clock later, and still have been here first.
            _delayedFor += Math.Clamp(now - _lastReceivedAt, 0, GapLimitMilliseconds);
            _lastReceivedAt = Math.Max(_lastReceivedAt, now);
            if (delay > JitterMilliseconds && _delayedFor < PersistentMilliseconds) return int.CreateSaturating(delay);
            (_baseline, _delayedFor) = (offset, 0);
            return 0;
        }
    }
}
