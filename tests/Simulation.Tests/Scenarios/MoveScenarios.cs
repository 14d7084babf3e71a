using System.Text;
using AkkaKv.Protocol;
using Xunit.Sdk;

namespace AkkaKv.Simulation.Tests;

/// <summary>
/// A partition owned by A, B and C moves from C to D, while nodes learn of the move early, late or never. E is not an owner.
/// </summary>
public sealed class MoveScenarios
{
    private readonly ScriptedCluster _cluster;
    private readonly string _key;

    public MoveScenarios()
        : this(PlantedBug.None)
    {
    }

    private MoveScenarios(PlantedBug bug)
    {
        _cluster = new ScriptedCluster(nodes: 5, bug: bug);
        _key = _cluster.KeyOf("A", "B", "C");
    }

    private Simulation Simulation => _cluster.Simulation;

    private int Partition => Simulation.Ring.PartitionOf(Simulation.TokenOf(_key));

    [Fact]
    public void Pending_owner_should_not_count_toward_the_old_quorum()
    {
        var context = PutAndRead("v0");
        Take(Next(MovePhase.Pending), "A", "B", "C", "D", "E");
        _cluster.Settle();
        _cluster.Network.Drops = (_, to, message) => to.Name is "A" or "B" && message is ReplicaStore;
        Assert.IsType<RequestTimeout>(_cluster.Send("C", ScriptedCluster.Strict(_cluster.Put(_key, "v1", context))));
        _cluster.Network.Drops = (_, to, message) => to.Name is "A" && message is ReplicaStore;
        _cluster.Send<Written>("C", ScriptedCluster.Strict(_cluster.Put(_key, "v2", context)));
        _cluster.Heal();
        _cluster.Cut("C", "A");
        _cluster.Cut("C", "B");
        Assert.Contains("v2", Values("A"));
    }

    [Fact]
    public void Write_should_need_a_quorum_of_the_new_owners_too()
    {
        var context = PutAndRead("v0");
        Take(Next(MovePhase.Pending), "A", "B", "C", "D", "E");
        _cluster.Settle();
        Assert.True(_cluster["D"].Mover.HasPulled(Partition, 2));

        // D misses a write behind the stream's cursor. The write is acknowledged only if enough of the other new owners have it.
        _cluster.Network.Drops = (_, to, message) => to.Name is "B" or "D" && message is ReplicaStore;
        Assert.IsType<RequestTimeout>(_cluster.Send("A", ScriptedCluster.Strict(_cluster.Put(_key, "v1", context))));
        _cluster.Network.Drops = (_, to, message) => to.Name is "D" && message is ReplicaStore;
        _cluster.Send<Written>("A", ScriptedCluster.Strict(_cluster.Put(_key, "v2", context)));
        _cluster.Heal();
        Take(Next(MovePhase.Moved), "A", "B", "C", "D", "E");
        _cluster.Cut("A", "D");
        _cluster.Cut("A", "B");
        Assert.Contains("v2", Values("D"));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void New_owner_should_pull_from_the_replaced_owner_unless_it_is_lost(bool isLost)
    {
        var context = PutAndRead("v0");
        _cluster.Network.Drops = (_, to, message) => to.Name == "A" && message is ReplicaStore;
        _cluster.Send<Written>("B", _cluster.Put(_key, "v1", context));
        _cluster.Heal();
        if (isLost)
        {
            _cluster["C"].Crash();
            foreach (var node in Simulation.Nodes) node.Believe(_cluster["C"], isReachable: false);
        }

        var pending = Next(MovePhase.Pending, document => isLost
            ? document with { Members = document.Members.SetItem(2, document.Members[2] with { State = RingMemberState.Lost }) }
            : document);
        Assert.Equal(isLost ? "A B" : "C", string.Join(' ', RingMoves.SourcesOf(pending.Document, pending.PartitionAt(Partition), 3).Select(place => pending.Document.Members[place].Name)));
        Take(pending, "A", "B", "C", "D", "E");
        _cluster.Settle();
        Take(Next(MovePhase.Moved), "A", "B", "C", "D", "E");
        _cluster.Cut("B", "A");
        _cluster.Cut("B", "D");
        Assert.Contains("v1", Values("D"));
    }

    [Fact]
    public void Pull_should_wait_until_the_source_knows_of_the_move()
    {
        var context = PutAndRead("v0");
        var pending = Next(MovePhase.Pending);
        Take(pending, "D");

        // C has not adopted the ring with the move, so it accepts a write that bypasses D and does not allow streaming yet.
        _cluster.Network.Drops = (_, to, message) => to.Name == "A" && message is ReplicaStore;
        var isLater = false;
        Simulation.Events.After(200_000, () => isLater = true);
        Simulation.RunUntil(() => isLater, "time passed");
        Assert.False(_cluster["D"].Mover.HasPulled(Partition, 2));
        _cluster.Send<Written>("B", _cluster.Put(_key, "v1", context));

        Take(pending, "C");
        _cluster.Network.Drops = (_, _, _) => false;
        _cluster.Settle();
        Assert.Contains("v1", TextsOf(_cluster["D"].Disk.RowOf(_key)!));

        // C now rejects a write that bypasses D, and the write continues under the new ring.
        _cluster.Network.Drops = (_, to, message) => to.Name == "A" && message is ReplicaStore;
        _cluster.Send<Written>("B", _cluster.Put(_key, "v2", context));
        _cluster.Settle();
        Assert.Equal(pending.Epoch, _cluster["B"].Ring.Epoch);
        Assert.Contains("v2", TextsOf(_cluster["D"].Disk.RowOf(_key)!));
    }

    [Fact]
    public void Late_write_under_the_old_ring_should_not_land_behind_the_stream() => Assert.Equal(["v0"], LateWriteAtSource());

    [Fact]
    public void Ignored_fence_should_leave_a_write_behind_the_stream() =>
        Assert.Equal(["v1"], new MoveScenarios(PlantedBug.MoveFenceIgnored).LateWriteAtSource());

    [Fact]
    public void Streaming_before_the_fence_should_be_detected() =>
        Assert.ThrowsAny<XunitException>(
            new MoveScenarios(PlantedBug.MovePulledBeforeFence).Pull_should_wait_until_the_source_knows_of_the_move);

    [Fact]
    [Trait("Category", "Slow")]
    public void Reads_should_see_writes_while_nodes_disagree_on_the_owners()
    {
        // Try every combination of nodes in the pending or moved phase, with every writer and reader.
        var acknowledged = 0;
        for (var versions = 0; versions < 32; versions++)
        {
            foreach (var writer in (string[])["A", "B", "C", "D", "E"])
            {
                foreach (var reader in (string[])["A", "B", "C", "D", "E"])
                {
                    var scenario = new MoveScenarios();
                    if (scenario.IsSeen(versions, writer, reader)) acknowledged++;
                }
            }
        }

        Assert.True(acknowledged > 700, $"Only {acknowledged} of 800 writes were acknowledged.");
    }

    [Fact]
    public void Move_should_not_complete_while_a_quorum_has_the_old_ring()
    {
        var context = PutAndRead("v0");
        var pending = Next(MovePhase.Pending);
        Take(pending, "A", "B", "C", "D", "E");
        _cluster.Settle();
        var moved = Next(MovePhase.Moved);
        Take(moved, "A", "D");
        _cluster.Settle();
        foreach (var left in (string[])["A", "D"])
        {
            foreach (var right in (string[])["B", "C", "E"]) _cluster.Cut(left, right);
        }

        // B and C are still in the pending phase and form a read quorum. So the move is not done, and a write on the left side needs one of
        // them.
        Assert.Null(RingMoves.Next(moved.Document, new Persisted(Simulation)));
        Assert.IsNotType<Written>(_cluster.Send("A", _cluster.Put(_key, "v1", context)));
        Assert.Equal(["v0"], ScriptedCluster.ValuesOf(_cluster.Send<Found>("B", ScriptedCluster.Get(_key, isStrict: true))));

        // Once one of them has persisted the moved phase, no two nodes can respond under the older ring.
        _cluster["B"].TakeRing(moved);
        _cluster.Settle();
        Assert.Equal([0, 1, 3], RingMoves.Next(moved.Document, new Persisted(Simulation))!.Partitions[Partition].Owners.AsEnumerable());
    }

    [Fact]
    public void Move_that_completes_too_early_should_be_detected()
    {
        var context = PutAndRead("v0");
        Take(Next(MovePhase.Pending), "A", "B", "C", "D", "E");
        _cluster.Settle();
        var moved = Next(MovePhase.Moved);
        Take(moved, "A", "D");
        _cluster.Settle();
        foreach (var left in (string[])["A", "D"])
        {
            foreach (var right in (string[])["B", "C", "E"]) _cluster.Cut(left, right);
        }

        Simulation.Ring = new Ring(RingMoves.Next(moved.Document, new Persisted(Simulation) { IsHasty = true })!);
        Take(Simulation.Ring, "A", "D");
        _cluster.Send<Written>("A", ScriptedCluster.Strict(_cluster.Put(_key, "v1", context)));
        Assert.Throws<SimulationFault>(() => _cluster.Send("B", ScriptedCluster.Get(_key, isStrict: true)));
    }

    [Fact]
    public void Write_after_a_move_should_supersede_what_was_acknowledged_before_it()
    {
        PutAndRead("v0");
        Take(Next(MovePhase.Pending, to: [3, 0, 1]), "A", "B", "C", "D", "E");
        _cluster.Settle();
        _cluster.Network.Drops = (_, to, message) => to.Name == "D" && message is ReplicaStore;
        _cluster.Send<Written>("A", _cluster.Put(_key, "v1"));
        _cluster.Heal();

        // D now orders the key's writes, but lacks the latest one.
        Take(Next(MovePhase.Moved), "A", "B", "C", "D", "E");
        _cluster.Send<Written>("E", _cluster.Put(_key, "v2"));
        Assert.Equal(["v2"], _cluster.ReadAll("B", _key));
    }

    /// <summary>E holds a hint for C, which is leaving, and D has streamed C's rows without that write.</summary>
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Hint_for_a_leaving_owner_should_reach_its_successor(bool knowsHolderOfTheMove)
    {
        var context = PutAndRead("v0");
        _cluster.CutOff("C");
        _cluster.Cut("A", "D");
        _cluster.Send<Written>("A", _cluster.Put(_key, "v1", context));
        _cluster.Settle();
        Assert.Equal(["E for C"], _cluster.HintsFor(_key));
        _cluster.Heal();
        var pending = Next(MovePhase.Pending);
        Take(pending, "A", "B", "C", "D");
        if (knowsHolderOfTheMove) Take(pending, "E");
        _cluster.Settle();
        Assert.Equal(["v0"], TextsOf(_cluster["D"].Disk.RowOf(_key)!));

        // C rejects a replay sent under the older ring, which is how E learns of the move.
        _cluster.HandOver();
        Assert.Empty(_cluster.HintsFor(_key));
        Assert.Equal(["v1"], TextsOf(_cluster["D"].Disk.RowOf(_key)!));
    }

    /// <summary>One interleaving of <see cref="Reads_should_see_writes_while_nodes_disagree_on_the_owners"/>. True if the write was acknowledged; then it must be seen.</summary>
    private bool IsSeen(int versions, string writer, string reader)
    {
        var context = PutAndRead("v0");
        Take(Next(MovePhase.Pending), "A", "B", "C", "D", "E");
        _cluster.Settle();
        var moved = Next(MovePhase.Moved);
        for (var place = 0; place < 5; place++)
        {
            if ((versions & 1 << place) != 0) Simulation.Nodes[place].TakeRing(moved);
        }

        var isWritten = _cluster.Send(writer, _cluster.Put(_key, "v1", context)) is Written;
        var seen = _cluster.Send(reader, ScriptedCluster.Get(_key));
        if (isWritten) Assert.Contains("v1", ScriptedCluster.ValuesOf(Assert.IsType<Found>(seen)));
        return isWritten;
    }

    /// <summary>The next ring, in which the partition has advanced one phase. No node has adopted it yet.</summary>
    private Ring Next(MovePhase phase, Func<RingDocument, RingDocument>? change = null, int[]? to = null)
    {
        var document = change?.Invoke(Simulation.Ring.Document) ?? Simulation.Ring.Document;
        var before = document.Partitions[Partition];
        var partition = before with { ChangedInEpoch = document.Epoch + 1, Phase = phase, Next = phase == MovePhase.Pending ? [.. to ?? [0, 1, 3]] : before.Next };
        Simulation.Ring = new Ring(document with { Epoch = document.Epoch + 1, Partitions = document.Partitions.SetItem(Partition, partition) });
        return Simulation.Ring;
    }

    /// <summary>B does not know of the move, and its write reaches C after D has streamed C's rows. Returns what C then holds.</summary>
    private IEnumerable<string> LateWriteAtSource()
    {
        var context = PutAndRead("v0");
        Take(Next(MovePhase.Pending), "C", "D");
        _cluster.Settle();
        foreach (var uninformed in (string[])["A", "B", "E"])
        {
            foreach (var informed in (string[])["C", "D"]) _cluster.Network.Cut(_cluster[informed], _cluster[uninformed]);
        }

        _cluster.Send<Written>("B", ScriptedCluster.Strict(_cluster.Put(_key, "v1", context)));
        Simulation.Wait(20);
        Assert.Equal(["v0"], TextsOf(_cluster["D"].Disk.RowOf(_key)!));
        return TextsOf(_cluster["C"].Disk.RowOf(_key)!);
    }

    private void Take(Ring ring, params string[] nodes)
    {
        foreach (var node in nodes) _cluster[node].TakeRing(ring);
    }

    private ReadOnlyMemory<byte> PutAndRead(string value)
    {
        _cluster.Send<Written>("A", _cluster.Put(_key, value));
        _cluster.Settle();
        return _cluster.Send<Found>("A", ScriptedCluster.Get(_key)).Context;
    }

    private IEnumerable<string> Values(string node) => ScriptedCluster.ValuesOf(_cluster.Send<Found>(node, ScriptedCluster.Get(_key)));

    private static IEnumerable<string> TextsOf(Row row) => row.Record.Versions.Select(version => Encoding.UTF8.GetString(version.Value.Span));

    /// <summary>Reports the ring epochs that the nodes have persisted.</summary>
    private sealed class Persisted(Simulation simulation) : IMoveProgress
    {
        /// <summary>Reports every ring as persisted.</summary>
        public bool IsHasty { get; init; }

        public long PersistedBy(ReplicaId member) => IsHasty ? long.MaxValue : simulation.NodeOf(member).Replica.TakenEpoch;

        public bool HasPulled(ReplicaId member, int partition, long epoch) => simulation.NodeOf(member).Mover.HasPulled(partition, epoch);

        public bool HoldsOnlyItsOwn(ReplicaId member, long epoch) => true;
    }
}
