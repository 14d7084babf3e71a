namespace AkkaKv.Protocol;

/// <summary>Decides which generations of a record's siblings are one value, and merges each such group.</summary>
/// <remarks>
/// A value has expired only at a moment at which no sibling was alive. Generations whose periods overlap, directly or through others, are
/// therefore merged, even if each of them has expired on its own replica. A sibling without an expiry has merely not seen the TTL, so it
/// belongs to the first group that ends after its write.
/// </remarks>
internal static class GenerationMerge
{
    /// <summary>Returns the merged state, and its expiry in Unix milliseconds. At least one branch must have a generation.</summary>
    public static (MergeableState State, long? ExpiresAt) Of(Record record, IReadOnlyList<Branch> branches)
    {
        List<Generation> groups = [];
        MergeableState? merged = null;
        var start = long.MinValue;
        foreach (var end in EndsOfGroups([.. branches.SelectMany(branch => branch.Generations)]))
        {
            var members = branches.SelectMany(branch => Within(branch, start, end)).ToList();
            merged = StateMerge.Of(record, [.. branches.Select(branch => Restrict(branch, start, end))]);
            groups.Add(new Generation(members.Min(member => member.Since), end, merged.Elements, merged.Shares)
            {
                EndedInOutage = members.Exists(member => member.EndedInOutage),
            });
            start = end;
        }

        Invariant.Assert(merged is not null);
        var current = groups[^1];
        var state = merged with { LiveSince = current.Since, Expired = [.. groups.SkipLast(1)] };
        return (state, current.Until == Generation.Forever ? null : current.Until);
    }

    private static List<long> EndsOfGroups(List<Generation> generations)
    {
        List<long> ends = [];
        foreach (var generation in generations.Where(one => one.Until != Generation.Forever).OrderBy(one => one.Since))
        {
            if (ends.Count > 0 && generation.Since < ends[^1]) ends[^1] = Math.Max(ends[^1], generation.Until);
            else ends.Add(generation.Until);
        }

        if (ends.Count == 0 || generations.Exists(generation => generation.Since >= ends[^1])) ends.Add(Generation.Forever);
        return ends;
    }

    private static IEnumerable<Generation> Within(Branch branch, long start, long end) =>
        branch.Generations.Where(generation => generation.Since >= start && generation.Since < end);

    /// <summary>The branch with only the contents of one group.</summary>
    private static Branch Restrict(Branch branch, long start, long end)
    {
        var own = Within(branch, start, end).ToList();
        var joined = own.Count == 0 ? null : own.Aggregate(Generation.Join);
        return branch with { State = branch.State with { Elements = joined?.Elements ?? [], Shares = joined?.Shares ?? [] } };
    }
}
