using System.Text;
using AkkaKv.Protocol;
using Xunit.Abstractions;

namespace AkkaKv.Simulation.Tests;

/// <summary>Counts all bytes between data centers, in both directions, per byte of 8 KB values. A is in the first data center.</summary>
public sealed class WanTrafficScenarios(ITestOutputHelper output)
{
    private const int Values = 40;
    private const int ValueBytes = 8_000;

    private Simulation _simulation = null!;

    [Theory]
    [InlineData("key", "local-quorum", 2)]
    [InlineData("key", "each-quorum", 2)]
    [InlineData("key", "all", 3)]
    [InlineData("strong", "quorum", 2)]
    public void Write_should_cross_the_wan_once_for_each_remote_data_center(string prefix, string level, int sites)
    {
        Assert.True(Consistency.TryParse(level, out var consistency));
        Start(new SiteLayout([.. Enumerable.Repeat(3, sites)]));

        Fill(prefix, consistency);

        AssertCrossings(sites - 1);
        AssertOnAllOwners(prefix);
    }

    [Fact]
    public void Overwrite_of_a_strong_key_without_a_cached_promise_should_not_fetch_the_old_value()
    {
        Start(new SiteLayout(3, 3));
        Fill("strong");
        foreach (var key in Enumerable.Range(0, Values).Select(number => $"strong{number}"))
            Assert.NotNull(_simulation.OwnersOf(key)[0].Coordinator.Registers.Promises.Take(RowKey.Of(Encoding.UTF8.GetBytes(key))));
        _simulation.Network.WanBytes = 0;

        Fill("strong");

        AssertCrossings(1);
    }

    [Theory]
    [InlineData(0, false)]
    [InlineData(100, false)]
    [InlineData(100, true)]
    public void Hints_should_cross_the_wan_once_even_if_the_lanes_open_one_by_one(int gapMilliseconds, bool areRanges)
    {
        Start(new SiteLayout(3, 3));
        if (areRanges) _simulation.HintLimitBytes = 0;
        SiteLayout.SetReachable(_simulation, IsRemote, isReachable: false);
        Fill("key");
        Assert.Equal(areRanges, _simulation.Nodes.Any(node => node.Disk.HintRanges.Count > 0));

        foreach (var remote in _simulation.Members.Where(IsRemote))
        {
            SiteLayout.SetReachable(_simulation, node => node == remote, isReachable: true);
            if (gapMilliseconds > 0) _simulation.Wait(gapMilliseconds);
        }

        _simulation.RunUntilQuiet();
        AssertCrossings(1);
        AssertOnAllOwners("key");
        Assert.All(_simulation.Nodes, node => Assert.Empty(node.Replica.Hints.Targets));
    }

    [Fact]
    public void Owner_that_stays_down_should_keep_its_hints_and_not_hold_up_the_others()
    {
        Start(new SiteLayout(3, 3));
        var down = _simulation.Members.First(IsRemote);
        down.Crash();
        _simulation.DetectFailures();
        SiteLayout.SetReachable(_simulation, IsRemote, isReachable: false);
        Fill("key");

        SiteLayout.SetReachable(_simulation, IsRemote, isReachable: true);
        _simulation.RunUntilQuiet();

        AssertCrossings(1);
        Assert.All(_simulation.Members.Where(node => node != down), node => Assert.Equal(Values, node.Disk.Rows.Count));
        Assert.Equal([down.Id], _simulation.Nodes.SelectMany(node => node.Replica.Hints.Targets).Distinct());
        Assert.Equal(Values, _simulation.Nodes.Sum(node => node.Disk.Hints.Count));
    }

    [Theory]
    [InlineData("key", false)]
    [InlineData("strong", false)]
    [InlineData("strong", true)]
    public void Partitions_should_cross_the_wan_once_when_a_data_center_is_added(string prefix, bool areKeysBelowFloor)
    {
        Start(new SiteLayout(3) { HasSpareSite = true });
        Fill(prefix);
        foreach (var node in _simulation.Members.Where(_ => areKeysBelowFloor))
            Assert.True(node.Replica.Purges.TryPromise(TokenRange.All, 1_000));

        SiteLayout.AddSpareSite(_simulation);
        _simulation.Settle();

        AssertCrossings(1);
        Assert.All(_simulation.Nodes, node => Assert.Equal(Values, node.Disk.Rows.Count));
    }

    [Fact]
    public void Owner_that_its_relay_cannot_reach_should_get_the_write_directly()
    {
        Start(new SiteLayout(3, 3));
        var remote = _simulation.Members.Where(IsRemote).ToList();
        foreach (var from in remote)
        {
            foreach (var to in remote) from.Believe(to, isReachable: false);
        }

        Fill("key", Consistency.All);

        AssertCrossings(3);
        Assert.Equal(2 * Values, _simulation.Checker.Coverage["not relayed"]);
    }

    [Fact]
    public void Lag_should_cover_a_write_until_each_owner_has_acknowledged_it()
    {
        Start(new SiteLayout(3, 3));
        var owners = _simulation.OwnersOf("key");
        var coordinator = owners.First(owner => !IsRemote(owner));
        var stalled = owners.Last(IsRemote);
        stalled.Disk.IsStalled = true;

        Assert.IsType<Written>(_simulation.Answer(coordinator, new Call { Request = new Put("key", "value") }));
        _simulation.Wait(100);

        Assert.Equal([stalled], owners.Where(owner => coordinator.Lag.Writes.AgeOf(owner.Id) > 0));
    }

    private static bool IsRemote(SimNode node) => node.DataCenter == "dc2";

    private void Start(SiteLayout layout)
    {
        _simulation = layout.Start(Faults.None, seed: 1, lanes: new LaneSettings());
        _simulation.HasMerkleTrees = true;
        _simulation.Network.WanMicroseconds = 4_000;
        _simulation.Network.WanBytes = 0;
    }

    /// <summary>Writes each value at its coordinator, so that no client request crosses the WAN.</summary>
    private void Fill(string prefix, Consistency level = default)
    {
        for (var number = 0; number < Values; number++)
        {
            var key = $"{prefix}{number}";
            var entry = _simulation.OwnersOf(key).First(owner => prefix == "strong" || owner.DataCenter == "dc1");
            Assert.IsType<Written>(_simulation.Answer(entry, new Call { Request = new Put(key, new string('v', ValueBytes)) { W = level } }));
        }

        _simulation.RunUntilQuiet();
    }

    private void AssertCrossings(int expected)
    {
        var crossings = (double)_simulation.Network.WanBytes!.Value / (Values * ValueBytes);
        output.WriteLine($"Each value crossed the WAN {crossings:0.00} times.");
        Assert.InRange(crossings, expected, expected * 1.2);
    }

    private void AssertOnAllOwners(string prefix) => Assert.All(
        Enumerable.Range(0, Values).Select(number => $"{prefix}{number}"),
        key => Assert.All(_simulation.OwnersOf(key), owner => Assert.True(owner.Disk.RowOf(key)?.Value.Length > ValueBytes)));
}
