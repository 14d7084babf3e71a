using AkkaKv.Testing;

namespace AkkaKv.Simulation.Tests;

/// <summary>Properties of <see cref="Liveness"/> over <c>AKKAKV_SEEDS</c> seeds, and scenarios in which one observer is wrong.</summary>
public sealed class LivenessTests
{
    private static readonly int[] Selected = Seeded.Selected(100);

    /// <summary>
    /// The time for all nodes to detect a failure: the silence, a heartbeat that reports it, and the receiver's next tick.
    /// </summary>
    private static long Agreement => LivenessWorld.Settings.SuspectAfter + (4 * LivenessWorld.Settings.Interval);

    private static long Recovery =>
        LivenessWorld.LongestProbation + LivenessWorld.Settings.SuspectAfter + (4 * LivenessWorld.Settings.Interval);

    public static TheoryData<int> Sizes => [2, 3, 5, 7, 9];

    [Theory]
    [MemberData(nameof(Sizes))]
    [Trait("Category", "Slow")]
    public void Member_should_be_down_only_by_two_witnesses_and_come_back_whatever_happened(int nodes) => ForSeeds(seed =>
    {
        var world = new LivenessWorld(seed, nodes);
        for (var error = world.Chance.Between(1, 6); error > 0; error--) Strike(world);
        world.Loss = world.Chance.Of(0.3) ? 0.1 : 0;
        world.RunFor(30_000);

        world.HealAll();
        world.RunFor(Recovery);
        foreach (var (by, on) in Pairs(world)) Expect(HealthState.Up, world, by, on);
    });

    [Theory]
    [MemberData(nameof(Sizes))]
    [Trait("Category", "Slow")]
    public void Member_that_stops_should_be_down_for_everybody_whatever_happened(int nodes) => ForSeeds(seed =>
    {
        // Some nodes have seen an incarnation that others have not, and some have never heard from it.
        var world = new LivenessWorld(seed, nodes);
        for (var other = 1; other < nodes; other++)
        {
            if (world.Chance.Of(0.5)) world.Cut(0, other);
            if (world.Chance.Of(0.2)) world.Cut(other, 0);
        }

        world.RunFor(world.Chance.Between(0, 10_000));
        world.HealAll();
        world.Pause(0);
        world.RunFor(Recovery + Agreement);
        foreach (var (by, on) in Pairs(world).Where(pair => pair.By != 0))
            Expect(on == 0 ? HealthState.Down : HealthState.Up, world, by, on);
    });

    [Fact]
    [Trait("Category", "Slow")]
    public void Sides_of_a_partition_should_agree_on_each_other_within_a_bound() => ForSeeds(seed =>
    {
        var world = new LivenessWorld(seed, 3 + (seed % 5));
        world.RunFor(3000);
        var side = Enumerable.Range(0, world.Nodes).Select(_ => world.Chance.Of(0.5)).ToList();
        foreach (var (one, other) in Pairs(world).Where(pair => side[pair.By] != side[pair.On])) world.Cut(one, other);
        world.RunFor(Agreement);
        foreach (var (by, on) in Pairs(world)) Expect(side[by] == side[on] ? HealthState.Up : HealthState.Down, world, by, on);

        world.RunFor(60_000);
        world.HealAll();
        world.RunFor(Recovery);
        foreach (var (by, on) in Pairs(world)) Expect(HealthState.Up, world, by, on);
        // The verdict changes once in each direction, without flapping.
        Assert.All(Pairs(world), pair => Assert.True(
            world.Changes.Count(change => change.By == pair.By && change.On == pair.On && change.Kind == HealthState.Up) <= 1));
    });

    [Fact]
    [Trait("Category", "Slow")]
    public void Single_failed_link_should_be_routed_around() => ForSeeds(seed =>
    {
        var world = new LivenessWorld(seed, 3 + (seed % 3));
        world.RunFor(3000);
        var isOneWay = seed % 2 == 0;
        if (isOneWay) world.Cut(0, 1);
        else world.CutBothWays(0, 1);
        world.RunFor(120_000);

        // The link's two ends stop routing to each other. No node is down, and all others still route to both.
        Assert.DoesNotContain(world.Changes, change => change.Kind == HealthState.Down);
        Assert.All(world.Changes, change => Assert.True((change.By, change.On) is (0, 1) or (1, 0), $"{change.By} doubts {change.On}"));
        Assert.Equal([(0, 1), (1, 0)], world.Changes.Select(change => (change.By, change.On)).Order());
        foreach (var (by, on) in Pairs(world))
            Assert.Equal((by, on) is not ((0, 1) or (1, 0)), world.LivenessOf(by).IsRoutable(LivenessWorld.IdOf(on)));
    });

    [Fact]
    public void Isolated_node_should_treat_its_peers_as_unreachable() => ForSeeds(seed =>
    {
        var world = new LivenessWorld(seed, 5);
        world.RunFor(3000);
        for (var other = 1; other < 5; other++) world.CutBothWays(0, other);
        world.RunFor(Agreement);
        for (var other = 1; other < 5; other++)
        {
            Expect(HealthState.Down, world, 0, other);
            Expect(HealthState.Down, world, other, 0);
        }
    });

    [Fact]
    [Trait("Category", "Slow")]
    public void Flapping_link_should_be_left_alone() => ForSeeds(seed =>
    {
        var world = new LivenessWorld(seed, 4);
        world.RunFor(3000);
        // Three seconds down and three up: long enough to be detected, and to be trusted again if there were no probation.
        for (var turn = 0; turn < 20; turn++)
        {
            world.CutBothWays(0, 1);
            world.RunFor(3000);
            world.Heal(0, 1);
            world.Heal(1, 0);
            world.RunFor(3000);
        }

        Assert.DoesNotContain(world.Changes, change => change.Kind == HealthState.Down);
        Assert.InRange(world.Changes.Count(change => change is { By: 0, On: 1, Kind: HealthState.Suspected }), 1, 3);
    });

    [Fact]
    public void Paused_node_should_be_routed_around_and_not_suspect_the_others_when_it_resumes() => ForSeeds(seed =>
    {
        var world = new LivenessWorld(seed, 3);
        world.RunFor(3000);
        world.Pause(2);
        world.RunFor(Agreement);
        Expect(HealthState.Down, world, 0, 2);
        Expect(HealthState.Down, world, 1, 2);

        world.RunFor(10_000);
        world.Resume(2);
        world.RunFor(LivenessWorld.Settings.TrustAfter + (4 * LivenessWorld.Settings.Interval));
        foreach (var (by, on) in Pairs(world)) Expect(HealthState.Up, world, by, on);
        Assert.DoesNotContain(world.Changes, change => change.By == 2);
    });

    [Fact]
    public void Restarted_node_should_be_trusted_without_probation() => ForSeeds(seed =>
    {
        var world = new LivenessWorld(seed, 3);
        world.RunFor(3000);
        world.Kill(2);
        world.RunFor(Agreement);
        Expect(HealthState.Down, world, 0, 2);
        world.Restart(2);
        world.RunFor(4 * LivenessWorld.Settings.Interval);
        foreach (var (by, on) in Pairs(world)) Expect(HealthState.Up, world, by, on);
    });

    private static void Strike(LivenessWorld world)
    {
        var (one, other) = (world.Chance.Between(0, world.Nodes - 1), world.Chance.Between(0, world.Nodes - 1));
        var (begin, length) = (world.Chance.Between(0, 20_000), world.Chance.Between(100, 12_000));
        switch (world.Chance.Between(0, 3))
        {
            case 0:
                world.After(begin, () => world.Cut(one, other));
                world.After(begin + length, () => world.Heal(one, other));
                break;
            case 1:
                world.After(begin, () => world.CutBothWays(one, other));
                world.After(begin + length, () => world.Heal(one, other));
                break;
            case 2:
                world.After(begin, () => world.Pause(one));
                world.After(begin + length, () => world.Resume(one));
                break;
            default:
                world.After(begin, () => world.Kill(one));
                world.After(begin + length, () => world.Restart(one));
                break;
        }
    }

    private static IEnumerable<(int By, int On)> Pairs(LivenessWorld world) =>
        Enumerable.Range(0, world.Nodes).SelectMany(by => Enumerable.Range(0, world.Nodes).Where(on => on != by).Select(on => (by, on)));

    private static void Expect(HealthState kind, LivenessWorld world, int by, int on)
    {
        if (world.Verdict(by, on) != kind)
            throw new SimulationFault(
                $"{world.Now} ms: to {by}, {on} is {world.LivenessOf(by).HealthOf(LivenessWorld.IdOf(on))} and not {kind}.");
    }

    private static void ForSeeds(Action<int> run)
    {
        foreach (var seed in Selected)
        {
            try
            {
                run(seed);
            }
            catch (Exception error)
            {
                throw new SimulationFault($"Seed {seed}: {error.Message}", error);
            }
        }
    }
}
