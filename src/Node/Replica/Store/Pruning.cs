using System.Collections.Immutable;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Decides which entries of a record's version vector can be removed.</summary>
/// <remarks>
/// An entry can go once its actor assigns no more dots: its dot epoch is closed, or its replica was removed from the ring. Such an entry is
/// removed only in favor of a later one that stays, so a vector always shows which actors it may have lost (<see cref="Obsoletes"/>).
/// <see cref="PruningCandidates"/> ensures that the superseded versions of these actors cannot return.
/// </remarks>
internal static class Pruning
{
    /// <summary>Shorter vectors are not pruned, because keeping them is cheaper than a purge. Longer ones leave the fast paths.</summary>
    public const int PruneFrom = PlainRecord.EntryLimit;

    /// <summary>A record with this many <see cref="RetryMarks"/> is pruned even if its key is still being written.</summary>
    public const int ManyMarks = 32;

    /// <summary>True if a replica's entries may be pruned because it was removed from the ring.</summary>
    public static bool IsFormerMember(Ring? ring, ReplicaId replica) => ring?.StateOf(replica) == RingMemberState.Removed;

    /// <summary>True if the record should not wait for its partition's next regular purge.</summary>
    public static bool IsOvergrown(Record record, Func<ReplicaId, bool> isFormerMember) =>
        record.SupersededCopies.Length >= ManyMarks || !PrunableOf(record, isFormerMember).IsEmpty;

    /// <summary>Returns the obsolete vector entries that no sibling, retry mark or horizon refers to.</summary>
    public static ImmutableArray<VectorEntry> PrunableOf(Record record, Func<ReplicaId, bool> isFormerMember)
    {
        return record.Vector.Entries.Length < PruneFrom || record.NeedsWholePasts ? [] : Unused(record, isFormerMember);
    }

    /// <summary>
    /// True if an entry of <paramref name="later"/> allows pruning that of <paramref name="actor"/>: it has a later dot epoch of the same
    /// replica, or both belong to former members and it sorts after the other.
    /// </summary>
    public static bool Obsoletes(VersionActor later, VersionActor actor, Func<ReplicaId, bool> isFormerMember) =>
        later > actor && (later.Replica == actor.Replica || (isFormerMember(actor.Replica) && isFormerMember(later.Replica)));

    private static ImmutableArray<VectorEntry> Unused(Record record, Func<ReplicaId, bool> isFormerMember)
    {
        var entries = record.Vector.Entries;
        var lastFormer = entries.LastOrDefault(entry => isFormerMember(entry.Actor.Replica)).Actor;
        return
        [
            .. entries.SkipLast(1)
                .Where((entry, index) => Obsoletes(entries[index + 1].Actor, entry.Actor, isFormerMember)
                    || Obsoletes(lastFormer, entry.Actor, isFormerMember))
                .Where(entry => record.Siblings.All(sibling => sibling.Dot.Actor != entry.Actor))
                .Where(entry => record.SupersededCopies.All(copy => copy.IsClockLead || copy.Dot.Actor != entry.Actor)),
        ];
    }
}
