using AkkaKv.Protocol;

namespace AkkaKv.Simulation.Tests;

/// <summary>A retried write takes effect once. A, B and C own the key.</summary>
public sealed class RetryScenarios
{
    private readonly ScriptedCluster _cluster = new();
    private readonly string _key;

    public RetryScenarios() => _key = _cluster.KeyOf("A", "B", "C");

    [Fact]
    public void Retry_at_another_coordinator_should_not_create_a_sibling()
    {
        var (id, first) = TakesEffectAtAOnly("v1");
        Assert.IsType<RequestTimeout>(_cluster.Send("A", first));
        Assert.Equal("[B,1]", _cluster.Send<Written>("B", Again(first, id)).Version);
        _cluster.Settle();
        _cluster.Heal();

        var found = _cluster.Send<Found>("C", ScriptedCluster.Get(_key, r: 3));
        Assert.Equal(["v1"], ScriptedCluster.ValuesOf(found));
        Assert.Equal("[A,1],[B,1]", found.Version);
        Assert.Equal("[A,1],[B,1]", Assert.Single(found.Versions).Version);
    }

    [Fact]
    public void Router_should_retry_a_write_as_one_version_when_its_coordinator_is_lost()
    {
        _cluster.Network.Drops = (from, _, _) => from.Name == "A";
        ClientReply? reply = null;
        _cluster.Simulation.Submit(_cluster["B"], _cluster.Put(_key, "v1"), answer => reply = answer);
        _cluster.Simulation.RunUntil(() => _cluster["A"].Disk.RowOf(_key) is not null, "A had the write");
        _cluster.Cut("A", "B");
        _cluster.Simulation.RunUntil(() => reply is not null, "the put was answered");
        Assert.Equal("[B,1]", Assert.IsType<Written>(reply).Version);
        _cluster.Settle();
        _cluster.Heal();
        Assert.Equal(["v1"], _cluster.ReadAll("C", _key));
    }

    [Fact]
    public void Retried_write_should_stay_deleted()
    {
        var (id, first) = TakesEffectAtAOnly("v1");
        Assert.IsType<RequestTimeout>(_cluster.Send("A", first));
        _cluster.Cut("A", "C");
        _cluster.Send<Written>("B", Again(first, id));
        var seen = _cluster.Send<Found>("B", ScriptedCluster.Get(_key));
        _cluster.Send<Deleted>("B", _cluster.Delete(_key, seen.Context));
        _cluster.Settle();
        _cluster.Heal();

        Assert.IsType<NotFound>(_cluster.Send("A", ScriptedCluster.Get(_key)));
        _cluster.Settle();
        Assert.All(_cluster.Simulation.Nodes, node => Assert.IsType<NotFound>(_cluster.Send(node.Name, ScriptedCluster.Get(_key, r: 3))));
    }

    [Fact]
    public void Conditional_put_that_took_effect_should_not_fail_its_own_retry()
    {
        // Reporting that nothing was written would be wrong: this write itself made the condition false.
        _cluster.Network.Drops = (from, to, message) => to.Name == "A" && from.Name != "A" && message is ReplicaStored;
        var id = _cluster.NextId();
        var first = Conditional("v1", id);
        Assert.IsType<RequestTimeout>(_cluster.Send("A", first));
        _cluster.Heal();
        _cluster.Cut("A", "B");
        Assert.IsType<Written>(_cluster.Send("B", Conditional("v1", id.AsRetry(), first.Write)));
        _cluster.Settle();
        _cluster.Heal();
        Assert.Equal(["v1"], _cluster.ReadAll("C", _key));
        Assert.IsType<PreconditionFailed>(_cluster.Send("B", Conditional("v2", _cluster.NextId())));
    }

    [Fact]
    public void Retry_should_not_replace_a_write_that_superseded_the_original()
    {
        // v1 was applied at B, but its client got no response. v2 superseded v1. Then v1 is retried at A, which must read first because it
        // has just started.
        _cluster.Cut("A", "B");
        _cluster.Cut("A", "C");
        var id = _cluster.NextId();
        var first = _cluster.Put(_key, "v1", id: id.AsRetry());
        var seen = _cluster.Send<Written>("B", first);
        _cluster.Send<Written>("B", _cluster.Put(_key, "v2", seen.Context));
        _cluster.Settle();
        _cluster.Heal();
        _cluster["A"].IsCatchingUp = true;
        _cluster.Send<Written>("A", Again(first, id));
        Assert.Equal(["v2"], _cluster.ReadAll("C", _key));
    }

    [Theory]
    [InlineData("A")]
    [InlineData("B")]
    public void Retry_should_change_nothing_if_its_first_attempt_was_replaced(string coordinator)
    {
        var id = _cluster.NextId();
        var first = _cluster.Put(_key, "unpaid", w: 3, id: id);
        var written = _cluster.Send<Written>("A", first);
        _cluster.Send<Written>("C", _cluster.Put(_key, "PAID", written.Context, w: 3));
        if (coordinator == "B") _cluster.CutOff("A");

        var retry = new Call { Request = (Put)Again(first, id).Request with { W = Consistency.Default }, Write = first.Write };
        _cluster.Send<Written>(coordinator, retry);

        _cluster.Heal();
        Assert.Equal(["PAID"], _cluster.ReadAll("C", _key));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Retry_should_not_be_applied_if_the_key_has_changed_and_the_nodes_have_restarted(bool isDeleted)
    {
        var id = _cluster.NextId();
        var first = _cluster.Put(_key, "login", w: 3, id: id);
        _cluster.Send<Written>("A", first);
        _cluster.Simulation.Wait(100);
        _cluster.Send("A", isDeleted ? _cluster.Delete(_key) : _cluster.Put(_key, "later"));
        _cluster.Settle();
        foreach (var node in _cluster.Simulation.Nodes)
        {
            _cluster.TakeDown(node.Name);
            _cluster.BringBack(node.Name);
        }

        var failure = _cluster.Send<RequestTimeout>("A", Aged(first, id));

        Assert.Equal(CauseCode.LaterWrite, failure.CauseCode);
        Assert.DoesNotContain("login", RetryingClient.ValuesOf(_cluster.Send("B", ScriptedCluster.Get(_key, r: 3))));
    }

    [Fact]
    public void Retry_of_a_lost_delete_should_remove_only_what_preceded_its_first_attempt()
    {
        _cluster.Simulation.Wait(100);
        var lost = _cluster.Delete(_key);
        _cluster.Send<Written>("A", _cluster.Put(_key, "new job"));

        _cluster.Send<Deleted>("A", Aged(lost, ((WriteRequest)lost.Request).WriteId!.Value));

        Assert.Contains("new job", _cluster.ReadAll("B", _key));
    }

    /// <summary>A retry whose first attempt was sent when the scenario began.</summary>
    private Call Aged(Call first, WriteId id) => new()
    {
        Request = (WriteRequest)Again(first, id).Request with { AgeMilliseconds = (int)(_cluster.Simulation.Events.Now / 1_000) },
        Write = first.Write,
    };

    private (WriteId Id, Call Call) TakesEffectAtAOnly(string value)
    {
        _cluster.Cut("A", "B");
        _cluster.Network.Drops = (from, _, _) => from.Name == "A";
        var id = _cluster.NextId();
        return (id, _cluster.Put(_key, value, id: id));
    }

    private static Call Again(Call first, WriteId id) => new()
    {
        Request = (WriteRequest)first.Request with { WriteId = id.AsRetry() },
        Write = first.Write,
    };

    private Call Conditional(string value, WriteId id, ClientWrite? write = null) => new()
    {
        Request = new Put(_key, value) { WriteId = id, Condition = new WriteCondition(WriteConditionKind.DoesNotExist) },
        Write = write ?? new ClientWrite(0, value),
    };
}
