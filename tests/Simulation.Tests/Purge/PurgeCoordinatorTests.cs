using System.Text;
using AkkaKv.Protocol;

namespace AkkaKv.Simulation.Tests;

/// <summary>
/// How a coordinator handles purges, with scripted replica responses. A, B and C are the key's replicas, and A coordinates.
/// </summary>
public sealed class PurgeCoordinatorTests
{
    private static readonly ReplicaId A = new(1);
    private static readonly ReplicaId B = new(2);
    private static readonly ReplicaId C = new(3);

    private readonly ScriptedPort _port = new();
    private readonly Ring _ring;
    private readonly Coordinator _coordinator;
    private readonly string _key;
    private readonly ScriptedHost _host;

    public PurgeCoordinatorTests()
    {
        var cluster = new ScriptedCluster();
        _key = cluster.KeyOf("A", "B", "C");
        _ring = cluster.Simulation.Ring;
        _host = _port.Host(A, _ring);
        _coordinator = _host.CreateCoordinator(_port);
    }

    private ReadOnlyMemory<byte> KeyBytes => Encoding.UTF8.GetBytes(_key);

    [Fact]
    public void Write_that_a_purge_overtook_should_be_read_and_sent_again()
    {
        _coordinator.Start(1, new Put(_key, "v1") { WriteId = new WriteId(Guid.Empty, 1) }, deadline: 1000);
        var dotRequest = _port.Take<AssignDotRequest>(A).Number;
        var made = Record("v1", A, isTombstone: false);
        _coordinator.OnResponse(dotRequest, new DotAssigned(made, RecordCodec.Encode(made)) { PurgeNumber = 1 });
        var (first, store) = _port.Take<ReplicaStore>(B);
        Assert.Equal(1UL, store.PurgeNumber);
        _port.Take<ReplicaStore>(C);

        // B has a higher purge number. There is nothing to reread until the write is durable locally.
        _coordinator.OnResponse(first, new ReplicaRefusal(RefusalReason.StalePurge, "") { PurgeNumber = 2 });
        Assert.Equal([2UL], _host.AdoptedPurges);
        Assert.Empty(_port.Asks);
        _coordinator.OnResponse(dotRequest, new ReplicaStored());
        var (reread, read) = _port.Take<ReplicaRead>(A);
        Assert.Equal(2UL, read.PurgeNumber);
        _coordinator.OnResponse(reread, Answer(made, purgeNumber: 2));
        var (second, again) = _port.Take<ReplicaStore>(B);
        Assert.Equal((2UL, made), (again.PurgeNumber, RecordCodec.Decode(again.Record)));
        Assert.Null(_port.ReplyTo(1));
        _coordinator.OnResponse(second, new ReplicaStored());
        var written = Assert.IsType<Written>(_port.ReplyTo(1));
        Assert.Equal(ContextVerdict.Genuine, _ring.ContextCodec.Open(written.Context, Token.Of(KeyBytes.Span), out var context));
        Assert.Equal(1UL, context.PurgeNumber);
    }

    [Fact]
    public void Delete_whose_read_was_before_a_purge_should_read_again()
    {
        _host.Purge = new PurgeState(3, 1, IsOpen: true);
        _coordinator.Start(1, new Delete(_key) { WriteId = new WriteId(Guid.Empty, 1) }, deadline: 1000);
        var (number, read) = _port.Take<ReplicaRead>(A);
        Assert.Equal(3UL, read.PurgeNumber);
        _coordinator.OnResponse(number, Answer(Record("v1", B, isTombstone: false), purgeNumber: 3));
        _coordinator.OnResponse(_port.Take<ReplicaRead>(B).Number, Answer(Record("v1", B, isTombstone: false), purgeNumber: 2));
        var (dotRequest, request) = _port.Take<AssignDotRequest>(A);
        Assert.Equal(2UL, request.Observed.PurgeNumber);

        _coordinator.OnResponse(dotRequest, new ReplicaRefusal(RefusalReason.StalePurge, "") { PurgeNumber = 3 });
        _coordinator.OnResponse(_port.Take<ReplicaRead>(A).Number, Answer(null, purgeNumber: 3));
        _coordinator.OnResponse(_port.Take<ReplicaRead>(B).Number, Answer(null, purgeNumber: 3));
        Assert.IsType<Deleted>(_port.ReplyTo(1));
        Assert.Empty(_port.Asks);
    }

    [Fact]
    public void Session_read_should_accept_a_missing_key_only_after_a_purge()
    {
        var seen = Record("v1", A, isTombstone: false);
        var floor = Presenter.ContextOf(_ring, Token.Of(KeyBytes.Span), seen, purgeNumber: 4);

        // All replicas respond under a higher purge number, so a record that they lack was purged.
        _coordinator.Start(1, new Get(_key) { Context = floor }, deadline: 1000);
        AnswerAll(purgeNumber: 5);
        Assert.IsType<NotFound>(_port.ReplyTo(1));

        // Under the same purge number, another node must still have it.
        _coordinator.Start(2, new Get(_key) { Context = floor }, deadline: 1000);
        AnswerAll(purgeNumber: 4);
        Assert.IsType<NotEnoughReplicas>(_port.ReplyTo(2));
    }

    [Fact]
    public void Read_repair_should_not_restore_a_tombstone_that_is_being_purged()
    {
        var tombstone = Record("", B, isTombstone: true);
        foreach (var isOpen in new[] { true, false })
        {
            _host.Purge = new PurgeState(3, 1, isOpen);
            var ticket = isOpen ? 1UL : 2UL;
            _coordinator.Start(ticket, new Get(_key), deadline: 1000);
            _coordinator.OnResponse(_port.Take<ReplicaRead>(A).Number, Answer(null, purgeNumber: 3));
            _coordinator.OnResponse(_port.Take<ReplicaRead>(B).Number, Answer(tombstone, purgeNumber: 3));
            Assert.IsType<NotFound>(_port.ReplyTo(ticket));
            if (isOpen) Assert.Empty(_port.Asks);
            else Assert.Equal(3UL, _port.Take<ReplicaStore>(A).Request.PurgeNumber);
        }
    }

    [Fact]
    public void Rejected_read_repair_should_update_the_coordinators_purge_number()
    {
        _coordinator.Start(1, new Get(_key), deadline: 1000);
        _coordinator.OnResponse(_port.Take<ReplicaRead>(A).Number, Answer(Record("v1", B, isTombstone: false), purgeNumber: 1));
        _coordinator.OnResponse(_port.Take<ReplicaRead>(B).Number, Answer(null, purgeNumber: 1));
        Assert.IsType<Found>(_port.ReplyTo(1));
        var (repair, store) = _port.Take<ReplicaStore>(B);
        Assert.Equal(1UL, store.PurgeNumber);
        _coordinator.OnResponse(repair, new ReplicaRefusal(RefusalReason.StalePurge, "") { PurgeNumber = 2 });
        Assert.Equal([2UL], _host.AdoptedPurges);
        _coordinator.OnResponse(repair, new ReplicaRefusal(RefusalReason.StalePurge, "") { PurgeNumber = 3 });
        Assert.Equal([2UL], _host.AdoptedPurges);
    }

    [Fact]
    public void Record_from_before_a_purge_should_not_leave_a_node_that_knows_of_the_purge()
    {
        _coordinator.Start(1, new Put(_key, "v1") { WriteId = new WriteId(Guid.Empty, 1) }, deadline: 1000);
        var dotRequest = _port.Take<AssignDotRequest>(A).Number;
        var made = Record("v1", A, isTombstone: false);
        _host.Purge = new PurgeState(2, 1, IsOpen: false);
        _coordinator.OnResponse(dotRequest, new DotAssigned(made, RecordCodec.Encode(made)) { PurgeNumber = 1 });
        _coordinator.OnResponse(dotRequest, new ReplicaStored());

        Assert.All(_port.Asks, ask => Assert.Equal(A, ask.Replica));
        var (check, _) = _port.Take<MarkHolderRequest>(A);
        _coordinator.OnResponse(check, new ReplicaRefusal(RefusalReason.StalePurge, "") { PurgeNumber = 2 });
        _coordinator.OnResponse(_port.Take<ReplicaRead>(A).Number, Answer(made, purgeNumber: 2));
        Assert.Equal(2UL, _port.Take<ReplicaStore>(B).Request.PurgeNumber);
    }

    private void AnswerAll(ulong purgeNumber)
    {
        while (_port.Asks.Count > 0) _coordinator.OnResponse(_port.Take<ReplicaRead>(_port.Asks[0].Replica).Number, Answer(null, purgeNumber));
    }

    private static Record Record(string value, ReplicaId writer, bool isTombstone) => AkkaKv.Protocol.Record.Write(null, VersionVector.Empty, new Sibling
    {
        Dot = new Dot(new VersionActor(writer, 1), 1),
        WriteId = new WriteId(Guid.Empty, writer.Value),
        Timestamp = HybridTimestamp.Of(1),
        IsTombstone = isTombstone,
        Value = Encoding.UTF8.GetBytes(value),
    });

    private ReplicaRecord Answer(Record? record, ulong purgeNumber) => record is null
        ? new ReplicaRecord(0, ReadOnlyMemory<byte>.Empty) { PurgeNumber = purgeNumber }
        : new ReplicaRecord(record.Hash(KeyBytes.Span), RecordCodec.Encode(record)) { PurgeNumber = purgeNumber };
}
