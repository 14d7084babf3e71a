namespace AkkaKv.Protocol;

/// <summary>An actor that a <see cref="MergeableState"/> refers to.</summary>
/// <param name="Actor">The actor.</param>
/// <param name="Counter">Its latest write that the state has seen.</param>
/// <param name="Successor">A write by another actor that had seen that write; the default if there is none yet.</param>
internal readonly record struct LineageEntry(VersionActor Actor, ulong Counter, Dot Successor);

/// <summary>Tells whether a vector has seen a dot, also after a purge has pruned the dot's actor from all vectors. Immutable.</summary>
/// <remarks>
/// A vector that covers an actor's successor has seen the actor's writes. A purge prunes only while all owners hold the same single
/// sibling, so every later sibling either covers the successor of a pruned actor, or began on a node that had no record. Elements can
/// therefore keep their dots for any time without keeping entries in the record's vector.
/// </remarks>
/// <param name="entries">In the order of their actors. Includes the actor of every successor.</param>
internal sealed class Lineage(LineageEntry[] entries)
{
    public static Lineage Empty { get; } = new([]);

    public LineageEntry[] Entries => entries;

    public static Lineage Of(Dot dot) => new([new LineageEntry(dot.Actor, dot.Counter, default)]);

    public static Lineage Merge(IEnumerable<Lineage> lineages) => new(
    [
        .. lineages.SelectMany(lineage => lineage.Entries)
            .GroupBy(entry => entry.Actor, (_, same) => same.MaxBy(entry => (entry.Counter, entry.Successor)))
            .OrderBy(entry => entry.Actor),
    ]);

    /// <summary>The index of an actor's entry; -1 if there is none.</summary>
    public int IndexOf(VersionActor actor)
    {
        var low = 0;
        var high = entries.Length - 1;
        while (low <= high)
        {
            var middle = (low + high) / 2;
            var order = entries[middle].Actor.CompareTo(actor);
            if (order == 0) return middle;
            if (order < 0) low = middle + 1;
            else high = middle - 1;
        }

        return -1;
    }

    public bool HasSeen(VersionVector vector, Dot dot) =>
        vector.Covers(dot) || (IsRecorded(dot) && FirstSuccessor(dot.Actor, vector.Covers) is not null);

    /// <summary>True if a vector has seen an actor's writes, but has no entry for it.</summary>
    public bool IsPrunedFrom(VersionVector vector, VersionActor actor) =>
        vector.CounterOf(actor) == 0 && HasSeen(vector, new Dot(actor, 1));

    /// <summary>Follows the successors of an actor, and returns the first that matches.</summary>
    public Dot? FirstSuccessor(VersionActor actor, Func<Dot, bool> matches)
    {
        // Each successor follows the previous one causally, so no actor occurs twice.
        for (var step = 0; step < entries.Length; step++)
        {
            var index = IndexOf(actor);
            if (index < 0 || entries[index].Successor == default) return null;
            var successor = entries[index].Successor;
            if (matches(successor)) return successor;
            actor = successor.Actor;
        }

        return null;
    }

    /// <summary>The lineage after a write that has seen everything in it.</summary>
    /// <param name="dot">The write.</param>
    /// <param name="past">The record's vector before the write.</param>
    public Lineage Advance(Dot dot, VersionVector past)
    {
        List<LineageEntry> next = new(entries.Length + 1);
        foreach (var entry in entries)
        {
            if (entry.Actor == dot.Actor) continue;

            // A pruned successor is useless, and skipping it lets its own entry go.
            var successor = past.Covers(entry.Successor) && entry.Successor != default
                ? entry.Successor
                : FirstSuccessor(entry.Actor, past.Covers) ?? dot;
            next.Add(entry with { Successor = successor });
        }

        var index = next.FindIndex(entry => entry.Actor > dot.Actor);
        next.Insert(index < 0 ? next.Count : index, new LineageEntry(dot.Actor, dot.Counter, default));
        return new Lineage([.. next]);
    }

    /// <summary>Keeps only the actors that a state refers to, and their successors.</summary>
    public Lineage Retain(MergeableState state)
    {
        if (entries.Length == 1) return this;
        var isNeeded = new bool[entries.Length];
        foreach (var element in state.Elements) Mark(element.Dot.Actor, isNeeded);
        foreach (var share in state.Shares) Mark(share.Actor, isNeeded);
        foreach (var generation in state.Expired)
        {
            foreach (var element in generation.Elements) Mark(element.Dot.Actor, isNeeded);
            foreach (var share in generation.Shares) Mark(share.Actor, isNeeded);
        }

        foreach (var write in state.Writes.Entries) Mark(write.Dot.Actor, isNeeded);
        foreach (var removal in state.PendingRemovals) Mark(removal.Dot.Actor, isNeeded);
        return isNeeded.Contains(false) ? new Lineage([.. entries.Where((_, index) => isNeeded[index])]) : this;
    }

    private bool IsRecorded(Dot dot) => IndexOf(dot.Actor) is >= 0 and var index && dot.Counter <= entries[index].Counter;

    private void Mark(VersionActor actor, bool[] isNeeded)
    {
        var index = IndexOf(actor);
        while (index >= 0 && !isNeeded[index])
        {
            isNeeded[index] = true;
            index = entries[index].Successor == default ? -1 : IndexOf(entries[index].Successor.Actor);
        }
    }
}
