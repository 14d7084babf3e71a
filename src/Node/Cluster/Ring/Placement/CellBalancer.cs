namespace AkkaKv.Node;

/// <summary>Changes cells until their racks and weights allow nearly the same load as the whole data center would. Pure.</summary>
/// <remarks>Balance comes before the limit on peers. If no exchange of nodes achieves it, cells are merged.</remarks>
internal sealed class CellBalancer(CellRules rules, List<List<int>> cells, int partitions)
{
    private const double Tolerance = 1.04;

    /// <summary>The highest acceptable load per weight.</summary>
    private readonly double _load = Tolerance * rules.FindLoad([[.. cells.SelectMany(cell => cell)]], partitions).Enough;

    /// <summary>Each step adds capacity or removes a cell, and a single cell is always balanced.</summary>
    public void Run()
    {
        while (cells.Sum(CapacityOf) < partitions)
        {
            // The changes that move less data come first.
            if (!TryImprove(Merges) && !TryImprove(Moves) && !TryImprove(Swaps)) MergeBest(Pairs());
        }

        // The nodes of a cell that lacks a rack would stay empty.
        while (cells.Find(cell => rules.CapacityOf(cell) == 0) is { } unusable) Dissolve(unusable);
    }

    private static IEnumerable<CellPair> Merges(CellPair pair) => [new([], [.. pair.Left, .. pair.Right])];

    private static IEnumerable<CellPair> Moves(CellPair pair) =>
        pair.Left.Select(node => new CellPair(Without(pair.Left, node), [.. pair.Right, node]));

    private static IEnumerable<CellPair> Swaps(CellPair pair) =>
        from node in pair.Left
        from other in pair.Right
        where node < other
        select new CellPair([.. Without(pair.Left, node), other], [.. Without(pair.Right, other), node]);

    private static List<int> Without(List<int> cell, int node) => cell.FindAll(member => member != node);

    private bool TryImprove(Func<CellPair, IEnumerable<CellPair>> changesOf)
    {
        // No change gains more than a merge would.
        foreach (var pair in Pairs().Where(pair => GainOfMerging(pair) > 0).OrderByDescending(GainOfMerging))
        {
            var best = changesOf(pair).Where(change => rules.IsSmall(change.Left) && rules.IsSmall(change.Right)).MaxBy(CapacityOf);
            if (best is null || CapacityOf(best) <= CapacityOf(pair)) continue;
            Replace(pair, best);
            return true;
        }

        return false;
    }

    private void MergeBest(IEnumerable<CellPair> pairs)
    {
        var best = pairs.MaxBy(pair => (GainOfMerging(pair), -pair.Left.Count - pair.Right.Count))!;
        Replace(best, Merges(best).Single());
    }

    private void Dissolve(List<int> unusable)
    {
        cells.Remove(unusable);
        foreach (var node in unusable) cells.MinBy(cell => (!rules.IsSmall([.. cell, node]), cell.Count))!.Add(node);
    }

    private void Replace(CellPair before, CellPair after)
    {
        cells[cells.IndexOf(before.Left)] = after.Left;
        cells[cells.IndexOf(before.Right)] = after.Right;
        cells.RemoveAll(cell => cell.Count == 0);
    }

    private IEnumerable<CellPair> Pairs() => from left in cells from right in cells where left != right select new CellPair(left, right);

    private long GainOfMerging(CellPair pair) => CapacityOf(Merges(pair).Single()) - CapacityOf(pair);

    private long CapacityOf(CellPair pair) => CapacityOf(pair.Left) + CapacityOf(pair.Right);

    private long CapacityOf(List<int> cell) => rules.CapacityOf(cell, _load);

    private sealed record CellPair(List<int> Left, List<int> Right);
}
