namespace AkkaKv.Node;

/// <summary>How long a node waits before it suspects a member, and before it trusts that member again. In milliseconds.</summary>
/// <param name="Interval">The time between two signs of life to the same member; at least 10.</param>
/// <param name="SuspectAfter">
/// A member is suspected after it has sent no sign of life, or echoed none, for this long; at least four intervals.
/// </param>
/// <param name="TrustAfter">
/// A suspected member is trusted again after it was heard without a gap for this long. The time doubles each time that the member was lost
/// within the last minute, up to eight times the value.
/// </param>
public sealed record LivenessSettings(long Interval, long SuspectAfter, long TrustAfter)
{
    /// <summary>A sign of life that is later than this counts as late. The member is not suspected yet.</summary>
    internal long LateAfter => 4 * Interval;

    internal static LivenessSettings Read(SettingsReader read)
    {
        const string Interval = "akkakv.liveness.interval";
        var interval = read.Duration(Interval, TimeSpan.FromMilliseconds(10), TimeSpan.FromSeconds(10));
        return new LivenessSettings(
            (long)interval.TotalMilliseconds,
            (long)read.Duration("akkakv.liveness.suspect-after", 4 * interval, TimeSpan.FromMinutes(1), Interval).TotalMilliseconds,
            (long)read.Duration("akkakv.liveness.trust-after", interval, TimeSpan.FromMinutes(1), Interval).TotalMilliseconds);
    }
}
