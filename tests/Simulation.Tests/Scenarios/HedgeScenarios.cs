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

    private IEnumerable<string> ResumeAndRead()
    {
        _cluster["A"].Resume();
        _cluster.Settle();
        return _cluster.ReadAll("B", _key);
    }
}
