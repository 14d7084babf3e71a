using AkkaKv.Protocol;

namespace AkkaKv.Simulation.Tests;

/// <summary>Versioning edge cases that simpler designs get wrong. A, B and C own the key.</summary>
public sealed class VersionScenarios
{
    private readonly ScriptedCluster _cluster = new();
    private readonly string _key;

    public VersionScenarios() => _key = _cluster.KeyOf("A", "B", "C");

    [Fact]
    public void Dynamo_paper_example_should_produce_the_same_versions()
    {
        // DeCandia et al., "Dynamo", 2007, figure 3. The node names sort in the opposite order to their replica IDs.
        var simulation = Simulation.Scripted("Sz", "Sy", "Sx");
        var key = Enumerable.Range(0, 1000).Select(number => $"key{number}").First(key => simulation.OwnersOf(key)[0].Name == "Sx");
        var ids = new WriteIdSource(new Guid(2, 0, 0, [0, 0, 0, 0, 0, 0, 0, 0]));
        Call Put(string value, ReadOnlyMemory<byte> context = default) => new()
        {
            Request = new Put(key, value) { Context = context, WriteId = ids.Next() },
            Write = new ClientWrite(0, value),
        };
        ClientReply Send(string node, Call call) => simulation.Answer(simulation.NodeOf(node), call);

        var d1 = Assert.IsType<Written>(Send("Sx", Put("D1")));
        Assert.Equal("[Sx,1]", d1.Version);
        var d2 = Assert.IsType<Written>(Send("Sx", Put("D2", d1.Context)));
        Assert.Equal("[Sx,2]", d2.Version);
        simulation.RunUntilQuiet();

        List<ClientReply> concurrent = [];
        simulation.Submit(simulation.NodeOf("Sy"), Put("D3", d2.Context), concurrent.Add);
        simulation.Submit(simulation.NodeOf("Sz"), Put("D4", d2.Context), concurrent.Add);
        simulation.RunUntil(() => concurrent.Count == 2, "both puts were answered");
        simulation.RunUntilQuiet();

        var both = Assert.IsType<Found>(Send("Sx", new Call { Request = new Get(key) }));
        Assert.Equal(
            [("D3", "[Sx,2],[Sy,1]"), ("D4", "[Sx,2],[Sz,1]")],
            both.Versions.Select(version => (System.Text.Encoding.UTF8.GetString(version.Value.Span), version.Version)).Order());

        var d5 = Assert.IsType<Written>(Send("Sx", Put("D5", both.Context)));
        Assert.Equal("[Sx,3],[Sy,1],[Sz,1]", d5.Version);
        var last = Assert.IsType<Found>(Send("Sz", new Call { Request = new Get(key) { R = Consistency.All } }));
        Assert.Equal("[Sx,3],[Sy,1],[Sz,1]", Assert.Single(last.Versions).Version);
    }

    [Fact]
    public void New_write_should_not_cover_a_lost_dot()
    {
        Written last = null!;
        for (var n = 1; n <= 7; n++) last = _cluster.Send<Written>("A", _cluster.Put(_key, $"v{n}"));
        Assert.Equal("[A,7]", last.Version);
        _cluster.Settle();

        _cluster["A"].Disk.IsStalled = true;
        var acknowledged = _cluster.Send<Written>("A", _cluster.Put(_key, "v8"));
        Assert.Equal("[A,8]", acknowledged.Version);
        _cluster["A"].Crash();
        _cluster["A"].Disk.IsStalled = false;
        _cluster["A"].Start();

        // The write completes before the other owners can report versions that it has not seen. With a higher W it would replace them.
        var blind = _cluster.Send<Written>("A", _cluster.Put(_key, "v9", w: 1));
        Assert.Equal("[A,7],[A.2,1]", blind.Version);
        Assert.Equal(["v8", "v9"], _cluster.ReadAll("B", _key));
    }

    [Fact]
    public void Restored_copy_should_not_continue_its_old_counter()
    {
        _cluster.Send<Written>("A", _cluster.Put(_key, "v1"));
        _cluster.Settle();
        _cluster["A"].Disk.Lose(_key);
        Assert.Equal(["v1"], _cluster.ReadAll("B", _key));

        // Repair has restored the copy, but A cannot know what else it lost.
        Assert.Equal("[A,1],[A.2,1]", _cluster.Send<Written>("A", _cluster.Put(_key, "v2")).Version);
        Assert.Equal(["v2"], _cluster.ReadAll("B", _key));
    }

    [Fact]
    [Trait("Category", "Slow")]
    public void Context_that_covers_a_lost_dot_should_start_a_new_dot_epoch()
    {
        var first = _cluster.Send<Written>("A", _cluster.Put(_key, "v1"));
        _cluster.Settle();
        _cluster["A"].Disk.Lose(_key);
        Assert.Equal("[A,1],[A.2,1]", _cluster.Send<Written>("A", _cluster.Put(_key, "v2", first.Context)).Version);
        Assert.Equal(["v2"], _cluster.ReadAll("B", _key));
    }

    [Fact]
    public void Write_of_a_restarted_client_should_not_be_mistaken_for_a_retry()
    {
        var before = new WriteIdSource(new Guid(7, 0, 0, [0, 0, 0, 0, 0, 0, 0, 0])).Next();
        var after = new WriteIdSource(new Guid(8, 0, 0, [0, 0, 0, 0, 0, 0, 0, 0])).Next();
        Assert.Equal(before.Number, after.Number);
        _cluster.Cut("A", "B");
        _cluster.Network.Drops = (_, to, message) => to.Name == "C" && message is ReplicaStore;
        _cluster.Send<Written>("A", _cluster.Put(_key, "v1", w: 1, id: before));
        _cluster.Send<Written>("B", _cluster.Put(_key, "v2", w: 1, id: after));
        _cluster.Settle();
        _cluster.Heal();
        Assert.Equal(["v1", "v2"], _cluster.ReadAll("C", _key));
    }

    [Fact]
    public void Context_of_another_key_should_be_rejected()
    {
        var first = _cluster.Send<Written>("A", _cluster.Put(_key, "v1"));
        var other = _cluster.KeyOf("B", "C", "A");
        _cluster.Send<Written>("A", _cluster.Put(other, "v2"));
        _cluster.Settle();
        Assert.IsType<BadContext>(_cluster.Send("A", _cluster.Put(other, "v3", first.Context)));
        Assert.IsType<BadContext>(_cluster.Send("A", _cluster.Put(other, "v3", new byte[] { 1, 2, 3 })));
        Assert.IsType<BadContext>(_cluster.Send("A", ScriptedCluster.Get(other, first.Context)));
        Assert.Equal(["v2"], _cluster.ReadAll("B", other));
    }

    [Fact]
    public void Later_write_should_win_after_the_clock_moves_backward()
    {
        _cluster.Send<Written>("A", _cluster.Put(_key, "v1"));
        _cluster["C"].Time.Lead = TimeSpan.FromSeconds(-5);
        _cluster.Send<Written>("A", _cluster.Put(_key, "v2", w: 3));
        _cluster.Send<Written>("C", _cluster.Put(_key, "v3", _cluster.Send<Found>("C", ScriptedCluster.Get(_key)).Context, w: 3));
        Assert.Equal(["v3"], _cluster.ReadAll("A", _key));
    }
}
