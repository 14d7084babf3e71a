using AkkaKv.Protocol;

namespace AkkaKv.Simulation.Tests;

/// <summary>Conditional writes of an ordinary key that A, B and C own.</summary>
public sealed class ConditionScenarios
{
    private static readonly WriteCondition Absent = new(WriteConditionKind.DoesNotExist);

    [Fact]
    public void Writer_that_loses_across_a_broken_link_should_fail_its_condition_and_leave_no_sibling()
    {
        var cluster = new ScriptedCluster();
        var key = cluster.KeyOf("A", "B", "C");
        cluster.Cut("A", "B");

        var replies = Race(cluster, key, "A", "B");

        Assert.Single(replies, reply => reply is Written);
        Assert.Single(replies, reply => reply is PreconditionFailed);
        cluster.Heal();
        Assert.Single(cluster.ReadAll("C", key));
    }

    [Fact]
    public void Writers_in_two_data_centers_should_have_one_winner()
    {
        var cluster = new ScriptedCluster(nodes: 6, dataCenters: 2);
        cluster.Network.WanMicroseconds = 10_000;

        var replies = Race(cluster, "key", "A", "B");

        Assert.Single(replies, reply => reply is Written);
        Assert.Single(replies, reply => reply is PreconditionFailed);
    }

    [Fact]
    public void Fallback_nodes_should_not_count_toward_the_majority()
    {
        var cluster = new ScriptedCluster(nodes: 5);
        var key = cluster.KeyOf("A", "B", "C");
        cluster.CutOff("B", "C");

        var failure = cluster.Send<NotEnoughReplicas>("D", Create(cluster, key, "v", Consistency.One));

        Assert.Contains("A conditional write needs a majority of the key's replicas.", failure.Message, StringComparison.Ordinal);
        Assert.Empty(cluster.HoldersOf(key));
        cluster.Send<Written>("D", cluster.Put(key, "v"));
    }

    [Fact]
    public void Isolated_data_center_should_accept_a_condition_only_at_a_local_level()
    {
        var cluster = new ScriptedCluster(nodes: 6, dataCenters: 2);
        cluster.CutOff("A", "C", "E");

        var failure = cluster.Send<NotEnoughReplicas>("A", Create(cluster, "key", "v1"));

        Assert.Equal((4, 3), (failure.Required, failure.Reachable));
        Assert.Contains("local-quorum", failure.Message, StringComparison.Ordinal);
        cluster.Send<Written>("A", Create(cluster, "key", "v2", Consistency.LocalQuorum));
        cluster.Send<PreconditionFailed>("C", Create(cluster, "key", "v3", Consistency.LocalQuorum));
    }

    [Fact]
    public void Retry_that_finds_its_write_beside_the_winner_should_not_succeed()
    {
        var cluster = new ScriptedCluster();
        var key = cluster.KeyOf("A", "B", "C");
        cluster.Network.Drops = (from, _, message) => from.Name == "A" && message is ReplicaStore;
        var stranded = Create(cluster, key, "stranded");
        cluster.Send<RequestTimeout>("A", stranded);
        cluster.CutOff("A");
        cluster.Send<Written>("B", Create(cluster, key, "winner"));
        cluster.Heal();

        var write = (WriteRequest)stranded.Request;
        var retry = new Call { Request = write with { WriteId = write.WriteId!.Value.AsRetry() }, Write = stranded.Write };

        Assert.Equal(CauseCode.ConcurrentWrite, cluster.Send<RequestTimeout>("A", retry).CauseCode);
    }

    private static List<ClientReply> Race(ScriptedCluster cluster, string key, params string[] nodes)
    {
        List<ClientReply> replies = [];
        foreach (var node in nodes) cluster.Simulation.Submit(cluster[node], Create(cluster, key, $"from {node}"), replies.Add);
        cluster.Settle();
        return replies;
    }

    private static Call Create(ScriptedCluster cluster, string key, string value, Consistency level = default) => new()
    {
        Request = new Put(key, value) { WriteId = cluster.NextId(), Condition = Absent, W = level },
        Write = new ClientWrite(0, value),
    };
}
