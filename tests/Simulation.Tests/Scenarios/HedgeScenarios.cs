using AkkaKv.Protocol;

namespace AkkaKv.Simulation.Tests;

/// <summary>A, B and C own the key. A pauses, and nobody suspects it. When it resumes, it runs the attempts that were hedged.</summary>
public sealed class HedgeScenarios
{
    private readonly ScriptedCluster _cluster = new();
    private readonly string _key;

    public HedgeScenarios()
    {
        _key = _cluster.KeyOf("A", "B", "C");
        _cluster.Simulation.Hedges = true;
    }

    [Theory]
    [InlineData("B")]
    [InlineData("C")]
    public void Late_put_should_not_replace_a_later_write(string router)
    {
        _cluster["A"].Pause();
        _cluster.Send<Written>(router, _cluster.Put(_key, "v1"));
        _cluster.Send<Written>(router, _cluster.Put(_key, "v2"));
        _cluster.Send<Written>(router, _cluster.Put(_key, "v3"));
        Assert.Equal(["v3"], ResumeAndRead());
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Late_attempt_should_not_replace_a_later_sibling_of_its_hedge(bool isDelete)
    {
        var old = _cluster.Send<Written>("B", _cluster.Put(_key, "old", w: 3));
        _cluster["A"].Pause();
        Assert.IsAssignableFrom<WriteDone>(_cluster.Send("B", isDelete ? _cluster.Delete(_key) : _cluster.Put(_key, "hedged")));
        _cluster.Send<Written>("B", _cluster.Put(_key, "later", old.Context));
        Assert.Equal([isDelete ? "(deleted)" : "hedged", "later"], ResumeAndRead());
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Write_at_a_node_that_missed_the_retry_should_survive_the_late_attempt(bool hasContext)
    {
        var old = _cluster.Send<Written>("B", _cluster.Put(_key, "old", w: 3));
        var first = _cluster.Put(_key, "retried");
        var write = (WriteRequest)first.Request;
        _cluster.CutOff("A");
        _cluster.Send<Written>("B", new Call { Request = write with { WriteId = write.WriteId!.Value.AsRetry() }, Write = first.Write });
        _cluster.Settle();
        _cluster.Heal();

        _cluster.Send<Written>("A", _cluster.Put(_key, "later", hasContext ? old.Context : default));
        _cluster.Send<Written>("A", first);
        Assert.Equal(hasContext ? ["later", "retried"] : ["later"], _cluster.ReadAll("B", _key));
    }

    [Fact]
    public void Late_retry_should_not_replace_a_write_that_followed_an_acknowledged_retry()
    {
        var first = _cluster.Put(_key, "retried", w: 3);
        var write = (WriteRequest)first.Request;
        Call Retry() => new() { Request = write with { WriteId = write.WriteId!.Value.AsRetry() }, Write = first.Write };
        var version = _cluster.Send<Written>("A", first).Version;
        Assert.Equal(version, _cluster.Send<Written>("A", Retry()).Version);
        _cluster.Send<Written>("A", _cluster.Put(_key, "later"));

        var late = _cluster.Send<Written>("A", Retry());
        Assert.Equal(["later"], _cluster.ReadAll("B", _key));

        // The response describes the retried write, not the one that has replaced it.
        _cluster.Send<Written>("A", _cluster.Put(_key, "next", late.Context));
        Assert.Equal(["later", "next"], _cluster.ReadAll("B", _key));
    }

    [Fact]
    public void Late_delete_of_a_missing_key_should_not_delete_a_later_write()
    {
        _cluster["A"].Pause();
        _cluster.Send<Deleted>("C", _cluster.Delete(_key));
        _cluster.Send<Written>("C", _cluster.Put(_key, "v1"));
        Assert.Equal(["v1"], ResumeAndRead());
    }

    [Fact]
    public void Client_retry_should_not_be_left_behind_at_the_paused_node()
    {
        // The first attempt took effect everywhere, so the key does not remember it once it is superseded.
        var first = _cluster.Put(_key, "v1");
        _cluster.Send<Written>("A", first);
        _cluster.Settle();
        _cluster["A"].Pause();
        var write = (WriteRequest)first.Request;
        var retry = new Call { Request = write with { WriteId = write.WriteId!.Value.AsRetry() }, Write = first.Write };
        _cluster.Send<Written>("B", retry);
        _cluster.Send<Written>("B", _cluster.Put(_key, "v2"));
        Assert.Equal(["v2"], ResumeAndRead());
        Assert.Equal("B", Assert.Single(retry.Attempts).Node.Name);
    }

    [Fact]
    public void Attempt_that_was_hedged_early_should_not_replace_a_later_write_to_one_replica()
    {
        var first = _cluster.Put(_key, "hedged");
        var write = (WriteRequest)first.Request;
        _cluster.CutOff("A");
        _cluster.Send<Written>("B", new Call { Request = write with { WriteId = write.WriteId!.Value.AsRetry() }, Write = first.Write });
        _cluster.Send<Written>("A", _cluster.Put(_key, "later", w: 1));
        _cluster.Heal();

        // Shorter than the usual limit of a first attempt.
        write.DelayMilliseconds = 25;
        write.ReceivedAt = Monotonic.Milliseconds(_cluster["A"].Time);
        ClientReply? reply = null;
        _cluster["A"].Coordinate(first, write, 250, response => reply = response);
        _cluster.Settle();

        Assert.True(Assert.IsType<NotReady>(reply).IsOverdue);
        Assert.Contains("later", _cluster.ReadAll("B", _key));
    }

    private IEnumerable<string> ResumeAndRead()
    {
        _cluster["A"].Resume();
        _cluster.Settle();
        return _cluster.ReadAll("B", _key);
    }
}
