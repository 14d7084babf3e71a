using System.Collections.Immutable;

namespace AkkaKv.Simulation.Tests;

public class PlanQualityTests
{
    private const double LoadGoal = 1.05;
    private const double MovesGoal = 1.1;

    private static readonly int[] Nodes = [3, 4, 5, 6, 7, 9, 10, 15, 16];

    [Fact]
    [Trait("Category", "Slow")]
    public void Load_should_be_within_5_percent_of_the_optimum_and_moves_within_10_percent()
    {
        bool[] choices = [false, true];
        var cases =
            from hasWeights in choices
            from racks in Enumerable.Range(1, 5)
            from isJoin in choices
            from count in Nodes
            where isJoin || count > 3
            select new PlannerCase(count, racks, hasWeights, isJoin);
        foreach (var shape in cases)
        {
            var figures = shape.Run();
            Assert.True(figures.LoadByBest <= LoadGoal, $"{shape}: {figures}");
            Assert.True(figures.MovesByLeast is >= 1 and <= MovesGoal, $"{shape}: {figures}");
            var after = shape.IsJoin ? shape.Nodes + 1 : shape.Nodes - 1;
            if (!shape.HasWeights && after % shape.Racks == 0) Assert.True(figures.LoadByMean <= LoadGoal, $"{shape}: {figures}");
        }
    }

    [Fact]
    public void Least_moves_should_be_those_that_loads_and_racks_force()
    {
        int[] rackOf = [0, 0, 1, 1];
        ImmutableArray<ImmutableArray<int>> before = [[0, 2], [1, 3], [0, 3], [1, 2]];
        // The same loads, assigned again: nothing needs to move.
        Assert.Equal(0, LeastMoves.Between(before, [[1, 3], [0, 2], [1, 2], [0, 3]], rackOf, replicas: 2));
        // Node 3 gives its two to node 2, which has the other two.
        Assert.Equal(2, LeastMoves.Between(before, [[0, 2], [1, 2], [0, 2], [1, 2]], rackOf, replicas: 2));
        // With one rack, any two nodes can share a partition.
        Assert.Equal(1, LeastMoves.Between([[0, 1], [0, 1], [2, 3]], [[0, 1], [0, 2], [2, 3]], [0, 0, 0, 0], replicas: 2));
    }
}
