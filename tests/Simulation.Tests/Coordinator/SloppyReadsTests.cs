using AkkaKv.Protocol;

namespace AkkaKv.Simulation.Tests;

/// <summary>A default read with scripted responses from 12 nodes. A, B and C own the key, A coordinates, and B is down.</summary>
public sealed class SloppyReadsTests
{
    private static readonly ReplicaRecord Empty = new(0, ReadOnlyMemory<byte>.Empty);
    private static readonly ReplicaRefusal Unreachable = new(RefusalReason.Unreachable, "");

    private readonly ScriptedCluster _cluster = new(nodes: 12);
    private readonly ScriptedPort _port = new();
    private readonly Coordinator _coordinator;

    /// <summary>Null for a node that does not respond. Nodes without an entry have no record.</summary>
    private readonly Dictionary<string, ReplicaReply?> _responses = new() { ["B"] = Unreachable, ["C"] = Unreachable };
    private readonly ScriptedHost _host;

    public SloppyReadsTests()
    {
        _host = _port.Host(_cluster["A"].Id, _cluster.Simulation.Ring);
        _coordinator = _host.CreateCoordinator(_port);
        _coordinator.Start(1, new Get(_cluster.KeyOf("A", "B", "C")) { WantsReplicas = true }, deadline: 5_000);
    }

    [Fact]
    public void Read_should_stop_after_n_fallback_nodes() =>
        Assert.Equal("A D E F", string.Join(' ', Assert.IsType<NotFound>(Deliver()).Replicas));

    [Theory]
    [InlineData(RefusalReason.Rebuilding)]
    [InlineData(RefusalReason.Unconfirmed)]
    [InlineData(RefusalReason.Unreadable)]
    internal void Owner_without_its_data_should_be_no_evidence_of_absence(RefusalReason reason)
    {
        _responses["A"] = new ReplicaRefusal(reason, "");

        Assert.IsType<NotEnoughReplicas>(Deliver());
    }

    [Fact]
    public void One_copy_on_any_fallback_node_should_be_enough()
    {
        _responses["A"] = new ReplicaRefusal(RefusalReason.Rebuilding, "");
        _responses["L"] = RecordOf("L");

        Assert.True(Assert.IsType<Found>(Deliver()).IsSloppy);
    }

    [Theory]
    [InlineData(RefusalReason.Overloaded)]
    [InlineData(RefusalReason.Expired)]
    internal void Overloaded_owner_should_not_be_skipped(RefusalReason reason)
    {
        _responses["C"] = new ReplicaRefusal(reason, "");

        Assert.IsType<NotEnoughReplicas>(Deliver());
    }

    [Fact]
    public void Read_should_wait_for_a_slow_owner()
    {
        _responses["C"] = null;
        Assert.Null(DeliverFor(milliseconds: 2_000));

        _responses["C"] = RecordOf("C");

        Assert.False(Assert.IsType<Found>(Deliver()).IsSloppy);
    }

    [Fact]
    public void Read_with_enough_copies_should_wait_only_briefly_for_a_slow_owner()
    {
        _responses["C"] = null;
        _responses["D"] = RecordOf("D");

        Assert.Null(DeliverFor(milliseconds: 400));
        Assert.True(Assert.IsType<Found>(DeliverFor(milliseconds: 100)).IsSloppy);
    }

    [Fact]
    public void Read_should_wait_only_briefly_for_a_slow_fallback_node()
    {
        _responses["D"] = null;

        Assert.Null(DeliverFor(milliseconds: 400));
        Assert.True(Assert.IsType<NotFound>(DeliverFor(milliseconds: 100)).IsSloppy);
    }

    [Fact]
    public void Internal_keys_and_keys_that_are_becoming_strong_should_not_be_degraded()
    {
        var rule = new ConflictRule([.. "seat"u8], ConflictPolicy.BecomingStrong);
        var ring = new Ring(_cluster.Simulation.Ring.Document with { ConflictRules = [rule] });

        Assert.True(SloppyReads.MayDegrade(new Get("cart"), ring));
        Assert.False(SloppyReads.MayDegrade(new Get("seat"), ring));
        Assert.False(SloppyReads.MayDegrade(new Get(LastBackup.Key), ring));
    }

    private ReplicaRecord RecordOf(string writer)
    {
        var version = new Sibling
        {
            Dot = new Dot(new VersionActor(_cluster[writer].Id, 1), 1),
            WriteId = new WriteId(Guid.Empty, 1),
            Timestamp = HybridTimestamp.Of(1),
        };
        return new ReplicaRecord(1, RecordCodec.Encode(Record.Write(null, VersionVector.Empty, version)));
    }

    private ClientReply? DeliverFor(int milliseconds)
    {
        for (var elapsed = 0; elapsed < milliseconds; elapsed += 50)
        {
            Deliver();
            _port.Wait(50);
            _coordinator.Sweep();
        }

        return Deliver();
    }

    /// <summary>Delivers all scripted responses, and returns the client's response, if there is one.</summary>
    private ClientReply? Deliver()
    {
        while (_port.Asks.FindIndex(ask => ResponseOf(ask.Replica) is not null) is var index and >= 0)
        {
            var (replica, number, _) = _port.Asks[index];
            _port.Asks.RemoveAt(index);
            _coordinator.OnResponse(number, ResponseOf(replica)!);
        }

        return _port.ReplyTo(1);
    }

    private ReplicaReply? ResponseOf(ReplicaId replica) => _responses.GetValueOrDefault(_cluster.Simulation.NodeOf(replica).Name, Empty);
}
