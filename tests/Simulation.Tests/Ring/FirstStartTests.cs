using Xunit.Abstractions;

namespace AkkaKv.Simulation.Tests;

[Trait("Category", "Slow")]
public sealed class FirstStartTests(ITestOutputHelper output)
{
    private const int Runs = 1000;

    [Theory]
    [InlineData(3)]
    [InlineData(5)]
    [InlineData(9)]
    public void Nodes_should_form_one_cluster_despite_lost_and_late_messages(int nodes)
    {
        var times = Enumerable.Range(1, Runs).Select(seed => new FirstStartRun(seed, nodes).Run().TotalSeconds).Order().ToList();
        output.WriteLine($"{Runs} first starts of {nodes} nodes; from the last node's start on the median took {times[Runs / 2]:0.0} s, the slowest {times[^1]:0.0} s.");
    }
}
