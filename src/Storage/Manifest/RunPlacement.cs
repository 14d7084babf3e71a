using System.Collections.Immutable;

namespace AkkaKv.Storage;

/// <summary>Applies an edit to the sorted runs of level 0 without sorting its tables again. Unchanged runs are shared.</summary>
/// <remarks>
/// A new table goes directly above the first run with an older table that it overlaps. That keeps reads correct, but may use more runs than
/// <see cref="SortedRun.Stack"/> would.
/// </remarks>
internal static class RunPlacement
{
    /// <summary>Returns null if the tables must be stacked again.</summary>
    public static List<SortedRun>? TryApply(IEnumerable<SortedRun> runs, IReadOnlyCollection<Table> removed, IReadOnlyList<Table> added)
    {
        if (!TableInfo.AreDisjoint(added.Select(table => table.Info)))
            return null;

        var remaining = runs.Select(run => run.Without(removed)).Where(run => !run.Tables.IsEmpty).ToList();
        var places = added.OrderBy(table => table.Info.SmallestKey, KeyOrder.Instance).ToLookup(table => FindPlace(remaining, table.Info));
        if (places.Contains(null))
            return null;

        var result = new List<SortedRun>();
        for (var index = 0; index <= remaining.Count; index++)
        {
            if (places[new Place(index, IsNewRun: true)].ToImmutableArray() is { IsEmpty: false } tables)
                result.Add(new SortedRun(0, tables));
            if (index < remaining.Count)
                result.Add(remaining[index].With([.. places[new Place(index, IsNewRun: false)]]));
        }

        return result;
    }

    /// <summary>Returns null if the table overlaps a newer and an older table that leave no place between their runs.</summary>
    private static Place? FindPlace(List<SortedRun> runs, TableInfo table)
    {
        var endKey = table.EndKey;
        var lastNewer = -1;
        var firstOlder = runs.Count;
        for (var index = 0; index < runs.Count; index++)
        {
            foreach (var other in runs[index].Overlapping(table.SmallestKey.Span, endKey.Span))
            {
                if (other.Info.LargestSequence >= table.LargestSequence)
                    lastNewer = index;
                else
                    firstOlder = Math.Min(firstOlder, index);
            }
        }

        if (firstOlder <= lastNewer)
            return null;
        return firstOlder == lastNewer + 1 ? new Place(firstOlder, IsNewRun: true) : new Place(firstOlder - 1, IsNewRun: false);
    }

    /// <summary>The run with an index, or a new run directly above it.</summary>
    private readonly record struct Place(int Index, bool IsNewRun);
}
