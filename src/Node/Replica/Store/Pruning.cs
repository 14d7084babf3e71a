using System.Collections.Immutable;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Decides which entries of a record's version vector can be removed.</summary>
internal static class Pruning
{
    /// <summary>Shorter vectors are not pruned, because keeping them is cheaper than a purge.</summary>
    public const int PruneFrom = 16;

    /// <summary>A record with this many <see cref="RetryMarks"/> is pruned even if its key is still being written.</summary>
    public const int ManyMarks = 32;

    /// <summary>True if the record should not wait for its partition's next regular purge.</summary>
    public static bool IsOvergrown(Record record) => record.SupersededCopies.Length >= ManyMarks || !PrunableOf(record).IsEmpty;

    /// <summary>
    /// Returns the vector entries that can be removed: those whose dot epoch is closed, and that no sibling, retry mark or horizon refers
    /// to. A key's dot epochs only increase, so all of a replica's epochs except the latest one in the vector are closed.
    /// </summary>
    public static ImmutableArray<VersionActor> PrunableOf(Record record)
    {
        if (record.Vector.Entries.Length < PruneFrom) return [];

        // Merging the siblings of a counter, set or map requires their whole pasts. Its next update leaves only one.
        return record is { Siblings.Length: > 1, HasMergeable: true } ? [] : Closed(record);
    }

    private static ImmutableArray<VersionActor> Closed(Record record)
    {
        var entries = record.Vector.Entries;
        return
        [
            .. entries.Select(entry => entry.Actor)
                .Where((actor, index) => index + 1 < entries.Length && entries[index + 1].Actor.Replica == actor.Replica)
                .Where(actor => record.Siblings.All(sibling => sibling.Dot.Actor != actor))
                .Where(actor => record.SupersededCopies.All(copy => copy.IsClockLead || copy.Dot.Actor != actor)),
        ];
    }
}
