using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Builds the rings that an operator forces with <c>akkakv cluster recover</c>, and protects strong keys in them. Pure.</summary>
/// <remarks>
/// <para>After a recovery, an acknowledged strong write may be on a single survivor, so a majority of the survivors can miss it. An
/// affected partition therefore lists its <see cref="Partition.Survivors"/> and starts a move, even if its owners stay the same. While the
/// move is pending, every survivor must vote. The transfer settles each key that any survivor holds, after which majorities suffice
/// again.</para>
/// <para>No survivor knows the revisions of lost writes, so all strong keys continue from <see cref="RingDocument.RevisionFloor"/>.</para>
/// </remarks>
internal static class RingRecovery
{
    /// <summary>More revisions than a key can use between two recoveries.</summary>
    public const long RevisionGap = 1L << 44;

    /// <summary>The ring after members were lost permanently.</summary>
    public static RingDocument AfterLoss(RingDocument ring, IReadOnlyCollection<string> lost)
    {
        var next = RingChange.Recovered(ring, lost);
        next = LostWrites.Recorded(ring, next, partition => LostWrites.ArePossible(partition, next.Members));
        return WithSurvivors(ring, next, partition =>
            partition.Phase != MovePhase.None || partition.Owners.Any(index => !next.Members[index].IsPresent));
    }

    /// <summary>The ring after all members were restored from backups, which may have been taken at different times.</summary>
    public static RingDocument AfterRestore(RingDocument ring)
    {
        var next = StrongOwners.Have(ring)
            ? WithSurvivors(ring, RingChange.Recovered(ring, []), _ => true)
            : ring with { Epoch = ring.Epoch + RingChange.RecoveryEpochs };
        return LostWrites.Recorded(ring, next, _ => true) with { Generation = ring.Generation + 1 };
    }

    /// <summary>Raises the revision floor of a recovered ring above every revision that may have been lost.</summary>
    /// <param name="ring">The recovered ring.</param>
    /// <param name="now">Keeps the floor rising if the previous floor was lost too, as when one backup is restored twice.</param>
    /// <param name="minimumToken">The configured minimum fencing token, to which revisions may have jumped.</param>
    public static RingDocument WithRevisionFloor(RingDocument ring, DateTimeOffset now, long minimumToken)
    {
        if (!ring.Features.Contains(NodeFeature.StrongKeys)) return ring;
        var byClock = minimumToken + RevisionAt(now);
        return ring with { RevisionFloor = Math.Max(Math.Max(ring.RevisionFloor, minimumToken) + RevisionGap, byClock) };
    }

    /// <summary>Starts a new cluster's revisions and fencing tokens above those of an older one, whose keys it may import.</summary>
    /// <remarks>The floor stays a gap behind the clock, so that the clock still decides the floor of a recovery.</remarks>
    public static RingDocument WithFirstRevisionFloor(RingDocument first, DateTimeOffset now) =>
        first with { RevisionFloor = Math.Max(0, RevisionAt(now) - RevisionGap) };

    /// <summary>The clock as a revision. Microseconds stay below 2^53, so JavaScript clients still read tokens exactly.</summary>
    public static long RevisionAt(DateTimeOffset time) => time.ToUnixTimeMilliseconds() * 1_000;

    private static RingDocument WithSurvivors(RingDocument ring, RingDocument next, Func<Partition, bool> isAffected)
    {
        if (!StrongOwners.Have(ring)) return next;
        return next with { Partitions = [.. ring.Partitions.Zip(next.Partitions, Gathering)] };

        Partition Gathering(Partition before, Partition after)
        {
            var survivors = before.Holders.Where(index => next.Members[index].IsPresent).ToList();
            return isAffected(before) && survivors.Count > 0
                ? after with { Next = after.Target, Phase = MovePhase.Pending, Survivors = [.. survivors] }
                : after;
        }
    }
}
