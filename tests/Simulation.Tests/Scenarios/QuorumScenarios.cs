using System.Text;
using AkkaKv.Protocol;

namespace AkkaKv.Simulation.Tests;

/// <summary>Reads and writes while nodes are down. A, B and C own the key; D and E do not.</summary>
public sealed class QuorumScenarios
{
    private readonly ScriptedCluster _cluster = new(nodes: 5);
    private readonly string _key;

    public QuorumScenarios() => _key = _cluster.KeyOf("A", "B", "C");

    [Fact]
    public void Delete_immediately_after_a_put_should_remove_the_value()
    {
        _cluster.Cut("A", "B");
        _cluster.Send<Written>("A", _cluster.Put(_key, "v1"));
        // B lacks v1, so it reads before it deletes.
        _cluster.Send<Deleted>("B", _cluster.Delete(_key));
        _cluster.Settle();
        _cluster.Heal();
        Assert.IsType<NotFound>(_cluster.Send("A", ScriptedCluster.Get(_key)));
        Assert.IsType<NotFound>(_cluster.Send("C", ScriptedCluster.Get(_key, r: 3)));
    }

    [Fact]
    public void Empty_fallback_should_not_count_toward_a_read_quorum_without_sloppy_reads()
    {
        DisableSloppyReads();
        _cluster.Network.Drops = (_, to, message) => to.Name == "C" && message is ReplicaStore;
        _cluster.Send<Written>("A", _cluster.Put(_key, "v1"));
        _cluster.Settle();
        _cluster.Heal();
        _cluster.CutOff("A", "B");
        Assert.IsType<NotEnoughReplicas>(_cluster.Send("C", ScriptedCluster.Get(_key)));
        Assert.IsType<NotEnoughReplicas>(_cluster.Send("D", ScriptedCluster.Get(_key)));
    }

    [Fact]
    public void Tombstone_at_a_fallback_should_neither_mean_not_found_nor_delay_the_read_without_sloppy_reads()
    {
        DisableSloppyReads();
        _cluster.Send<Written>("A", _cluster.Put(_key, "v1"));
        _cluster.Send<Deleted>("A", _cluster.Delete(_key));
        _cluster.Settle();
        Copy("A", "D");
        _cluster.CutOff("A", "B");
        var begun = _cluster.Simulation.Events.Now;
        Assert.IsType<NotEnoughReplicas>(_cluster.Send("C", ScriptedCluster.Get(_key)));
        Assert.True(_cluster.Simulation.Events.Now - begun < 100_000, "The read waited for nobody.");
    }

    [Fact]
    public void Copy_at_a_fallback_should_give_a_sloppy_response_unless_strict()
    {
        _cluster.Send<Written>("A", _cluster.Put(_key, "v1"));
        _cluster.Settle();
        Copy("A", "D");
        _cluster.CutOff("A", "B");
        Assert.True(_cluster.Send<Found>("C", ScriptedCluster.Get(_key)).IsSloppy);
        Assert.IsType<NotEnoughReplicas>(_cluster.Send("C", ScriptedCluster.Get(_key, isStrict: true)));
    }

    [Fact]
    public void Blind_put_after_a_restart_should_not_create_a_sibling()
    {
        _cluster.Send<Written>("A", _cluster.Put(_key, "v0"));
        _cluster.Settle();
        _cluster["A"].StopCleanly();
        foreach (var node in _cluster.Simulation.Nodes) node.Believe(_cluster["A"], isReachable: false);
        _cluster.Send<Written>("B", _cluster.Put(_key, "v1"));
        _cluster.Settle();

        _cluster["A"].Start();
        _cluster["A"].IsCatchingUp = true;
        _cluster.Heal();
        _cluster.Send<Written>("A", _cluster.Put(_key, "v2"));
        Assert.Equal(["v2"], _cluster.ReadAll("C", _key));
    }

    [Fact]
    public void Isolated_node_should_treat_its_peers_as_unreachable()
    {
        _cluster.CutOff("A");
        var begun = _cluster.Simulation.Events.Now;
        _cluster.Send<Written>("A", _cluster.Put(_key, "v1", w: 1));
        Assert.IsType<NotEnoughReplicas>(_cluster.Send("A", _cluster.Put(_key, "v2")));
        Assert.IsType<Found>(_cluster.Send("A", ScriptedCluster.Get(_key, r: 1)));
        Assert.IsType<NotEnoughReplicas>(_cluster.Send("A", ScriptedCluster.Get(_key)));
        Assert.True(_cluster.Simulation.Events.Now - begun < 50_000, "A request waited for its timeout.");
    }

    [Fact]
    public void Floor_should_be_reached_or_the_read_rejected()
    {
        _cluster.Cut("A", "B");
        var written = _cluster.Send<Written>("A", _cluster.Put(_key, "v1"));
        _cluster.Settle();
        // B lacks the write, so the read continues until it reaches C.
        Assert.Equal(["v1"], ScriptedCluster.ValuesOf(_cluster.Send<Found>("B", ScriptedCluster.Get(_key, written.Context, r: 1))));
        _cluster.Settle();

        var later = _cluster.Send<Written>("A", _cluster.Put(_key, "v2", written.Context));
        _cluster.CutOff("B");
        Assert.IsType<NotEnoughReplicas>(_cluster.Send("B", ScriptedCluster.Get(_key, later.Context, r: 1)));
        Assert.IsType<Found>(_cluster.Send("B", ScriptedCluster.Get(_key, written.Context, r: 1)));
    }

    [Fact]
    public void Write_should_not_be_acknowledged_before_w_disks_have_it()
    {
        foreach (var node in (string[])["A", "B", "D", "E"]) _cluster[node].Disk.IsStalled = true;
        Assert.IsType<RequestTimeout>(_cluster.Send("A", _cluster.Put(_key, "v1")));
        _cluster["A"].Disk.IsStalled = false;
        _cluster["A"].Replica.Engine.Sync();
        _cluster.Settle();
        Assert.Equal(["v1"], ScriptedCluster.ValuesOf(_cluster.Send<Found>("A", ScriptedCluster.Get(_key))));
    }

    private void DisableSloppyReads()
    {
        _cluster.Simulation.HasSloppyReads = false;
        foreach (var node in _cluster.Simulation.Nodes)
        {
            _cluster.TakeDown(node.Name);
            _cluster.BringBack(node.Name);
        }
    }

    /// <summary>Copies the record to a non-owner, as a hinted write would.</summary>
    private void Copy(string from, string to)
    {
        var row = _cluster[from].Disk.RowOf(_key)!;
        var store = new ReplicaStore(Encoding.UTF8.GetBytes(_key), row.Value);
        _cluster[to].Replica.Handle(store, null, row.Known, (_, _) => { });
        _cluster.Settle();
    }
}
