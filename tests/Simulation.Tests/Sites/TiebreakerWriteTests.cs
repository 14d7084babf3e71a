using AkkaKv.Protocol;

namespace AkkaKv.Simulation.Tests;

/// <summary>Writes in two data centers with two replicas and a tiebreaker. Each has three members, so there are fallback nodes.</summary>
public sealed class TiebreakerWriteTests
{
    private const string Tiebreaker = "dc3";
    private const string Key = "key";
    private readonly Simulation _simulation = new SiteLayout(2, 2, 1).Start(Faults.None, seed: 1);

    private SimNode Coordinator => _simulation.OwnersOf(Key).Single(owner => owner.DataCenter == Tiebreaker);

    [Theory]
    [InlineData("default", false)]
    [InlineData("local-quorum", false)]
    [InlineData("1", true)]
    public void Isolated_tiebreaker_should_accept_only_writes_that_ask_for_one_copy(string level, bool isAccepted)
    {
        SiteLayout.SetReachable(_simulation, node => node.DataCenter == Tiebreaker, isReachable: false);

        var reply = Put(Consistency.TryParse(level, out var parsed) ? parsed : Consistency.Default);

        if (isAccepted) Assert.IsType<Written>(reply);
        else Assert.Contains("w=1", Assert.IsType<NotEnoughReplicas>(reply).Message, StringComparison.Ordinal);
    }

    [Fact]
    public void Fallback_nodes_in_the_tiebreaker_should_not_hold_the_second_copy()
    {
        _simulation.Network.Drops = (from, to, _) => from.DataCenter != to.DataCenter;

        Assert.IsType<RequestTimeout>(Put(Consistency.Default));
    }

    [Fact]
    public void Any_one_member_of_a_larger_data_center_should_be_enough()
    {
        foreach (var (index, outside) in _simulation.Members.Where(node => node.DataCenter != Tiebreaker).Index())
        {
            var simulation = new SiteLayout(2, 2, 1).Start(Faults.None, seed: 1);
            SiteLayout.SetReachable(simulation, node => node.DataCenter == Tiebreaker || node.Id == outside.Id, isReachable: false);

            var reply = simulation.Answer(simulation.NodeOf(Coordinator.Id), new Call { Request = new Put(Key, $"value {index}") });

            Assert.IsType<Written>(reply);
            Assert.NotNull(simulation.NodeOf(outside.Id).Disk.RowOf(Key));
        }
    }

    [Fact]
    public void Backup_should_find_every_acknowledged_write_whenever_it_may_skip_the_tiebreaker() =>
        Assert.InRange(Enumerable.Range(1, 25).Sum(CountChecks), 1_000, int.MaxValue);

    /// <summary>Writes through all members during faults. At each acknowledgment, considers every outage of tiebreaker nodes.</summary>
    private static int CountChecks(int seed)
    {
        var simulation = new SiteLayout(seed % 2 == 0 ? [2, 2, 1] : [3, 3, 1]).Start(Faults.None, seed);
        var (chance, ring) = (simulation.Chance, simulation.Ring);
        simulation.Network.WanMicroseconds = 8_000;
        simulation.Faults = new Faults
        {
            LossChance = 0.05,
            SlowSyncChance = 0.2,
            CutEveryMilliseconds = 20,
            SuspicionEveryMilliseconds = 20,
            CrashEveryMilliseconds = 150,
        };
        var faults = new FaultSchedule(simulation);
        faults.Begin();
        var tiebreakers = simulation.Members.Where(node => node.DataCenter == Tiebreaker).ToList();
        var checks = 0;
        for (var write = 0; write < 30; write++)
        {
            var key = $"key{write}";
            var put = new Put(key, "value") { W = chance.OneOf([Consistency.Default, Consistency.LocalQuorum]) };
            var node = chance.Of(0.6) ? chance.OneOf(tiebreakers) : chance.OneOf(simulation.Members);
            simulation.Submit(node, new Call { Request = put }, reply => checks += reply is Written ? CheckOutages(key) : 0);
            simulation.Wait(15);
        }

        faults.End();
        return checks;

        int CheckOutages(string key)
        {
            var allowed = Enumerable.Range(1, (1 << tiebreakers.Count) - 1)
                .Select(mask => tiebreakers.Where((_, index) => (mask >> index & 1) != 0).ToDictionary(node => node.Id, _ => "stopped"))
                .Where(stopped => ExportQuorum.WhyIncomplete(ring, ring.PartitionOf(Simulation.TokenOf(key)), stopped, _ => true) is null)
                .ToList();
            Assert.All(allowed, stopped => Assert.True(
                simulation.Members.Any(node => !stopped.ContainsKey(node.Id) && node.Disk.RowOf(key) is not null),
                $"Seed {seed}: a backup without {string.Join(' ', stopped.Keys.Select(ring.NameOf))} would miss {key}."));
            return allowed.Count;
        }
    }

    private ClientReply Put(Consistency level) => _simulation.Answer(Coordinator, new Call { Request = new Put(Key, "value") { W = level } });
}
