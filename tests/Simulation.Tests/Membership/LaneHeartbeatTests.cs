namespace AkkaKv.Simulation.Tests;

/// <summary>Acknowledgments on lanes replace the failure detector's heartbeats, and must detect failures just as well.</summary>
public sealed class LaneHeartbeatTests
{
    private const int SeedCount = 20;

    [Fact]
    public void Healthy_node_should_send_only_one_probe_and_one_reply_per_second() => ForSeeds(3, world =>
    {
        var before = world.Heartbeats;
        world.RunFor(10_000);
        Assert.InRange((world.Heartbeats - before) / 10.0 / world.Nodes, 1.5, 2.5);
        Assert.Empty(world.Changes);
    });

    [Theory]
    [InlineData(3, "hang", 3000)]
    [InlineData(3, "inbound", 3000)]
    [InlineData(3, "outbound", 3000)]
    [InlineData(7, "hang", 3000)]
    [InlineData(12, "hang", 4500)]
    public void Failed_node_should_be_suspected_after_the_timeout_and_then_be_down_everywhere(int nodes, string failure, long downWithin) =>
        ForSeeds(nodes, world =>
        {
            var start = world.Now;
            if (failure == "hang") world.Pause(0);
            for (var other = 1; other < nodes; other++)
            {
                if (failure == "inbound") world.Cut(other, 0);
                if (failure == "outbound") world.Cut(0, other);
            }

            world.RunFor(downWithin);
            Assert.InRange(world.Changes.First(change => change.On == 0).At - start, 1400, 2600);
            for (var other = 1; other < nodes; other++) Assert.Equal(HealthState.Down, world.Verdict(other, 0));
        });

    [Fact]
    public void Stalled_lanes_should_cause_no_suspicion() => ForSeeds(3, world =>
    {
        for (var round = 0; round < 10; round++)
        {
            world.LanesSendHeartbeats = !world.LanesSendHeartbeats;
            world.RunFor(world.Chance.Between(100, 5000));
        }

        Assert.Empty(world.Changes);
    });

    [Fact]
    public void Short_pauses_and_lost_messages_should_cause_no_suspicion() => ForSeeds(3, world =>
    {
        world.Pause(0);
        world.RunFor(1200);
        world.Resume(0);
        world.RunFor(1000);
        world.Loss = 0.05;
        world.RunFor(30_000);
        Assert.Empty(world.Changes);
    });

    private static void ForSeeds(int nodes, Action<LivenessWorld> run)
    {
        for (var seed = 1; seed <= SeedCount; seed++)
        {
            try
            {
                var world = new LivenessWorld(seed, nodes) { CutsCloseLanes = false, LanesSendHeartbeats = true };
                world.RunFor(3000 + world.Chance.Between(0, 1000));
                run(world);
            }
            catch (Exception error)
            {
                throw new SimulationFault($"Seed {seed}: {error.Message}", error);
            }
        }
    }
}
