using AkkaKv.Protocol;

namespace AkkaKv.Simulation.Tests;

/// <summary>
/// A write without a context replaces any write acknowledged before it began, even if its coordinator never saw that write. A, B and C own
/// the keys, so A orders their writes.
/// </summary>
public sealed class OrderScenarios
{
    private readonly ScriptedCluster _cluster = new();

    /// <summary>The other nodes bypass A for a while without A noticing, because it was paused or is still suspected.</summary>
    [Theory]
    [InlineData("key", 0)]
    [InlineData("last", 0)]
    [InlineData("last", -20)]
    [InlineData("last", -800)]
    public void Write_at_a_bypassed_node_should_replace_what_it_missed(string prefix, int leadMilliseconds)
    {
        var key = KeyOf(prefix);
        _cluster["A"].Time.Lead = TimeSpan.FromMilliseconds(leadMilliseconds);
        PassOver("A");
        _cluster.Send<Written>("B", _cluster.Put(key, "v0"));
        _cluster.Settle();
        Assert.Null(_cluster["A"].Disk.RowOf(key));

        var written = _cluster.Send<Written>("A", _cluster.Put(key, "v1"));
        Assert.Equal("[A,2],[B,1]", written.Version);
        _cluster.Settle();
        _cluster.Heal();
        foreach (var node in _cluster.Simulation.Nodes) Assert.Equal(["v1"], _cluster.ReadAll(node.Name, key));
    }

    /// <summary>A is bypassed, and then the node that ordered writes in its place pauses.</summary>
    [Fact]
    public void Write_should_replace_a_write_acknowledged_by_a_node_that_is_now_unreachable()
    {
        var key = KeyOf("key");
        PassOver("A");
        _cluster.Send<Written>("B", _cluster.Put(key, "v0"));
        _cluster.Settle();
        _cluster.Heal();
        _cluster["B"].Pause();
        _cluster.Send<Written>("A", _cluster.Put(key, "v1"));
        _cluster.Send<Written>("A", _cluster.Put(key, "v2"));
        _cluster["B"].Resume();
        _cluster.Settle();
        Assert.Equal(["v2"], _cluster.ReadAll("C", key));
    }

    /// <summary>
    /// The version that C reports is discarded, because a purge begins before A supersedes it. A then reads again from B, which does not
    /// have it.
    /// </summary>
    [Fact]
    public void Write_should_replace_versions_discovered_before_a_purge_began()
    {
        var key = KeyOf("key");
        _cluster.CutOff("C");
        _cluster.Send<Written>("C", _cluster.Put(key, "v0", w: 1));
        _cluster.Settle();
        _cluster.Heal();
        var reports = 0;
        _cluster.Network.Drops = (_, _, message) =>
        {
            if (message is ReplicaStored { Unseen.IsEmpty: false } && reports++ == 0) BeginPurge(key);
            return false;
        };
        _cluster.Send<Written>("A", _cluster.Put(key, "v1", w: 3));
        _cluster.Settle();
        Assert.Equal(2, reports);
        Assert.Equal(["v1"], _cluster.ReadAll("B", key));
    }

    /// <summary>In a healthy cluster, a write needs only its store requests and one dot.</summary>
    [Fact]
    public void Write_without_conflicts_should_need_no_extra_requests()
    {
        var key = KeyOf("key");
        List<object> sent = [];
        _cluster.Network.Drops = (_, _, message) =>
        {
            sent.Add(message);
            return false;
        };
        _cluster.Send<Written>("A", _cluster.Put(key, "v0"));
        Assert.Equal("[A,2]", _cluster.Send<Written>("A", _cluster.Put(key, "v1")).Version);
        _cluster.Settle();
        Assert.Equal(4, sent.OfType<ReplicaStore>().Count());
        Assert.Equal(4, sent.OfType<ReplicaStored>().Count(stored => stored.Unseen.IsEmpty));
        Assert.Equal(8, sent.Count);
    }

    private string KeyOf(string prefix) => Enumerable.Range(0, 1_000).Select(number => $"{prefix}{number}")
        .First(key => _cluster.Simulation.OwnersOf(key).Select(owner => owner.Name).SequenceEqual(["A", "B", "C"]));

    private void BeginPurge(string key)
    {
        var range = _cluster.Simulation.Ring.RangeOf(_cluster.Simulation.Ring.PartitionOf(Simulation.TokenOf(key)));
        foreach (var node in _cluster.Simulation.Nodes) node.Replica.Purges.TryRaise(range, 1, id: 1);
    }

    /// <summary>Bypasses a node: it receives only responses, but can still send requests.</summary>
    private void PassOver(string name)
    {
        foreach (var node in _cluster.Simulation.Nodes) node.Believe(_cluster[name], isReachable: false);
    }
}
