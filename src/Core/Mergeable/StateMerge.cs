using System.Runtime.InteropServices;

namespace AkkaKv.Protocol;

/// <summary>One sibling's part in a merge.</summary>
/// <param name="Past">What its writer had seen.</param>
/// <param name="State">What it holds. For a delete or a value of another type, that is at most a history.</param>
internal readonly record struct Branch(VersionVector Past, MergeableState State)
{
    /// <summary>Its expired generations and its current one, if it has a value.</summary>
    public Generation[] Generations { get; init; } = [];
}

/// <summary>Merges one generation of a record's counters, sets or maps. The result does not depend on their order.</summary>
internal static class StateMerge
{
    public static MergeableState Of(Record record, IReadOnlyList<Branch> branches)
    {
        if (branches is [var only]) return only.State;
        var states = branches.Select(branch => branch.State).ToList();
        var lineage = Lineage.Merge(states.Select(state => state.Lineage));
        var writes = states.SelectMany(state => state.Writes.Entries).Distinct().ToList();
        var duplicates = new DuplicateAttempts(record, writes);

        PendingRemoval[] removals =
            [.. states.SelectMany(state => state.PendingRemovals).DistinctBy(removal => removal.Dot).OrderBy(removal => removal.Dot)];
        var elements = MergeElements(branches, lineage, duplicates);
        foreach (var removal in removals)
            elements = ElementEdits.Remove(elements, removal.Names, one => duplicates.HasSeen(removal.Context, one.Dot, lineage));

        return new MergeableState(states[0].Type)
        {
            Elements = elements,
            Shares = states[0].Type == MergeableType.Counter ? MergeShares(branches, lineage, writes, duplicates) : [],
            Lineage = lineage,
            Writes = RecentWrites.Merge([.. states.Select(state => state.Writes)]),
            PendingRemovals = removals,
        };
    }

    /// <summary>An element stays unless some sibling has seen it and no longer holds it.</summary>
    private static Element[] MergeElements(IReadOnlyList<Branch> branches, Lineage lineage, DuplicateAttempts duplicates)
    {
        var all = branches.SelectMany(branch => branch.State.Elements).ToList();
        all.Sort(Element.Order);
        List<Element> kept = [];
        ReadOnlySpan<Element> rest = CollectionsMarshal.AsSpan(all);
        while (!rest.IsEmpty)
        {
            var sameName = Element.Leading(rest, rest[0].Name.Span);
            rest = rest[sameName.Length..];
            var candidates = sameName.ToArray().DistinctBy(element => element.Dot).Where(element => !IsRemoved(element)).ToList();
            kept.AddRange(WithoutRemovedCopies(candidates, branches, lineage, duplicates));
        }

        return [.. kept];

        bool IsRemoved(Element element) =>
            branches.Any(branch => lineage.HasSeen(branch.Past, element.Dot) && !Holds(branch, element, duplicates));
    }

    /// <summary>Drops the elements of one name whose update a sibling has removed or replaced under another dot.</summary>
    private static List<Element> WithoutRemovedCopies(
        List<Element> candidates, IReadOnlyList<Branch> branches, Lineage lineage, DuplicateAttempts duplicates)
    {
        var kept = candidates.FindAll(element => duplicates.CopiesOf(element.Dot).Length == 0 || !RemoversOf(element).Any());
        if (kept.Count > 0) return kept;

        // Two updates with several attempts can each replace the other on different replicas. That must not remove their name.
        while (candidates.FindIndex(element => !RemoversOf(element).All(HoldsCandidate)) is >= 0 and var index) candidates.RemoveAt(index);
        return candidates;

        bool HoldsCandidate(Branch branch) => candidates.Exists(replacement => Holds(branch, replacement, duplicates));

        IEnumerable<Branch> RemoversOf(Element element) =>
            branches.Where(branch => duplicates.HasSeen(branch.Past, element.Dot, lineage) && !Holds(branch, element, duplicates));
    }

    private static bool Holds(Branch branch, Element wanted, DuplicateAttempts duplicates)
    {
        foreach (var element in Element.Named(branch.State.Elements, wanted.Name.Span))
        {
            if (duplicates.AreSameUpdate(element.Dot, wanted.Dot)) return true;
        }

        return false;
    }

    private static CounterShare[] MergeShares(
        IReadOnlyList<Branch> branches, Lineage lineage, List<RecentWrite> writes, DuplicateAttempts duplicates)
    {
        // One sibling may already have added a pruned actor's share to its successor, so all must.
        var sharesOf = branches.Select(branch => CounterShare.WithoutPruned(branch.State.Shares, lineage, IsPruned)).ToList();
        var merged = new SortedDictionary<VersionActor, CounterShare>();
        foreach (var same in sharesOf.SelectMany(shares => shares).GroupBy(share => share.Actor))
        {
            var longest = same.MaxBy(share => (share.Last, share.First))!;
            if (longest.After(DeletedUpTo(same.Key)) is { } rest) merged[same.Key] = rest.Cancel(same.SelectMany(share => share.Canceled));
        }

        var applied = writes.Select(write => write.Dot).ToHashSet();
        foreach (var write in writes.Where(IsSurplus))
            merged[write.Dot.Actor] = merged[write.Dot.Actor].Cancel([new CanceledAddition(write.Dot.Counter, write.Amount)]);
        return [.. merged.Values];

        bool IsPruned(VersionActor actor) => branches.Any(branch =>
            lineage.IsPrunedFrom(branch.Past, actor) || CounterShare.IsInherited(actor, branch.State.Shares, lineage));

        ulong DeletedUpTo(VersionActor actor) => Enumerable.Range(0, branches.Count).Max(index => DeletedIn(index, actor));

        ulong DeletedIn(int index, VersionActor actor) =>
            Array.Find(sharesOf[index], share => share.Actor == actor)?.First - 1 ?? branches[index].Past.CounterOf(actor);

        bool Counts(Dot dot) => applied.Contains(dot) && merged.TryGetValue(dot.Actor, out var share) && share.CanCancel(dot.Counter);

        // A sibling that has seen the addition itself has already decided whether it counts.
        bool IsDeletedAs(Dot copy, Dot addition) => Enumerable.Range(0, branches.Count).Any(index =>
            copy.Counter <= DeletedIn(index, copy.Actor) && !lineage.HasSeen(branches[index].Past, addition));

        // The lowest dot counts, so replicas that know different attempts never cancel all of them.
        bool IsSurplus(RecentWrite write) => Counts(write.Dot)
            && duplicates.CopiesOf(write.Dot).Any(copy => IsDeletedAs(copy, write.Dot) || (copy < write.Dot && Counts(copy)));
    }
}
