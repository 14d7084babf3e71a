namespace AkkaKv.Node;

/// <summary>Failure detector settings. All times are in milliseconds.</summary>
/// <param name="Interval">The time between heartbeats to the same member; at least 10.</param>
/// <param name="SuspectAfter">
/// A member is suspected if it has not sent a heartbeat, or not acknowledged one, for this long; at least four intervals.
/// </param>
/// <param name="TrustAfter">
/// A suspected member is trusted again after its heartbeats have arrived without interruption for this long. The time doubles for each
/// failure in the last minute, up to eight times this value.
/// </param>
internal sealed record LivenessSettings(long Interval, long SuspectAfter, long TrustAfter)
{
    /// <summary>In a cluster of up to this many members, every member gets a heartbeat every interval.</summary>
    internal int FullMeshLimit { get; init; } = 7;

    /// <summary>The delay after which a heartbeat counts as late, although the member is not yet suspected.</summary>
    internal long LateAfter => 4 * Interval;

    internal static LivenessSettings Read(SettingsReader read)
    {
        const string Interval = "akkakv.liveness.interval";
        var interval = read.Duration(Interval, TimeSpan.FromMilliseconds(10), TimeSpan.FromSeconds(10));
        return new LivenessSettings(
            (long)interval.TotalMilliseconds,
            (long)read.Duration("akkakv.liveness.suspect-after", 4 * interval, TimeSpan.FromMinutes(1), Interval).TotalMilliseconds,
            (long)read.Duration("akkakv.liveness.trust-after", interval, TimeSpan.FromMinutes(1), Interval).TotalMilliseconds)
        {
            FullMeshLimit = read.Number("akkakv.liveness.full-mesh-limit", 3, 10_000),
        };
    }
}
