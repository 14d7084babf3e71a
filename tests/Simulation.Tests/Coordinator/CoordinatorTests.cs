using System.Text;
using AkkaKv.Protocol;

namespace AkkaKv.Simulation.Tests;

/// <summary>
/// Drives a coordinator with scripted replica responses, to cover interleavings that are rare in the simulation. A, B and C own the key; A
/// coordinates.
/// </summary>
public sealed class CoordinatorTests
{
    /// <summary>Lets a put time out while its replica is assigning the dot.</summary>
    private ulong ExpiredDotRequest()
    {
        _coordinator.Start(1, new Put(_key, "v1") { WriteId = new WriteId(Guid.Empty, 1) }, deadline: 20);
        var dotRequest = _port.Take<AssignDotRequest>(A).Number;
        _port.Wait(20);
        _coordinator.Sweep();
        Assert.IsType<RequestTimeout>(_port.ReplyTo(1));
        return dotRequest;
    }

    private static readonly ReplicaId A = new(1);
    private static readonly ReplicaId B = new(2);
    private static readonly ReplicaId C = new(3);
    private static readonly ReplicaRefusal Stale = new(RefusalReason.StaleRing, "the partition's owners have changed");

    private readonly ScriptedPort _port = new();
    private readonly ScriptedHost _host;
    private readonly Coordinator _coordinator;
    private readonly RingDocument _ring;
    private readonly string _key;

    public CoordinatorTests()
    {
        var cluster = new ScriptedCluster();
        _key = cluster.KeyOf("A", "B", "C");
        _ring = cluster.Simulation.Ring.Document;
        _host = _port.Host(A, cluster.Simulation.Ring);
        _coordinator = _host.CreateCoordinator(_port);
    }

    private ReadOnlyMemory<byte> KeyBytes => Encoding.UTF8.GetBytes(_key);

    [Fact]
    public void Records_with_equal_vectors_and_different_siblings_should_be_reconciled()
    {
        var vector = VersionVector.Of(new VectorEntry(new VersionActor(A, 1), 1), new VectorEntry(new VersionActor(B, 1), 1));
        var one = new Record(vector, [Version("v1", A)]);
        var other = new Record(vector, [Version("v2", B)]);
        Assert.Equal(one.Vector, other.Vector);
        Assert.NotEqual(one.Hash(KeyBytes.Span), other.Hash(KeyBytes.Span));

        // The digest read compares hashes, not vectors, so B sends its record. Both siblings are returned and repaired on both replicas.
        _coordinator.Start(1, new Get(_key), deadline: 1000);
        _coordinator.OnResponse(_port.Take<ReplicaRead>(A).Number, Answer(one));
        var (number, asked) = _port.Take<ReplicaRead>(B);
        Assert.Equal(one.Hash(KeyBytes.Span), asked.KnownHash);
        _coordinator.OnResponse(number, Answer(other));
        Assert.Equal(["v1", "v2"], ScriptedCluster.ValuesOf(Assert.IsType<Found>(_port.ReplyTo(1))));
        Assert.Equal(
            RecordCodec.Decode(_port.Take<ReplicaStore>(A).Request.Record),
            RecordCodec.Decode(_port.Take<ReplicaStore>(B).Request.Record));
    }

    [Fact]
    public void Write_should_not_fail_on_a_late_rejection_of_its_read()
    {
        _coordinator.Start(1, new Delete(_key) { WriteId = new WriteId(Guid.Empty, 1) }, deadline: 1000);
        var own = _port.Take<ReplicaRead>(A).Number;
        _port.Wait(30);
        _coordinator.Sweep();
        _coordinator.OnResponse(_port.Take<ReplicaRead>(B).Number, Answer(Record("v1", B)));
        _coordinator.OnResponse(_port.Take<ReplicaRead>(C).Number, Answer(Record("v1", B)));
        var dotRequest = _port.Take<AssignDotRequest>(A).Number;

        _coordinator.OnResponse(own, new ReplicaRefusal(RefusalReason.Unreadable, "a bad block"));
        Assert.Null(_port.ReplyTo(1));
        var assigned = Record("v2", A);
        _coordinator.OnResponse(dotRequest, new DotAssigned(assigned, RecordCodec.Encode(assigned)));
        _coordinator.OnResponse(dotRequest, new ReplicaStored());
        _coordinator.OnResponse(_port.Take<ReplicaStore>(B).Number, new ReplicaStored());
        Assert.IsType<Deleted>(_port.ReplyTo(1));
    }

    [Fact]
    public void Write_that_times_out_during_dot_assignment_should_reach_all_owners()
    {
        var dotRequest = ExpiredDotRequest();
        var assigned = Record("v1", A);
        _coordinator.OnResponse(dotRequest, new DotAssigned(assigned, RecordCodec.Encode(assigned)));
        _coordinator.OnResponse(dotRequest, new ReplicaStored());
        foreach (var owner in (ReplicaId[])[B, C]) _coordinator.OnResponse(_port.Take<ReplicaStore>(owner).Number, new ReplicaStored());
        Assert.Equal(0, _coordinator.BackgroundCount);
    }

    [Fact]
    public void Write_that_times_out_without_a_dot_should_end()
    {
        _coordinator.OnResponse(ExpiredDotRequest(), new ReplicaRefusal(RefusalReason.Expired, "nobody waits for it any more"));
        Assert.Equal((0, 0), (_coordinator.Count, _coordinator.BackgroundCount));
        Assert.Empty(_port.Asks);
    }

    /// <summary>D and E are cut off from the owners, but D has not noticed yet when it sends the write.</summary>
    [Fact]
    public void Write_at_a_non_owner_should_succeed_when_every_owner_is_lost_in_flight()
    {
        var cluster = new ScriptedCluster(nodes: 5);
        var key = cluster.KeyOf("A", "B", "C");
        var (d, e) = (cluster["D"].Id, cluster["E"].Id);
        var coordinator = _port.Coordinator(d, cluster.Simulation.Ring);
        coordinator.Start(1, new Put(key, "v1") { WriteId = new WriteId(Guid.Empty, 1), WantsReplicas = true }, deadline: 1000);
        foreach (var owner in (ReplicaId[])[A, B]) coordinator.OnResponse(_port.Take<ReplicaRead>(owner).Number, Answer(null));
        var dotRequest = _port.Take<AssignDotRequest>(d).Number;
        var assigned = Record("v1", d);
        coordinator.OnResponse(dotRequest, new DotAssigned(assigned, RecordCodec.Encode(assigned)));
        coordinator.OnResponse(dotRequest, new ReplicaStored());

        foreach (var owner in (ReplicaId[])[A, B, C]) coordinator.OnPeerLost(owner);
        // The coordinator marks each fallback node on its own disk before it sends the record there.
        while (_port.Asks.Any(ask => ask.Request is MarkHolderRequest))
            coordinator.OnResponse(_port.Take<MarkHolderRequest>(d).Number, new ReplicaStored());
        coordinator.OnResponse(_port.Take<ReplicaStore>(e).Number, new ReplicaStored());
        Assert.Equal(["D", "E"], Assert.IsType<Written>(_port.ReplyTo(1)).Replicas.Order());
    }

    [Fact]
    public void Slow_local_replica_should_not_block_requests_to_the_others()
    {
        _coordinator.Start(1, new Get(_key), deadline: 1000);
        Assert.Equal([A], _port.Asks.Select(ask => ask.Replica));
        _port.Wait(30);
        _coordinator.Sweep();
        Assert.Equal([A, B, C], _port.Asks.Select(ask => ask.Replica));
        _coordinator.OnResponse(_port.Take<ReplicaRead>(B).Number, Answer(Record("v1", B)));
        _coordinator.OnResponse(_port.Take<ReplicaRead>(C).Number, Answer(null));
        Assert.IsType<Found>(_port.ReplyTo(1));
    }

    [Fact]
    public void Read_should_hedge_only_when_slower_than_recent_reads()
    {
        for (var ticket = 1UL; ticket <= 64; ticket++)
        {
            _coordinator.Start(ticket, new Get(_key) { R = Consistency.One }, deadline: long.MaxValue);
            var number = _port.Take<ReplicaRead>(A).Number;
            _port.Wait(15);
            _coordinator.OnResponse(number, Answer(Record("v1", A)));
            Assert.IsType<Found>(_port.ReplyTo(ticket));
        }

        Assert.Equal(20, _coordinator.HedgeAfterMilliseconds);
        for (var ticket = 65UL; ticket <= 128; ticket++)
        {
            _coordinator.Start(ticket, new Get(_key) { R = Consistency.One }, deadline: long.MaxValue);
            var number = _port.Take<ReplicaRead>(A).Number;
            _port.Wait(300);
            _coordinator.OnResponse(number, Answer(Record("v1", A)));
        }

        _coordinator.Start(200, new Get(_key) { R = Consistency.One }, deadline: long.MaxValue);
        _port.Wait(299);
        _coordinator.Sweep();
        Assert.Equal([A], _port.Asks.Select(ask => ask.Replica));
        _port.Wait(10);
        _coordinator.Sweep();
        Assert.Equal([A, B], _port.Asks.Select(ask => ask.Replica));
    }

    [Fact]
    public void Read_should_not_hedge_while_load_slows_every_request()
    {
        for (var ticket = 1UL; ticket <= 6; ticket++)
            _coordinator.Start(ticket, new Get(_key) { R = Consistency.One }, deadline: long.MaxValue);
        _port.Wait(100);
        _coordinator.Sweep();
        Assert.Equal([A, A, A, A, A, A], _port.Asks.Select(ask => ask.Replica));

        _coordinator.OnResponse(_port.Take<ReplicaRead>(A).Number, Answer(Record("v1", A)));
        _port.Wait(10);
        _coordinator.Sweep();
        Assert.Equal(5, _port.Asks.Count(ask => ask.Replica == B));
    }

    [Fact]
    public void Duplicate_response_should_count_once()
    {
        _coordinator.Start(1, new Put(_key, "v1") { WriteId = new WriteId(Guid.Empty, 1), W = Consistency.All }, deadline: 1000);
        var dotRequest = _port.Take<AssignDotRequest>(A).Number;
        var assigned = Record("v1", A);
        _coordinator.OnResponse(dotRequest, new DotAssigned(assigned, RecordCodec.Encode(assigned)));
        _coordinator.OnResponse(dotRequest, new ReplicaStored());
        var store = _port.Take<ReplicaStore>(B).Number;
        _coordinator.OnResponse(store, new ReplicaStored());
        _coordinator.OnResponse(store, new ReplicaStored());
        Assert.Null(_port.ReplyTo(1));
        _coordinator.OnPeerLost(C);
        Assert.IsType<RequestTimeout>(_port.ReplyTo(1));
        Assert.Equal(0, _coordinator.Count);
    }

    [Fact]
    public void Deadline_should_end_a_request()
    {
        _coordinator.Start(1, new Get(_key), deadline: 100);
        _port.Wait(99);
        _coordinator.Sweep();
        Assert.Null(_port.ReplyTo(1));
        _port.Wait(1);
        _coordinator.Sweep();
        Assert.Equal(new RequestTimeout(0, 2), _port.ReplyTo(1));
        Assert.Equal(0, _coordinator.Count);
    }

    [Fact]
    public void Request_over_the_limit_should_be_rejected_as_overloaded()
    {
        for (var ticket = 1ul; ticket <= 11; ticket++) _coordinator.Start(ticket, new Get(_key), deadline: 100);
        Assert.Null(_port.ReplyTo(10));
        Assert.IsType<Overloaded>(_port.ReplyTo(11));
    }

    /// <summary>
    /// A request sent under epoch 1 is rejected after the coordinator has adopted epoch 2, which did not change this partition. No further
    /// ring will arrive to restart it.
    /// </summary>
    [Fact]
    public void Request_rejected_for_a_ring_already_adopted_should_be_retried_immediately()
    {
        _coordinator.Start(1, new Get(_key) { R = Consistency.One }, deadline: 1000);
        _coordinator.Start(2, new Put(_key, "v1") { WriteId = new WriteId(Guid.Empty, 1) }, deadline: 1000);
        _coordinator.Ring = new Ring(_ring with { Epoch = 2 });

        _coordinator.OnResponse(_port.Take<ReplicaRead>(A).Number, Stale);
        _coordinator.OnResponse(_port.Take<ReplicaRead>(A).Number, Answer(null));
        Assert.IsType<NotFound>(_port.ReplyTo(1));

        _coordinator.OnResponse(_port.Take<AssignDotRequest>(A).Number, Stale);
        var dotRequest = _port.Take<AssignDotRequest>(A).Number;
        var assigned = Record("v1", A);
        _coordinator.OnResponse(dotRequest, new DotAssigned(assigned, RecordCodec.Encode(assigned)));
        _coordinator.OnResponse(dotRequest, new ReplicaStored());
        _coordinator.OnResponse(_port.Take<ReplicaStore>(B).Number, Stale);
        _coordinator.OnResponse(_port.Take<ReplicaStore>(B).Number, new ReplicaStored());
        Assert.IsType<Written>(_port.ReplyTo(2));
    }

    [Fact]
    public void Replica_lost_before_its_newer_ring_arrives_should_not_be_awaited()
    {
        _coordinator.Start(1, new Get(_key), deadline: 1000);
        _coordinator.OnResponse(_port.Take<ReplicaRead>(A).Number, Answer(null));
        _coordinator.OnResponse(_port.Take<ReplicaRead>(B).Number, Stale);
        Assert.Empty(_port.Asks);
        _coordinator.OnPeerLost(B);
        _coordinator.OnResponse(_port.Take<ReplicaRead>(C).Number, Answer(null));
        Assert.IsType<NotFound>(_port.ReplyTo(1));
    }

    /// <summary>The first part of the scanned range keeps its owners, so the scan must notice the change in the second part.</summary>
    [Fact]
    public void Scan_should_restart_when_part_of_its_partition_changes_owners()
    {
        _coordinator.Start(1, new Scan(), deadline: 1000);
        var asked = _port.Take<ReplicaScan>(A);
        _port.Take<ReplicaScan>(B);
        var cut = PartitionCut.Apply(_ring with { Epoch = 2 }, 2 * _ring.Partitions.Length);
        _coordinator.Ring = new Ring(cut);
        Assert.Empty(_port.Asks);

        var second = cut.Partitions[1] with { Owners = [.. cut.Partitions[1].Owners.Reverse()], ChangedInEpoch = 3 };
        _coordinator.Ring = new Ring(cut with { Epoch = 3, Partitions = cut.Partitions.SetItem(1, second) });
        _coordinator.OnResponse(asked.Number, Stale);
        foreach (var owner in (ReplicaId[])[A, B])
        {
            var (number, scan) = _port.Take<ReplicaScan>(owner);
            Assert.True(scan.Until.Span.SequenceCompareTo(asked.Request.Until.Span) < 0);
            _coordinator.OnResponse(number, new ReplicaRows([], IsEnd: true));
        }

        Assert.IsType<ScanPage>(_port.ReplyTo(1));
    }

    /// <summary>A replica examines a limited number of rows per page.</summary>
    [Fact]
    public void Scan_should_resume_after_the_rows_that_a_replica_skipped()
    {
        _coordinator.Start(1, new Scan { Prefix = "user:"u8.ToArray() }, deadline: 1000);
        var unavailable = new ReplicaRefusal(RefusalReason.IndexNotReady, "it is building its key index");
        foreach (var owner in (ReplicaId[])[A, B, C]) _coordinator.OnResponse(_port.Take<ReplicaKeyScan>(owner).Number, unavailable);
        var passed = RowKey.First(new Token(7));
        Assert.Equal("user:"u8.ToArray(), _port.Asks.Select(ask => ask.Request).OfType<ReplicaScan>().First().KeyPrefix.ToArray());
        _coordinator.OnResponse(_port.Take<ReplicaScan>(A).Number, new ReplicaRows([], IsEnd: false) { ReadTo = passed });
        _coordinator.OnResponse(_port.Take<ReplicaScan>(B).Number, new ReplicaRows([], IsEnd: true));

        var page = Assert.IsType<ScanPage>(_port.ReplyTo(1));
        Assert.Empty(page.Rows);
        Assert.Equal(RowKey.After(passed), page.Cursor.ToArray());
    }

    private static Sibling Version(string value, ReplicaId writer) => new()
    {
        Dot = new Dot(new VersionActor(writer, 1), 1),
        WriteId = new WriteId(Guid.Empty, writer.Value),
        Timestamp = HybridTimestamp.Of(1),
        Value = Encoding.UTF8.GetBytes(value),
    };

    private static Record Record(string value, ReplicaId writer) =>
        AkkaKv.Protocol.Record.Write(null, VersionVector.Empty, Version(value, writer));

    private ReplicaRecord Answer(Record? record) => record is null
        ? new ReplicaRecord(0, ReadOnlyMemory<byte>.Empty)
        : new ReplicaRecord(record.Hash(KeyBytes.Span), RecordCodec.Encode(record));
}
