using System.Text;
using AkkaKv.Protocol;
using Xunit.Sdk;

namespace AkkaKv.Simulation.Tests;

/// <summary>Hinted handoff. A, B and C own the key; D and E do not. Hints are not replayed until a test enables replay.</summary>
public sealed class HintScenarios
{
    private readonly ScriptedCluster _cluster;
    private readonly string _key;

    public HintScenarios()
        : this(PlantedBug.None)
    {
    }

    private HintScenarios(PlantedBug bug)
    {
        _cluster = new ScriptedCluster(nodes: 5, bug: bug);
        _key = _cluster.KeyOf("A", "B", "C");
    }

    [Fact]
    public void Hint_should_not_be_removed_by_the_delivery_of_another_version()
    {
        _cluster.CutOff("C");
        _cluster.Send<Written>("A", _cluster.Put(_key, "v1"));
        _cluster.Settle();
        // D has read and sent v1. Then v2 arrives under the same hint, before C's acknowledgment.
        var first = Settling("D", "C");
        _cluster.Send<Written>("A", _cluster.Put(_key, "v2"));
        _cluster.Settle();
        var second = Settling("D", "C");
        Assert.NotEqual(first, second);
        Settle("D", first);
        Assert.Equal(["D for C"], _cluster.HintsFor(_key));
        Assert.Contains("D", _cluster.HoldersOf(_key));

        Settle("D", second);
        Assert.Empty(_cluster.HintsFor(_key));
        Assert.DoesNotContain("D", _cluster.HoldersOf(_key));
    }

    [Fact]
    public void Hint_removed_for_another_version_should_be_detected() =>
        Assert.ThrowsAny<XunitException>(
            new HintScenarios(PlantedBug.HintRemovedForAnotherVersion).Hint_should_not_be_removed_by_the_delivery_of_another_version);

    /// <summary>
    /// B and C accepted v1 while A was down. After A restarts, and before B reports its hint, a blind put at A must not create a sibling of
    /// v1.
    /// </summary>
    [Fact]
    public void Blind_put_after_a_restart_should_not_create_a_sibling()
    {
        _cluster.Simulation.TellsHints = true;
        _cluster.TakeDown("A");
        _cluster.Network.Drops = (_, to, message) => to.Name is "D" or "E" && message is ReplicaStore;
        _cluster.Send<Written>("B", _cluster.Put(_key, "v1"));
        _cluster.Settle();
        Assert.Equal(["B for A"], _cluster.HintsFor(_key));
        _cluster.Network.Drops = (from, _, message) => from.Name == "B" && message is HintReport;
        _cluster["A"].Start();
        foreach (var node in _cluster.Simulation.Nodes) node.Believe(_cluster["A"], isReachable: true);
        _cluster.Settle();
        Assert.Equal(1, _cluster["A"].CatchUp.Unheard);

        // At W = 1 the write completes before the other owners can report versions that it has not seen.
        _cluster.Send<Written>("A", _cluster.Put(_key, "v2", w: 1));
        Assert.Equal(["v2"], _cluster.ReadAll("C", _key));
    }

    [Fact]
    public void Node_that_catches_up_too_early_should_be_detected() =>
        Assert.ThrowsAny<XunitException>(
            new HintScenarios(PlantedBug.CaughtUpTooEarly).Blind_put_after_a_restart_should_not_create_a_sibling);

    [Fact]
    public void Copy_should_be_kept_until_both_of_its_hints_are_delivered()
    {
        _cluster.CutOff("B");
        _cluster.Send<Written>("A", _cluster.Put(_key, "v1"));
        _cluster.Settle();
        _cluster.Heal();
        _cluster.CutOff("C");
        _cluster.Cut("D", "B");
        _cluster.Send<Written>("A", _cluster.Put(_key, "v2"));
        _cluster.Settle();
        Assert.Equal(["D for B", "D for C"], _cluster.HintsFor(_key));

        _cluster.Heal();
        _cluster.CutOff("C");
        _cluster.HandOver();
        Assert.Equal(["D for C"], _cluster.HintsFor(_key));
        // C has v1 only.
        Assert.Equal(["A", "B", "C", "D"], _cluster.HoldersOf(_key));

        _cluster.Heal();
        _cluster.HandOver();
        Assert.Empty(_cluster.HintsFor(_key));
        Assert.Equal(["A", "B", "C"], _cluster.HoldersOf(_key));
    }

    [Fact]
    public void Hint_holder_that_becomes_an_owner_should_keep_its_copy()
    {
        var hints = new HintIndex();
        var settle = new RemoveHintRequest(Encoding.UTF8.GetBytes(_key), _cluster["C"].Id, HintHash: 7, RecordHash: 8);
        var token = Simulation.TokenOf(_key);
        hints.Put(settle.Target, token, new HintValue(7, 0, 100));
        Assert.Equal(new HintOutcome(RemovesHint: true, RemovesCopy: false), hints.Settle(settle, held: 8, isOwned: true));
        hints.Put(settle.Target, token, new HintValue(7, 0, 100));
        Assert.Equal(new HintOutcome(RemovesHint: true, RemovesCopy: true), hints.Settle(settle, held: 8, isOwned: false));
    }

    [Fact]
    public void Owners_should_hold_the_hints_if_there_is_no_fallback()
    {
        var cluster = new ScriptedCluster();
        var keys = Enumerable.Range(0, 40).Select(number => $"key{number}").ToList();
        cluster.TakeDown("C");
        foreach (var key in keys) cluster.Send<Written>("A", cluster.Put(key, $"{key} v1"));
        foreach (var key in keys) cluster.Send<Written>("B", cluster.Put(key, $"{key} v2"));
        cluster.Settle();
        Assert.Equal(keys.Count, cluster.Simulation.Nodes.Sum(node => node.Disk.Hints.Count));

        cluster.BringBack("C");
        cluster.HandOver();
        Assert.All(keys, key => Assert.Equal(["A", "B", "C"], cluster.HoldersOf(key)));
        Assert.All(keys, key => Assert.Equal(cluster["A"].Disk.RowOf(key)!.Record, cluster["C"].Disk.RowOf(key)!.Record));
        Assert.Equal(0, cluster.Simulation.Nodes.Sum(node => node.Disk.Hints.Count));
    }

    [Theory]
    [InlineData(3)]
    [InlineData(5)]
    public void Owner_that_responds_late_should_get_a_hint(int nodes)
    {
        var cluster = new ScriptedCluster(nodes);
        var key = cluster.KeyOf("A", "B", "C");
        cluster.Network.Drops = (_, to, message) => to.Name == "B" && message is ReplicaStore;
        cluster.Send<Written>("A", cluster.Put(key, "v1"));
        cluster.Settle();
        Assert.Equal(["A for B"], cluster.HintsFor(key));
        cluster.Heal();
        cluster.HandOver();
        Assert.Equal(["A", "B", "C"], cluster.HoldersOf(key));
        Assert.Empty(cluster.HintsFor(key));
    }

    [Fact]
    public void Fallbacks_should_accept_a_write_if_no_owner_is_reachable()
    {
        _cluster.CutOff("A", "B", "C");
        var written = _cluster.Send<Written>("D", _cluster.Put(_key, "v1"));
        Assert.Equal(["D", "E"], written.Replicas.Order());
        _cluster.Settle();
        var found = _cluster.Send<Found>("E", ScriptedCluster.Get(_key));
        Assert.True(found.IsSloppy);

        _cluster.Heal();
        _cluster.HandOver();
        Assert.Equal(["A", "B", "C"], _cluster.HoldersOf(_key));
        Assert.Empty(_cluster.HintsFor(_key));
        Assert.Equal(["v1"], ScriptedCluster.ValuesOf(_cluster.Send<Found>("B", ScriptedCluster.Get(_key, isStrict: true))));
    }

    [Fact]
    public void Fallback_should_not_reuse_a_dot_after_handoff()
    {
        _cluster.CutOff("A", "B", "C");
        var first = _cluster.Send<Written>("D", _cluster.Put(_key, "v1"));
        _cluster.Settle();
        _cluster.Heal();
        _cluster.HandOver();
        Assert.DoesNotContain("D", _cluster.HoldersOf(_key));

        _cluster.CutOff("A", "B", "C");
        var second = _cluster.Send<Written>("D", _cluster.Put(_key, "v2"));
        Assert.NotEqual(first.Version, second.Version);
        _cluster.Settle();
        _cluster.Heal();
        _cluster.HandOver();
        // The checker has verified that no dot was assigned twice. Neither value superseded the other.
        Assert.Equal(["v1", "v2"], _cluster.ReadAll("C", _key));
    }

    [Fact]
    public void Session_read_should_find_its_write_on_fallbacks()
    {
        _cluster.CutOff("A", "B", "C");
        var written = _cluster.Send<Written>("D", _cluster.Put(_key, "v1"));
        _cluster.Settle();
        _cluster.Heal();
        Assert.Equal(["v1"], ScriptedCluster.ValuesOf(_cluster.Send<Found>("A", ScriptedCluster.Get(_key, written.Context))));
        _cluster.Settle();

        var key = Enumerable.Range(0, 10_000).Select(number => $"other{number}")
            .First(key => _cluster.Simulation.OwnersOf(key).Select(owner => owner.Name).SequenceEqual(["A", "B", "C"]));
        _cluster.CutOff("A", "B", "C");
        var other = _cluster.Send<Written>("D", _cluster.Put(key, "v2"));
        _cluster.Settle();
        Assert.IsType<NotEnoughReplicas>(_cluster.Send("A", ScriptedCluster.Get(key, other.Context)));
    }

    [Fact]
    public void Single_failed_link_should_be_routed_around()
    {
        _cluster.Cut("A", "B");
        var written = _cluster.Send<Written>("A", _cluster.Put(_key, "v1", w: 3));
        Assert.Equal(["A", "C", "D"], written.Replicas.Order());
        _cluster.Settle();
        // D can reach B throughout.
        _cluster.HandOver();
        Assert.Equal(["A", "B", "C"], _cluster.HoldersOf(_key));
    }

    [Fact]
    public void Strict_write_should_count_owners_only()
    {
        _cluster.CutOff("B", "C");
        Assert.IsType<NotEnoughReplicas>(_cluster.Send("A", ScriptedCluster.Strict(_cluster.Put(_key, "v1"))));
        Assert.IsType<Written>(_cluster.Send("A", _cluster.Put(_key, "v2")));
    }

    [Fact]
    public void Slow_owner_that_eventually_acknowledges_should_leave_no_hint()
    {
        _cluster["B"].Disk.IsStalled = true;
        _cluster["C"].Disk.IsStalled = true;
        var written = _cluster.Send<Written>("A", _cluster.Put(_key, "v1"));
        Assert.Equal(["A", "D"], written.Replicas.Order());
        _cluster["B"].Disk.IsStalled = false;
        _cluster["B"].Replica.Engine.Sync();
        _cluster["C"].Disk.IsStalled = false;
        _cluster["C"].Replica.Engine.Sync();
        _cluster.Settle();
        Assert.Empty(_cluster.HintsFor(_key));
        Assert.Equal(["A", "B", "C"], _cluster.HoldersOf(_key));
    }

    [Theory]
    [InlineData(3, 10)]
    [InlineData(5, 10)]
    [InlineData(3, 600)]
    [InlineData(5, 600)]
    [InlineData(3, 86_400)]
    [InlineData(5, 86_400)]
    [Trait("Category", "Slow")]
    public void Owner_that_was_down_should_get_exactly_what_it_missed(int nodes, int seconds)
    {
        const int Writes = 600;
        var cluster = new ScriptedCluster(nodes);
        var keys = Enumerable.Range(0, 150).Select(number => $"key{number}").ToList();
        var missed = keys.Where(key => cluster.Simulation.OwnersOf(key).Contains(cluster["C"])).ToList();
        cluster.TakeDown("C", isCrash: true);
        List<ClientReply> replies = [];
        for (var write = 0; write < Writes; write++)
        {
            var call = cluster.Put(keys[write % keys.Count], $"value {write}");
            var node = cluster.Simulation.Nodes.Where(node => node.Name != "C").ElementAt(write % (nodes - 1));
            cluster.Simulation.Events.After(write * (seconds * 1_000_000L / Writes), () => cluster.Simulation.Submit(node, call, replies.Add));
        }

        cluster.Settle();
        Assert.Equal(Writes, replies.Count(reply => reply is Written));
        Assert.Equal(missed.Count, cluster.Simulation.Nodes.Sum(node => node.Disk.Hints.Count));
        Assert.All(missed, key => Assert.Single(cluster.HintsFor(key)));

        // A node that holds hints also crashes before replaying them.
        if (nodes > 3)
        {
            cluster.TakeDown("D", isCrash: true);
            cluster.BringBack("D");
        }

        cluster.BringBack("C");
        cluster.HandOver();
        Assert.Equal(0, cluster.Simulation.Nodes.Sum(node => node.Disk.Hints.Count));
        foreach (var key in keys)
        {
            var owners = cluster.Simulation.OwnersOf(key);
            Assert.Equal(owners.Select(owner => owner.Name).Order(), cluster.HoldersOf(key));
            Assert.All(owners, owner => Assert.Equal(owners[0].Disk.RowOf(key)!.Record, owner.Disk.RowOf(key)!.Record));
        }
    }

    /// <summary>
    /// C is down for so long that its hints exceed the limit, including those for acknowledged copies on D. The hints collapse into ranges,
    /// which survive restarts, and C receives every write.
    /// </summary>
    [Fact]
    public void Hints_over_the_limit_should_collapse_into_ranges()
    {
        _cluster.Simulation.HintLimitBytes = 500;
        var keys = Enumerable.Range(0, 60).Select(number => $"key{number}").ToList();
        var missed = keys.Where(key => _cluster.Simulation.OwnersOf(key).Contains(_cluster["C"])).ToList();
        _cluster.TakeDown("C");
        for (var round = 1; round <= 2; round++)
        {
            foreach (var key in keys) _cluster.Send<Written>("A", _cluster.Put(key, $"{key} v{round}"));
            _cluster.Settle();
            _cluster.TakeDown("D", isCrash: true);
            _cluster.BringBack("D");
            _cluster.TakeDown("B");
            _cluster.BringBack("B");
            _cluster.Settle();
            Assert.All(missed, key => Assert.NotEmpty(_cluster.HintsFor(key)));
            Assert.All(_cluster.Simulation.Nodes, node => Assert.InRange(node.Replica.Hints.Bytes, 0, 500));
        }

        Assert.NotEmpty(_cluster["D"].Disk.HintRanges);
        // During the replay to C, a hint holder crashes and C misses more writes.
        _cluster.BringBack("C");
        _cluster.Simulation.HandsOver = true;
        foreach (var node in _cluster.Simulation.Nodes) node.LookAfterHints();
        var served = _cluster["C"].Disk.Rows.Count;
        _cluster.Simulation.RunUntil(() => _cluster["C"].Disk.Rows.Count >= served + 3, "C was handed something");
        _cluster.TakeDown("D", isCrash: true);
        _cluster.Network.Drops = (_, to, message) => to.Name == "C" && message is ReplicaStore;
        foreach (var key in missed.Take(10)) _cluster.Send<Written>("A", _cluster.Put(key, $"{key} v3"));
        _cluster.Network.Drops = (_, _, _) => false;
        _cluster.BringBack("D");
        _cluster.HandOver();

        foreach (var key in keys)
        {
            var owners = _cluster.Simulation.OwnersOf(key);
            Assert.Equal(owners.Select(owner => owner.Name).Order(), _cluster.HoldersOf(key));
            Assert.All(owners, owner => Assert.Equal(owners[0].Disk.RowOf(key)!.Record, owner.Disk.RowOf(key)!.Record));
            Assert.Empty(_cluster.HintsFor(key));
        }

        Assert.All(_cluster.Simulation.Nodes, node => Assert.Empty(node.Replica.Hints.Targets));
    }

    [Fact]
    public void Hints_dropped_at_the_limit_should_be_detected() =>
        Assert.ThrowsAny<XunitException>(
            new HintScenarios(PlantedBug.HintsDroppedWhenFull).Hints_over_the_limit_should_collapse_into_ranges);

    /// <summary>
    /// C has received some of D's hints when it is permanently lost and replaced by F. The remaining hints go to the current owners.
    /// </summary>
    [Theory]
    [InlineData(long.MaxValue)]
    [InlineData(300)]
    public void Target_replaced_during_replay_should_leave_no_hints(long hintLimitBytes)
    {
        var cluster = new ScriptedCluster(nodes: 5, spares: 1);
        cluster.Simulation.HintLimitBytes = hintLimitBytes;
        var keys = Enumerable.Range(0, 40).Select(number => $"key{number}").ToList();
        cluster.TakeDown("C");
        foreach (var key in keys) cluster.Send<Written>("A", cluster.Put(key, $"{key} v1"));
        cluster.Settle();
        var held = keys.Where(key => cluster["D"].Disk.IsHinted(cluster["C"].Id, key)).ToList();
        Assert.True(held.Count > 5, $"D holds {held.Count} hints for C.");
        cluster.BringBack("C");
        cluster.Simulation.HandsOver = true;
        cluster["D"].LookAfterHints();
        cluster.Simulation.RunUntil(() => held.Exists(key => cluster["C"].Disk.RowOf(key) is not null), "C was handed something");
        Assert.Contains(held, key => cluster["C"].Disk.RowOf(key) is null);

        cluster.TakeDown("C", isCrash: true);
        cluster.Change(new ReplaceEdit(cluster["C"].Id, SimMoves.CardOf(cluster["F"]), IsLost: true));
        cluster.HandOver();

        foreach (var key in keys)
        {
            var owners = cluster.Simulation.OwnersOf(key);
            Assert.DoesNotContain(cluster["C"], owners);
            Assert.All(owners, owner => Assert.Equal(owners[0].Disk.RowOf(key)!.Record, owner.Disk.RowOf(key)!.Record));
            Assert.Empty(cluster.HintsFor(key));
        }

        Assert.All(cluster.Simulation.Nodes.Where(node => node.IsUp), node => Assert.Empty(node.Replica.Hints.Targets));
        Assert.All(held, key => Assert.Equal(cluster.Simulation.OwnersOf(key).Contains(cluster["D"]), cluster.HoldersOf(key).Contains("D")));
    }

    /// <summary>The request that a hint holder sends to its store once the target has acknowledged the current record.</summary>
    private RemoveHintRequest Settling(string holder, string target)
    {
        var key = Encoding.UTF8.GetBytes(_key);
        var disk = _cluster[holder].Disk;
        return new RemoveHintRequest(key, _cluster[target].Id, disk.Hints[HintRow.Of(_cluster[target].Id, key)].RecordHash, disk.RowOf(_key)!.Record.Hash(key));
    }

    private void Settle(string holder, RemoveHintRequest settle)
    {
        _cluster[holder].Replica.Handle(settle, null, DotSet.Empty, (_, _) => { });
        _cluster.Settle();
    }
}
