using AkkaKv.Protocol;

namespace AkkaKv.Simulation.Tests;

/// <summary>Degraded reads in a whole cluster. A, B and C own the key; D, E and F do not.</summary>
public sealed class SloppyReadScenarios
{
    private readonly ScriptedCluster _cluster = new(nodes: 6);
    private readonly string _key;

    public SloppyReadScenarios() => _key = _cluster.KeyOf("A", "B", "C");

    [Fact]
    public void Only_a_default_read_should_be_degraded()
    {
        _cluster.Send<Written>("A", _cluster.Put(_key, "v1", w: 3));
        _cluster.CutOff("A", "B");

        var found = _cluster.Send<Found>("D", ScriptedCluster.Get(_key));

        Assert.True(found.IsSloppy);
        _cluster.Send<NotEnoughReplicas>("D", ScriptedCluster.Get(_key, isStrict: true));
        _cluster.Send<NotEnoughReplicas>("D", ScriptedCluster.Get(_key, found.Context));
        foreach (var level in new[] { Consistency.Of(2), Consistency.Quorum, Consistency.LocalQuorum, Consistency.EachQuorum })
            _cluster.Send<NotEnoughReplicas>("D", ScriptedCluster.Get(_key, level));
        _cluster.Send<NotEnoughReplicas>("D", ConditionalPut(new(WriteConditionKind.ETagIs, found.ETag)));
    }

    [Fact]
    public void Write_after_a_stale_read_should_keep_the_value_that_the_read_missed()
    {
        WriteWithoutC(_cluster.Put(_key, "missed"));
        _cluster.CutOff("A", "B");

        var missing = _cluster.Send<NotFound>("C", ScriptedCluster.Get(_key));

        Assert.True(missing.IsSloppy);
        _cluster.Send<NotEnoughReplicas>("C", ScriptedCluster.Get(_key, missing.Context));
        _cluster.Send<NotEnoughReplicas>("C", ConditionalPut(new(WriteConditionKind.DoesNotExist)));
        _cluster.Send<Written>("C", _cluster.Put(_key, "new", missing.Context));
        _cluster.Heal();
        Assert.Equal(["missed", "new"], _cluster.ReadAll("A", _key));
    }

    [Fact]
    public void Stale_read_should_not_resurrect_a_deleted_key()
    {
        _cluster.Send<Written>("A", _cluster.Put(_key, "v1", w: 3));
        WriteWithoutC(_cluster.Delete(_key));
        _cluster.CutOff("A", "B");
        Assert.True(_cluster.Send<Found>("C", ScriptedCluster.Get(_key)).IsSloppy);

        _cluster.Heal();
        _cluster.HandOver();

        _cluster.Send<NotFound>("C", ScriptedCluster.Get(_key, r: 3));
    }

    [Fact]
    public void Key_that_is_deleted_during_the_outage_should_not_be_found()
    {
        _cluster.Send<Written>("A", _cluster.Put(_key, "v1", w: 3));
        _cluster.CutOff("A", "B");
        _cluster.Send<Deleted>("C", _cluster.Delete(_key));

        Assert.True(_cluster.Send<NotFound>("F", ScriptedCluster.Get(_key)).IsSloppy);
    }

    [Fact]
    public void Router_should_prefer_a_coordinator_that_reaches_a_quorum_of_owners()
    {
        WriteWithoutC(_cluster.Put(_key, "v1"));
        _cluster.Cut("C", "A");
        _cluster.Cut("C", "B");

        Assert.False(_cluster.Send<Found>("C", ScriptedCluster.Get(_key)).IsSloppy);
    }

    [Fact]
    public void Router_should_return_the_sloppy_response_if_the_next_coordinator_hangs()
    {
        _cluster.CutOff("A", "B");
        _cluster.Network.Drops = (_, _, message) => message is Get;

        Assert.True(_cluster.Send<NotFound>("C", ScriptedCluster.Get(_key)).IsSloppy);
    }

    [Fact]
    public void Router_should_use_one_coordinator_if_the_owners_are_known_to_be_down()
    {
        _cluster.Simulation.ReportsOutages = true;
        _cluster.CutOff("A", "B");
        var read = ScriptedCluster.Get(_key);

        _cluster.Send<NotFound>("D", read);

        Assert.Single(read.Attempts);
    }

    [Fact]
    public void Degraded_read_should_consult_the_owners_in_other_data_centers()
    {
        var cluster = new ScriptedCluster(nodes: 8, dataCenters: 2);
        var key = cluster.KeyOf("A", "C", "E", "B", "D", "F");
        cluster.Network.Drops = (_, to, message) => to.Name is not ("C" or "F") && message is ReplicaStore;
        cluster.Send<Written>("A", cluster.Put(key, "v1"));
        cluster.Settle();
        cluster.Simulation.ReportsOutages = true;
        cluster.CutOff("A", "C");

        Assert.True(cluster.Send<Found>("E", ScriptedCluster.Get(key)).IsSloppy);
    }

    [Fact]
    public void Redis_should_read_but_not_skip_a_delete_with_a_sloppy_quorum()
    {
        var simulation = Simulation.With(Faults.None, seed: 1, nodes: 5, isModelled: false);
        var owners = simulation.OwnersOf("key");
        foreach (var owner in owners.Skip(1)) owner.Crash();
        simulation.DetectFailures();
        var client = new SimRedisServer(owners[0], hasPrefixes: false).Connect();

        Assert.Equal("Null", client.Run("GET key"));
        Assert.StartsWith("Error NOREPLICAS", client.Run("DEL key"), StringComparison.Ordinal);
        Assert.Equal("Status OK; Integer 1; Null", client.Run("SET key value; DEL key; GET key"));
    }

    private Call ConditionalPut(WriteCondition condition)
    {
        var put = _cluster.Put(_key, "conditional");
        return new Call { Request = (Put)put.Request with { Condition = condition }, Write = put.Write };
    }

    private void WriteWithoutC(Call write)
    {
        _cluster.Network.Drops = (_, to, message) => to.Name == "C" && message is ReplicaStore;
        Assert.IsAssignableFrom<WriteDone>(_cluster.Send("A", write));
        _cluster.Settle();
        _cluster.Heal();
    }
}
