using AkkaKv.Protocol;
using AkkaKv.Testing;
using Xunit.Abstractions;

namespace AkkaKv.Simulation.Tests;

/// <summary>
/// Detection times, false suspicions and heartbeat rates in clusters that are too large for a full mesh. <c>AKKAKV_GOSSIP_NODES</c> and
/// <c>AKKAKV_SEEDS</c> set the size of the run, and each test prints its measurements. Lanes are idle and do not notice cuts, which
/// is the slowest case.
/// </summary>
public sealed class GossipTests(ITestOutputHelper output)
{
    private const long WarmUp = 3000;

    /// <summary>The time in which a node detects a failure by itself: the silence, and the ticks before and after it.</summary>
    private const long Direct = 2600;

    /// <summary>How long the tests of false suspicions run for each seed.</summary>
    private const long Observation = 20_000;

    private static readonly int Nodes = Seeded.Number("AKKAKV_GOSSIP_NODES") ?? 24;
    private static readonly int[] Selected = Seeded.Selected(3);

    [Fact]
    public void Healthy_node_should_send_the_same_number_of_heartbeats_in_a_cluster_of_any_size()
    {
        var small = Rate(3);
        foreach (var nodes in new[] { 12, 200 }) Assert.InRange(Rate(nodes), small, 1.35 * small);

        double Rate(int nodes)
        {
            var world = Start(seed: 1, nodes);
            var rate = HeartbeatRate(world, 4000);
            output.WriteLine($"{nodes} nodes: {rate:0.0} heartbeats per node and second");
            Assert.Empty(world.Changes);
            return rate;
        }
    }

    [Fact]
    public void Crashed_node_should_be_down_everywhere() => Detect("crash", firstLimit: 1100, allLimit: 1600, world =>
    {
        var node = AnyNode(world);
        world.Kill(node);
        return [node];
    });

    [Fact]
    public void Hung_node_should_be_down_everywhere() => Detect("hang", Direct, allLimit: 4500, world =>
    {
        var node = AnyNode(world);
        world.Pause(node);
        return [node];
    });

    [Fact]
    public void Node_that_receives_nothing_should_be_down_everywhere() => Detect("inbound traffic lost", Direct, allLimit: 4500, world =>
    {
        var node = AnyNode(world);
        for (var other = 0; other < world.Nodes; other++) world.Cut(other, node);
        return [node];
    });

    [Fact]
    public void Node_that_can_send_nothing_should_be_down_everywhere() => Detect("outbound traffic lost", Direct, allLimit: 4500, world =>
    {
        var node = AnyNode(world);
        for (var other = 0; other < world.Nodes; other++) world.Cut(node, other);
        return [node];
    });

    [Fact]
    public void Failed_rack_should_be_down_everywhere() => Detect("rack failure", Direct, allLimit: 7500, world =>
    {
        var rack = Sample(world, world.Nodes / 5);
        foreach (var node in rack) world.Pause(node);
        return rack;
    });

    [Fact]
    public void Long_run_of_failed_neighbors_should_be_detected_as_fast_as_a_rack() => Detect("adjacent nodes", Direct, 7500, world =>
    {
        HashSet<int> failed = [.. Enumerable.Range(1, world.Nodes / 3)];
        foreach (var node in failed) world.Pause(node);
        return failed;
    });

    [Fact]
    public void Sides_of_a_partition_should_be_down_for_each_other() => Detect("partition", Direct, allLimit: 7500, isMutual: true, fail: world =>
    {
        var side = Sample(world, world.Nodes / 2);
        foreach (var one in side)
        {
            foreach (var other in Enumerable.Range(0, world.Nodes).Except(side)) world.CutBothWays(one, other);
        }

        return side;
    });

    [Fact]
    public void Isolated_node_should_find_every_member_down() => Detect("isolation", Direct, allLimit: 5500, isMutual: true, fail: world =>
    {
        var node = AnyNode(world);
        for (var other = 0; other < world.Nodes; other++) world.CutBothWays(node, other);
        return [node];
    });

    [Fact]
    public void Failed_link_with_requests_in_flight_should_be_suspected_as_fast_as_in_a_full_mesh()
    {
        var times = new List<long>();
        ForSeeds(world =>
        {
            var (one, other) = (0, world.Nodes / 2);
            world.KeepBusy(one, other);
            // The data replaces heartbeats.
            Assert.InRange(HeartbeatRate(world, 2000), 7, 11);
            var start = world.Now;
            if (world.Chance.Of(0.5)) world.Cut(one, other);
            else world.Cut(other, one);
            world.RunFor(8000);

            times.Add(world.Changes.Single(change => change.By == one).At - start);
            Assert.All(world.Changes, change => Assert.True(
                change.Kind == HealthState.Suspected && ((change.By, change.On) == (one, other) || (change.By, change.On) == (other, one))));
        });
        output.WriteLine($"one-way link, {Nodes} nodes: suspected by the sender after {Spread(times)}");
        Assert.InRange(times.Max(), 0, Direct);
    }

    [Fact]
    public void Failed_idle_link_should_be_found_by_the_rotating_probe() => ForSeeds(nodes: 12, run: world =>
    {
        world.Cut(0, 6);
        world.RunFor((12 * 1100) + Direct);
        Assert.Equal([(0, 6), (6, 0)], world.Changes.Select(change => (change.By, change.On)).Order());
        Assert.All(world.Changes, change => Assert.Equal(HealthState.Suspected, change.Kind));
    });

    [Fact]
    public void Member_that_stays_down_should_get_few_heartbeats_and_be_trusted_when_it_returns() => ForSeeds(nodes: 24, run: world =>
    {
        for (var node = 12; node < 18; node++) world.Pause(node);
        world.RunFor(20_000);
        var heartbeats = 0;
        for (var tick = 0; tick < 16; tick++)
        {
            world.RunFor(LivenessWorld.Settings.Interval);
            heartbeats += world.LivenessOf(3).Recipients.Count(member => member == LivenessWorld.IdOf(14));
            Assert.Contains(LivenessWorld.IdOf(14), world.LivenessOf(11).Recipients);
            Assert.Equal(HealthState.Down, world.Verdict(3, 14));
        }

        Assert.InRange(heartbeats, 1, 3);
        world.Resume(14);
        world.RunFor(4000);
        Assert.Equal(HealthState.Up, world.Verdict(3, 14));
    });

    [Fact]
    public void Connection_should_be_reset_to_a_silent_member_but_not_to_a_starved_one() => ForSeeds(nodes: 12, run: world =>
    {
        var (starved, silent) = (1, 6);
        var resets = new SilentNodes<ReplicaId>();
        var reset = new List<ReplicaId>();
        world.Pause(silent);
        for (var tick = 0; tick < 144; tick++)
        {
            // The starved node runs for half a second in every three.
            if (tick % 12 == 0) world.Pause(starved);
            if (tick % 12 == 10) world.Resume(starved);
            world.RunFor(LivenessWorld.Settings.Interval);
            reset.AddRange(resets.Due(world.LivenessOf(0).Echoes(world.Now), world.Now));
            if (tick >= 48) Assert.NotEqual(HealthState.Up, world.Verdict(0, starved));
        }

        Assert.Equal(Enumerable.Repeat(LivenessWorld.IdOf(silent), 3), reset);
    });

    [Theory]
    [InlineData(0.01, 0)]
    [InlineData(0.05, 0)]
    [InlineData(0.10, 0.1)]
    [InlineData(0.20, 5)]
    public void Message_loss_should_mark_no_node_as_down(double loss, double suspicionsPerNodeMinute)
    {
        var (suspicions, downs, rate) = (0, 0, 0.0);
        ForSeeds(world =>
        {
            world.Loss = loss;
            rate += HeartbeatRate(world, Observation) / Selected.Length;
            suspicions += world.Changes.Count(change => change.Kind == HealthState.Suspected);
            downs += world.Changes.Count(change => change.Kind == HealthState.Down);
        });
        output.WriteLine(
            $"{loss:P0} loss, {NodeMinutes:0} node-minutes: {suspicions} suspicions, {downs} down verdicts, {rate:0.0} heartbeats per second");
        Assert.Equal(0, downs);
        Assert.InRange(suspicions / NodeMinutes, 0, suspicionsPerNodeMinute);
    }

    [Theory]
    [InlineData(1200)]
    [InlineData(5000)]
    public void Pauses_should_never_make_a_running_node_suspected(int longest)
    {
        var (pauses, ofPaused, ofRunning) = (0, 0, 0);
        ForSeeds(world =>
        {
            var paused = Sample(world, world.Nodes / 4);
            foreach (var node in paused)
            {
                var start = world.Chance.Between(0, (int)Observation - longest);
                world.After(start, () => world.Pause(node));
                world.After(start + world.Chance.Between(100, longest), () => world.Resume(node));
            }

            world.RunFor(Observation);
            var suspected = world.Changes.Select(change => change.On).ToHashSet();
            pauses += paused.Count;
            ofPaused += suspected.Count(paused.Contains);
            ofRunning += suspected.Count(node => !paused.Contains(node));
        });
        output.WriteLine($"{pauses} pauses of up to {longest} ms: {ofPaused} paused and {ofRunning} running nodes were suspected");
        Assert.Equal(0, ofRunning);
        if (longest < LivenessWorld.Settings.SuspectAfter) Assert.Equal(0, ofPaused);
    }

    private static double NodeMinutes => Nodes * Selected.Length * Observation / 60_000.0;

    /// <summary>Measures how long the other nodes take to mark the failed ones as down, and checks that the cluster recovers.</summary>
    /// <param name="name">The failure, for the output.</param>
    /// <param name="firstLimit">The time by which some node must suspect a failed one.</param>
    /// <param name="allLimit">The time by which all verdicts must be final.</param>
    /// <param name="fail">Injects the failure, and returns the failed nodes.</param>
    /// <param name="isMutual">True if the failed nodes must also mark the others as down.</param>
    private void Detect(string name, long firstLimit, long allLimit, Func<LivenessWorld, HashSet<int>> fail, bool isMutual = false)
    {
        var (firsts, alls) = (new List<long>(), new List<long>());
        ForSeeds(world =>
        {
            var start = world.Now;
            var failed = fail(world);
            world.RunFor(allLimit + 2500);
            var changes = world.Changes.Where(change => isMutual || !failed.Contains(change.By)).ToList();
            Assert.DoesNotContain(changes, change => failed.Contains(change.By) == failed.Contains(change.On));
            var down = changes.GroupBy(change => (change.By, change.On)).Count(pair => pair.Last().Kind == HealthState.Down);
            Assert.Equal(failed.Count * (world.Nodes - failed.Count) * (isMutual ? 2 : 1), down);
            firsts.Add(changes[0].At - start);
            alls.Add(changes[^1].At - start);

            world.HealAll();
            world.RunFor(4000);
            for (var node = 0; node < world.Nodes; node++)
                Assert.All(world.LivenessOf(node).AllHealth, health => Assert.Equal(HealthState.Up, health.Kind));
            Assert.InRange(HeartbeatRate(world, 2000), 7, 11);
        });
        output.WriteLine($"{name}, {Nodes} nodes: first suspicion after {Spread(firsts)}, down on all nodes after {Spread(alls)}");
        Assert.InRange(firsts.Max(), 0, firstLimit);
        Assert.InRange(alls.Max(), 0, allLimit);
    }

    private static LivenessWorld Start(int seed, int nodes)
    {
        var world = new LivenessWorld(seed, nodes) { CutsCloseLanes = false };
        world.RunFor(WarmUp + world.Chance.Between(0, 1000));
        return world;
    }

    private static void ForSeeds(Action<LivenessWorld> run, int? nodes = null)
    {
        foreach (var seed in Selected)
        {
            try
            {
                run(Start(seed, nodes ?? Nodes));
            }
            catch (Exception error)
            {
                throw new SimulationFault($"Seed {seed}: {error.Message}", error);
            }
        }
    }

    /// <summary>Runs the cluster, and returns the heartbeats sent per node and second.</summary>
    private static double HeartbeatRate(LivenessWorld world, long milliseconds)
    {
        var before = world.Heartbeats;
        world.RunFor(milliseconds);
        return (world.Heartbeats - before) * 1000.0 / milliseconds / world.Nodes;
    }

    private static int AnyNode(LivenessWorld world) => world.Chance.Between(0, world.Nodes - 1);

    private static HashSet<int> Sample(LivenessWorld world, int count)
    {
        var nodes = Enumerable.Range(0, world.Nodes).ToList();
        world.Chance.Shuffle(nodes);
        return [.. nodes.Take(count)];
    }

    private static string Spread(List<long> times) => $"{times.Order().ElementAt(times.Count / 2)} ms (at most {times.Max()})";
}
