using System.Collections.Immutable;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Makes the retry of a put or delete count from its first attempt, so that it undoes nothing that was written since.</summary>
/// <remarks>
/// <para>The retry supersedes only versions that certainly precede the first attempt, or that its client has read. It becomes a sibling of
/// the <em>later</em> ones. If the first attempt took effect and one of those replaced it, the replica usually remembers that
/// (<see cref="OverwriteHistory"/>), and the retry succeeds without a change.</para>
/// <para>Otherwise the retry of a put could bring back a value that was replaced or deleted. Dropping it could lose an acknowledged write
/// instead, so wherever a sibling would be wrong, the retry is not applied and its outcome stays unknown.</para>
/// <para>Senders measure the age with their monotonic clocks, and timestamps are corrected by the measured offset of their node's clock.
/// Clocks therefore need not agree.</para>
/// </remarks>
/// <param name="sentAt">When the first attempt was sent, in monotonic milliseconds.</param>
/// <param name="ageMilliseconds">The time since then.</param>
/// <param name="self">This replica.</param>
/// <param name="clocks">The clocks of this node and its peers.</param>
internal sealed class FirstAttempt(long sentAt, long ageMilliseconds, ReplicaId self, ClockMonitor clocks)
{
    public long AgeMilliseconds => ageMilliseconds;

    /// <summary>When the first attempt of a retry was sent, in monotonic milliseconds; null if the write does not tell.</summary>
    public static long? SentAtOf(WriteRequest write, long now)
    {
        if (write is not { WriteId.IsRetry: true, AgeMilliseconds: > 0 }) return null;
        return Math.Min(now, write.ReceivedAt) - write.DelayMilliseconds - write.AgeMilliseconds;
    }

    /// <summary>The versions that may have been written since the first attempt was sent, and that its client has not read.</summary>
    public ImmutableArray<Sibling> LaterVersionsIn(Record? stored, Sibling written, AssignDotRequest request)
    {
        // These conditions hold only for versions that the client has read.
        if (stored is null || request.Write.Condition.Kind is WriteConditionKind.ETagIs or WriteConditionKind.VersionIs) return [];
        var read = request.Context?.Vector ?? VersionVector.Empty;
        return stored.Siblings.RemoveAll(sibling =>
            sibling.IsSameWriteAs(written) || read.Covers(sibling.Dot) || sibling.Dot == request.OwnDot || Precedes(sibling, written));
    }

    /// <summary>True if the retry must not be applied, because the record does not show whether that would undo a later write.</summary>
    /// <param name="stored">The record, which does not know the write.</param>
    /// <param name="later">Its later versions.</param>
    /// <param name="request">The retry.</param>
    /// <param name="wasPurged">True if the key's partition has ever been purged.</param>
    public bool IsUndecidable(Record? stored, ImmutableArray<Sibling> later, AssignDotRequest request, bool wasPurged)
    {
        if (request.IsConditional && !later.IsEmpty) return true;

        // After the clocks have been set back, even an earlier version would win against the retry.
        var isResolvedByTime = request.Policy == ConflictPolicy.LastWriteWins;
        var future = request.Now + ClockMonitor.ToleranceMilliseconds;
        if (isResolvedByTime && later.Any(version => version.Timestamp.UnixMilliseconds > future)) return true;

        // A counter, set or map has its earlier and later changes in one version, so a delete cannot spare only some of them.
        if (request.Write is Delete) return later.Any(MergeableVersions.IsMergeable);

        var history = request.History!;
        var hasEarlierVersion = stored?.Siblings.Length > later.Length;
        if (wasPurged && !hasEarlierVersion && history.PurgedUpTo >= clocks.LowestReadingAt(sentAt, peer: default(ReplicaId))) return true;
        if (isResolvedByTime) return false;

        // A version can have replaced the first attempt only if its writer had seen more than the retry's client.
        var read = request.Context?.Vector ?? VersionVector.Empty;
        return later.Any(version => !read.Descends(version.Past) && (version.IsTombstone || sentAt < history.CompleteSince));
    }

    /// <summary>The past of a retry that supersedes versions which its client has not read.</summary>
    /// <param name="later">The versions to keep.</param>
    /// <param name="stored">The record.</param>
    /// <param name="whole">The past that a first attempt would have.</param>
    /// <param name="context">What the client has read.</param>
    public static VersionVector PastWithout(ImmutableArray<Sibling> later, Record stored, VersionVector whole, CausalContext? context)
    {
        var past = context?.Vector ?? VersionVector.Empty;
        foreach (var sibling in stored.Siblings.Where(sibling => whole.Covers(sibling.Dot)))
        {
            // A vector that covers a dot also covers the lower dots of the same actor.
            var seen = sibling.Past.With(sibling.Dot);
            if (!later.Any(version => seen.Covers(version.Dot))) past = past.Merge(seen);
        }

        return past;
    }

    /// <summary>Moves a retry's timestamp back to its first attempt, so that a choice by time prefers the later versions.</summary>
    /// <param name="stored">The record.</param>
    /// <param name="later">Its later versions.</param>
    public HybridTimestamp Backdate(Record? stored, ImmutableArray<Sibling> later)
    {
        var timestamp = HybridTimestamp.Of(Math.Max(0, clocks.LowestReadingAt(sentAt, peer: null)));
        foreach (var sibling in stored?.Siblings ?? [])
        {
            if (sibling.Timestamp >= timestamp && !later.Contains(sibling)) timestamp = sibling.Timestamp.Next();
        }

        return timestamp;
    }

    private bool Precedes(Sibling version, Sibling written)
    {
        // Timestamps cannot order a client's consecutive writes within a millisecond, but their IDs can.
        var (earlier, id) = (version.WriteId, written.WriteId);
        if (earlier.Number < id.Number && (earlier.Source == id.Source || earlier.StoredForm.Source == id.StoredForm.Source)) return true;

        var writer = version.Dot.Actor.Replica;
        return version.Timestamp.UnixMilliseconds < clocks.LowestReadingAt(sentAt, writer == self ? null : writer);
    }
}
