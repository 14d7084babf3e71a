using System.Globalization;

namespace AkkaKv.Benchmarks;

/// <summary>
/// Reports the claim planner's quality when a node joins or leaves, for 3 to 100 nodes on 1 to 5 racks, with and without weights.
/// </summary>
internal static class PlannerSuite
{
    public const string Usage = """
        planner [--quick]
          --quick    Test up to 20 nodes instead of 100
        """;

    private const int Least = 3;
    private const int Most = 100;
    private const int MostQuick = 20;
    private const int RacksMost = 5;

    private static readonly bool[] NoAndYes = [false, true];

    /// <summary>All cases for the given ring sizes.</summary>
    public static IEnumerable<PlannerCase> Cases(IEnumerable<int> nodes) =>
        from hasWeights in NoAndYes
        from racks in Enumerable.Range(1, RacksMost)
        from isJoin in NoAndYes
        from count in nodes
        where isJoin || count > Least
        select new PlannerCase(count, racks, hasWeights, isJoin);

    public static int Run(IReadOnlyList<string> args)
    {
        if (args.Any(arg => arg != "--quick")) throw new ArgumentException(Usage);
        var most = args.Count > 0 ? MostQuick : Most;
        Console.WriteLine($"Worst cases for n = {Least} to {most} nodes; N=3, Q = first power of two >= 20n. Load is the maximum per unit of weight.");
        Console.WriteLine();
        Console.WriteLine("| weights | racks | change | load max/mean | at n | load/best | at n | moves/minimum | at n |");
        Console.WriteLine("| --- | --- | --- | --- | --- | --- | --- | --- | --- |");
        foreach (var group in Cases(Enumerable.Range(Least, most - Least + 1)).GroupBy(shape => (shape.HasWeights, shape.Racks, shape.IsJoin)))
        {
            var measured = group.AsParallel().Select(shape => (Shape: shape, Figures: shape.Run())).ToList();
            var (mean, best) = (measured.MaxBy(one => one.Figures.LoadByMean), measured.MaxBy(one => one.Figures.LoadByBest));
            var moves = measured.MaxBy(one => one.Figures.MovesByLeast);
            Console.WriteLine(string.Create(CultureInfo.InvariantCulture,
                $"| {(group.Key.HasWeights ? "1..8" : "equal")} | {group.Key.Racks} | {(group.Key.IsJoin ? "n → n+1" : "n → n−1")} " +
                $"| {mean.Figures.LoadByMean:0.000} | {mean.Shape.Nodes} | {best.Figures.LoadByBest:0.000} | {best.Shape.Nodes} " +
                $"| {moves.Figures.MovesByLeast:0.000} | {moves.Shape.Nodes} |"));
        }

        return 0;
    }
}
