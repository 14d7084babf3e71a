using AkkaKv.Protocol;

namespace AkkaKv.Simulation.Tests;

/// <summary>A token never entitles its holder to replace a value that it has not seen. A, B and C own the key.</summary>
public sealed class WriteTokenScenarios
{
    private readonly ScriptedCluster _cluster = new();
    private readonly string _key;

    public WriteTokenScenarios() => _key = _cluster.KeyOf("A", "B", "C");

    [Theory]
    [InlineData("A")]
    [InlineData("B")]
    public void Writer_that_chains_its_contexts_should_replace_only_its_own_values(string node)
    {
        var written = WriteBesidePear();
        for (var round = 0; round < 5; round++)
        {
            written = _cluster.Send<Written>(round % 2 == 0 ? node : "C", _cluster.Put(_key, $"plum {round}", written.Context));
            Assert.Equal(2, written.Siblings);
        }

        Assert.Equal(["pear", "plum 4"], _cluster.ReadAll("C", _key));
    }

    [Fact]
    public void ETag_and_version_of_a_write_should_not_match_its_siblings()
    {
        var written = WriteBesidePear();
        Assert.Equal("[A,1]+[A,3]", written.Version);
        _cluster.Send<PreconditionFailed>("A", PutIf(new WriteCondition(WriteConditionKind.ETagIs, written.ETag)));
        _cluster.Send<VersionMismatch>("A", PutIf(new WriteCondition(WriteConditionKind.VersionIs, written.Version)));
        Assert.Equal(["pear", "plum"], _cluster.ReadAll("C", _key));
    }

    [Fact]
    public void Context_of_a_write_with_siblings_should_still_read_that_write()
    {
        _cluster.Network.Drops = (_, to, message) => to.Name == "C" && message is ReplicaStore;
        var written = WriteBesidePear();
        var found = _cluster.Send<Found>("C", ScriptedCluster.Get(_key, written.Context, r: 1));
        Assert.Equal(["pear", "plum"], ScriptedCluster.ValuesOf(found));
    }

    [Fact]
    public void First_writes_with_the_context_of_a_missing_key_should_become_siblings()
    {
        var read = _cluster.Send<NotFound>("B", ScriptedCluster.Get(_key));
        var deleted = _cluster.Send<Deleted>("C", _cluster.Delete(_key));
        _cluster.Send<Written>("A", _cluster.Put(_key, "apple", read.Context));
        _cluster.Send<Written>("B", _cluster.Put(_key, "pear", read.Context));
        _cluster.Send<Written>("C", _cluster.Put(_key, "plum", deleted.Context));
        Assert.Equal(["apple", "pear", "plum"], _cluster.ReadAll("C", _key));
    }

    private Written WriteBesidePear()
    {
        var apple = _cluster.Send<Written>("A", _cluster.Put(_key, "apple"));
        _cluster.Send<Written>("A", _cluster.Put(_key, "pear", apple.Context));
        return _cluster.Send<Written>("A", _cluster.Put(_key, "plum", apple.Context));
    }

    private Call PutIf(WriteCondition condition) => new()
    {
        Request = new Put(_key, "fig") { WriteId = _cluster.NextId(), Condition = condition },
        Write = new ClientWrite(0, "fig"),
    };
}
