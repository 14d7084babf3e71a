using System.Diagnostics;

namespace AkkaKv.Protocol;

/// <summary>
/// The system clock, read at most once per work item on an <see cref="EventLoop"/>. A work item handles a batch of requests, each of which
/// needs the time at several steps. On other threads, every call reads the system clock.
/// </summary>
/// <remarks>
/// A reading can be as old as the current work item. That is no different from a thread that is descheduled just after it reads the clock,
/// which every caller must already tolerate. Both clocks are read together, so their difference is accurate.
/// </remarks>
internal sealed class LoopClock : TimeProvider
{
    private LoopClock()
    {
    }

    public static LoopClock Instance { get; } = new();

    /// <inheritdoc/>
    public override long GetTimestamp() => EventLoop.Current is { } loop ? loop.Time.Read().Timestamp : Stopwatch.GetTimestamp();

    /// <inheritdoc/>
    public override DateTimeOffset GetUtcNow() => EventLoop.Current is { } loop ? loop.Time.Read().UtcNow : DateTimeOffset.UtcNow;

    /// <summary>One loop's reading. Only that loop's thread uses it.</summary>
    internal sealed class Reading
    {
        private bool _isCurrent;

        public long Timestamp { get; private set; }

        public DateTimeOffset UtcNow { get; private set; }

        /// <summary>Reads both clocks, unless the reading is current.</summary>
        public Reading Read()
        {
            if (!_isCurrent) (Timestamp, UtcNow, _isCurrent) = (Stopwatch.GetTimestamp(), DateTimeOffset.UtcNow, true);
            return this;
        }

        public void Expire() => _isCurrent = false;
    }
}
