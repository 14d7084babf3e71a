using AkkaKv.Testing;
using Xunit.Abstractions;

namespace AkkaKv.Simulation.Tests;

[Trait("Category", "Slow")]
public sealed class MonthTests(ITestOutputHelper output)
{
    private static readonly string[] Expected = ["pair died", "member replaced", "cluster resized"];

    [Fact]
    public void Small_cluster_should_maintain_itself_while_some_member_is_always_down() =>
        Seeds.Run(output, "month", 1, (seed, trace) => Run(new MonthShape(Nodes: 45, Partitions: 64, Days: 2), seed, trace), Expected);

    [Fact]
    [Soak("month")]
    public void Large_cluster_should_maintain_itself_for_a_month()
    {
        var nodes = Seeded.Number("AKKAKV_MONTH_NODES") ?? 100;
        var shape = new MonthShape(nodes, Partitions: 256, Days: 30);
        Seeds.Run(output, "month", 1, (seed, trace) => Run(shape, seed, trace), Expected);
    }

    private Dictionary<string, int> Run(MonthShape shape, int seed, Action<string>? trace)
    {
        var run = new MonthRun(shape, seed, isTraced: trace is not null);
        try
        {
            run.Run();
            return run.Simulation.Checker.Coverage;
        }
        finally
        {
            foreach (var line in run.Simulation.Trace.Lines) trace!(line);
            output.WriteLine($"Seed {seed}: {run.Limits}");
        }
    }
}
