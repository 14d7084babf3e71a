using AkkaKv.Protocol;

namespace AkkaKv.Simulation.Tests;

public sealed class CoordinatorWarmUpTests
{
    [Theory]
    [InlineData(3)]
    [InlineData(5)]
    public void Warm_up_should_complete_its_puts_and_gets(int nodes)
    {
        var replies = CoordinatorWarmUp.Run(new ScriptedCluster(nodes: nodes).Simulation.Ring, ScriptedHost.ProductionDelays, TimeProvider.System);

        Assert.Equal([typeof(Written), typeof(Found), typeof(Written), typeof(Found)], replies.Select(reply => reply.GetType()));
        Assert.Single(((Found)replies[^1]).Versions);
    }
}
