using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Keeps an attempt that its sender has abandoned from replacing later writes, even if no quorums intersect.</summary>
/// <remarks>
/// <para>With W=1 or fallback nodes, a late attempt can find a later write without finding the <see cref="RetryMarks"/> of its own hedge.
/// Only its age then distinguishes it from a new write. An attempt is <em>overdue</em> once half of the time has passed after which a
/// sender gives up on it. It must then not replace a version that its client has not read, unless the version's timestamp shows that it
/// predates the attempt. The coordinator returns such an attempt instead, and a sender that is still waiting resends it.</para>
/// <para>A write that <see cref="WriteHedgePolicy"/> covers is hedged sooner. Later writes with a majority find the hedge's mark, so the
/// shorter limit for it applies only while its coordinator also runs writes without one.</para>
/// <para>A sender can also give up sooner, when it loses a connection. Its retry therefore waits until the abandoned attempt is overdue
/// (<see cref="MinimumRetryAge"/>), so that no write which follows the retry can meet an attempt that still passes for new.</para>
/// <para>A wrong verdict therefore costs only a round trip.</para>
/// </remarks>
/// <param name="FirstAttemptMilliseconds">The age at which a first attempt is overdue, and the longest delay in transit for any.</param>
/// <param name="RetryMilliseconds">The age at which a retry is overdue. Retries are not hedged, so senders wait longer for them.</param>
internal sealed record OverdueWrites(long FirstAttemptMilliseconds, long RetryMilliseconds)
{
    /// <summary>The age at which a first attempt that may be hedged early is overdue.</summary>
    private const long EarlyMilliseconds = WriteHedgePolicy.MinimumDelayMilliseconds / 2;

    /// <summary>The limits for routers and .NET clients with default settings.</summary>
    public static OverdueWrites Default { get; } = new(100, 1_000);

    /// <summary>The response to an overdue attempt that has written nothing. Released routers try the next owner.</summary>
    public static NotReady Rejection { get; } = new("the write was delayed, and could replace a later one") { IsOverdue = true };

    /// <summary>The limits for a cluster whose routers may give up sooner than by default.</summary>
    public static OverdueWrites For(TimeSpan failoverAfter, TimeSpan silenceLimit) => new(
        Math.Min(Default.FirstAttemptMilliseconds, (long)failoverAfter.TotalMilliseconds / 2),
        Math.Min(Default.RetryMilliseconds, (long)silenceLimit.TotalMilliseconds / 2));

    /// <summary>The milliseconds after the first attempt before which a retry must not take effect.</summary>
    /// <param name="hasMajority">True if every later write with a majority will find the retry's mark.</param>
    public long MinimumRetryAge(bool hasMajority) =>
        FrameDelay.JitterMilliseconds + (hasMajority ? Math.Min(EarlyMilliseconds, FirstAttemptMilliseconds) : FirstAttemptMilliseconds);

    /// <summary>If an attempt is overdue, returns when it was sent, in Unix milliseconds.</summary>
    /// <param name="write">The attempt.</param>
    /// <param name="now">Monotonic milliseconds.</param>
    /// <param name="clocks">This node's physical clock.</param>
    /// <param name="hasEarlyLimit">True if the attempt may have been hedged early, and a later write may lack the hedge's mark.</param>
    public long? ProtectedSince(WriteRequest write, long now, ClockMonitor clocks, bool hasEarlyLimit = false)
    {
        if (now < write.ReceivedAt) return null;
        var age = now - write.ReceivedAt + write.DelayMilliseconds;
        var firstLimit = hasEarlyLimit ? Math.Min(EarlyMilliseconds, FirstAttemptMilliseconds) : FirstAttemptMilliseconds;
        var limit = write.WriteId is { IsRetry: true } ? RetryMilliseconds : firstLimit;
        if (age < limit && write.DelayMilliseconds < FirstAttemptMilliseconds) return null;
        return clocks.PhysicalMilliseconds - Math.Max(0, clocks.LeadMilliseconds) - age;
    }
}
