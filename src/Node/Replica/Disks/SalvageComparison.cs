using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Decides whether a replaced node's record of a key can be merged into the cluster. Pure.</summary>
/// <remarks>
/// Version vectors decide, as they do when a network partition heals. But purges do not wait for a replaced node, so the cluster may have
/// forgotten that it superseded a version. A merge would resurrect that version, so such a record needs an operator's review.
/// </remarks>
internal static class SalvageComparison
{
    /// <summary>Returns one of the states of <see cref="SalvageResponse"/>.</summary>
    /// <param name="salvaged">The replaced node's record.</param>
    /// <param name="stored">The merged record of the cluster's replicas; null if none has the key.</param>
    /// <param name="policy">The key's conflict policy.</param>
    /// <param name="isFormerMember">See <see cref="Pruning.IsFormerMember"/>.</param>
    public static string Compare(Record salvaged, Record? stored, ConflictPolicy policy, Func<ReplicaId, bool> isFormerMember)
    {
        if (stored is null) return SalvageResponse.Uncertain;
        var merged = Record.Merge(stored, salvaged).Resolve(policy);
        // A counter, set or map is shown with the dot of its latest sibling, but the other siblings contribute to it too.
        var writes = merged.Versions.Any(MergeableVersions.IsMergeable) ? merged.Siblings : merged.Versions;
        var missed = writes.Where(version => !stored.Vector.Covers(version.Dot)).ToList();
        if (missed.Count == 0) return SalvageResponse.Current;

        // Merging the siblings of a counter, set or map requires their whole pasts.
        if (salvaged.HasMergeable && salvaged.Vector.Entries.Any(IsPossiblyPruned)) return SalvageResponse.Uncertain;

        // A purge closes the dot epochs of the records that it removes, so a key that is created again has only new actors.
        var mayBeRecreated = salvaged.Vector.Entries.All(entry => stored.Vector.CounterOf(entry.Actor) == 0);
        var mayBeSuperseded = missed.Where(version => version.Timestamp <= stored.LatestTimestamp)
            .Any(version => mayBeRecreated || MayBePruned(version.Dot.Actor, stored.Vector, isFormerMember));
        return mayBeSuperseded ? SalvageResponse.Uncertain : SalvageResponse.Missed;

        bool IsPossiblyPruned(VectorEntry entry) =>
            stored.Vector.CounterOf(entry.Actor) < entry.Counter && MayBePruned(entry.Actor, stored.Vector, isFormerMember);
    }

    /// <summary>An entry of the actor does not rule this out, because an old context can bring it back with a lower counter.</summary>
    private static bool MayBePruned(VersionActor actor, VersionVector vector, Func<ReplicaId, bool> isFormerMember) =>
        vector.Entries.Any(entry => Pruning.Obsoletes(entry.Actor, actor, isFormerMember));
}
