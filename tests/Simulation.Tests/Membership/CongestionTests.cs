namespace AkkaKv.Simulation.Tests;

/// <summary>Two data centers with an 80 ms round trip. Even nodes are in one, and odd nodes in the other.</summary>
/// <remarks>Downing and automatic replacement act only on members that are down, so a run without verdicts triggers neither.</remarks>
public sealed class CongestionTests
{
    private const int SeedCount = 10;
    private const int CalmDelay = 30;

    [Theory]
    [InlineData(6, "irregular")]
    [InlineData(6, "constant")]
    [InlineData(6, "bursts")]
    [InlineData(12, "irregular")]
    [InlineData(12, "constant")]
    [InlineData(12, "bursts")]
    public void Sudden_delay_of_two_seconds_should_change_no_verdict_and_close_no_lane(int nodes, string kind) => ForSeeds(nodes, world =>
    {
        world.WanDelay = kind switch
        {
            "irregular" => () => world.Chance.Between(CalmDelay, 2_000),
            "constant" => () => 2_000,
            _ => () => world.Now % 7_000 < 3_000 ? 2_000 : CalmDelay,
        };
        world.RunFor(70_000);

        Assert.Empty(world.Changes);
        Assert.Equal(0, world.SilentWanLanes);
    });

    [Fact]
    public void Delay_that_builds_up_to_four_seconds_should_change_no_verdict() => ForSeeds(6, world =>
    {
        var start = world.Now;
        world.WanDelay = () => world.Chance.Between(CalmDelay, CalmDelay + (int)Math.Min(4_000, (world.Now - start) / 5));
        world.RunFor(70_000);

        Assert.Empty(world.Changes);
        Assert.Equal(0, world.SilentWanLanes);
    });

    [Theory]
    [InlineData(CalmDelay, true, 4_000)]
    [InlineData(CalmDelay, false, 6_500)]
    [InlineData(2_000, true, 9_000)]
    [InlineData(2_000, false, 13_000)]
    public void Cut_should_be_detected_within_seconds(int delay, bool isBothWays, long downWithin) => ForSeeds(6, world =>
    {
        world.WanDelay = () => world.Chance.Between(CalmDelay, delay + 1);
        world.RunFor(10_000);
        foreach (var (from, to) in WanLinks(world).Where(link => isBothWays || link.From % 2 == 0)) world.Cut(from, to);
        world.RunFor(downWithin);

        Assert.All(WanLinks(world), link => Assert.Equal(HealthState.Down, world.Verdict(link.From, link.To)));
        Assert.DoesNotContain(world.Changes, change => change.By % 2 == change.On % 2);
    });

    [Fact]
    public void Members_should_be_trusted_again_although_the_link_stays_congested() => ForSeeds(6, world =>
    {
        foreach (var (from, to) in WanLinks(world)) world.Cut(from, to);
        world.RunFor(70_000);
        world.WanDelay = () => world.Chance.Between(1_000, 2_000);
        world.HealAll();
        world.RunFor(12_000);

        Assert.All(WanLinks(world), link => Assert.Equal(HealthState.Up, world.Verdict(link.From, link.To)));
    });

    [Fact]
    public void Congestion_should_not_delay_the_detection_of_a_local_failure() => ForSeeds(6, world =>
    {
        world.WanDelay = () => world.Chance.Between(CalmDelay, 2_000);
        world.RunFor(10_000);
        world.Pause(0);
        world.RunFor(3_000);

        Assert.Equal((HealthState.Down, HealthState.Down), (world.Verdict(2, 0), world.Verdict(4, 0)));
        Assert.All(world.Changes, change => Assert.Equal(0, change.On));
    });

    [Theory]
    [InlineData(6)]
    [InlineData(12)]
    public void Member_whose_remote_connections_stall_should_be_suspected_but_not_down(int nodes) => ForSeeds(nodes, world =>
    {
        foreach (var (from, to) in WanLinks(world)) world.KeepBusy(from, to);
        var stalled = WanLinks(world).Where(link => link.To == 1).ToList();
        foreach (var (from, to) in stalled) world.CutBothWays(from, to);
        world.RunFor(20_000);

        Assert.All(stalled, link => Assert.Equal(HealthState.Suspected, world.Verdict(link.From, link.To)));
        Assert.DoesNotContain(world.Changes, change => change.On == 1 && change.Kind == HealthState.Down);
    });

    [Theory]
    [InlineData(6)]
    [InlineData(12)]
    public void Failed_member_should_be_down_in_both_data_centers(int nodes) => ForSeeds(nodes, world =>
    {
        world.Pause(1);
        world.RunFor(15_000);

        Assert.All(Enumerable.Range(0, nodes).Except([1]), observer => Assert.Equal(HealthState.Down, world.Verdict(observer, 1)));
    });

    private static IEnumerable<(int From, int To)> WanLinks(LivenessWorld world) =>
        Enumerable.Range(0, world.Nodes).SelectMany(from => Enumerable.Range(0, world.Nodes).Select(to => (From: from, To: to)))
            .Where(link => link.From % 2 != link.To % 2);

    private static void ForSeeds(int nodes, Action<LivenessWorld> run)
    {
        for (var seed = 1; seed <= SeedCount; seed++)
        {
            try
            {
                var world = new LivenessWorld(seed, nodes, dataCenterOf: node => node % 2)
                {
                    CutsCloseLanes = false,
                    LanesSendHeartbeats = true,
                    WanDelay = () => CalmDelay,
                };
                // Half of the runs replicate writes on every link.
                foreach (var (from, to) in WanLinks(world).Where(_ => seed % 2 == 0)) world.KeepBusy(from, to);
                world.RunFor(3_000 + world.Chance.Between(0, 1_000));
                run(world);
            }
            catch (Exception error)
            {
                throw new SimulationFault($"Seed {seed}: {error.Message}", error);
            }
        }
    }
}
