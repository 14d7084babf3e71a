using AkkaKv.Protocol;
using Microsoft.Extensions.Time.Testing;

namespace AkkaKv.Node.Tests;

/// <summary>A lane whose queue has capacity for one large message, and a peer that sends requests.</summary>
public sealed class LaneProtocolTests : ILanePort
{
    private readonly LaneProtocol _lane;
    private readonly MemoryAccount _memory = MemoryAccount.Standalone();
    private Ring? _ring;
    private readonly List<ReplicaWork> _toStore = [];
    private readonly List<(ReplicaId Origin, ulong Number, long RingEpoch)> _relayed = [];
    private readonly List<(ReplicaId Member, LaneWork Work)> _passedOn = [];
    private readonly List<long> _ringsWanted = [];
    private readonly List<LaneItem> _sent = [];

    public LaneProtocolTests()
    {
        var settings = new LaneSettings { QueueBytes = 100_000 };
        _lane = new LaneProtocol(this, settings, new FakeTimeProvider(), () => _ring) { PeerName = "n2", QueueMemory = _memory };
        _lane.Outbox.Open(1);
        _lane.OpenInbound(1);
    }

    [Fact]
    public void Response_that_does_not_fit_should_be_replaced_by_a_rejection()
    {
        _lane.SendResponse(new WorkResponse(1, new ReplicaRecord(1, new byte[60_000])));
        _lane.SendResponse(new WorkResponse(2, new ReplicaRecord(1, new byte[60_000])));
        _lane.SendResponse(
            new WorkResponse(3, new Found([new VersionedValue(new byte[60_000], "", false, "")], ReadOnlyMemory<byte>.Empty, "", "", false)));
        // The write was applied, so it must not be reported as rejected.
        _lane.SendResponse(new WorkResponse(4, new Written(new byte[60_000], "", "")));
        // Leave capacity for a rejection but not for this response, whose write may have been applied.
        var unknown = new RequestTimeout(1, 2) { DataCenter = "a name that takes some room" };
        var room = 48 + ProtocolCodec.Encode(unknown).Length - 1;
        Assert.True(_lane.Outbox.TryEnqueue(
            5, MessageKind.ReplicaRecord, new byte[100_000 - _lane.Outbox.QueuedBytes - 48 - room], long.MaxValue));
        _lane.SendResponse(new WorkResponse(6, unknown));
        Assert.Equal(RefusalReason.Overloaded, Assert.IsType<ReplicaRefusal>(Sent(2)).Reason);
        Assert.IsType<Overloaded>(Sent(3));
        Assert.Null(Sent(4));
        Assert.Null(Sent(6));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Messages_that_wait_for_the_window_should_be_charged_until_they_are_sent_or_dropped(bool isAcknowledged)
    {
        for (var number = 1UL; _lane.Outbox.QueuedBytes == 0; number++)
        {
            Assert.Equal(0, _memory.Used);
            _lane.SendResponse(new WorkResponse(number, new ReplicaRecord(1, new byte[60_000])));
            SendFrames();
        }

        Assert.Equal(_lane.Outbox.QueuedBytes, _memory.Used);

        if (isAcknowledged)
        {
            _lane.Received(new LaneAck(1, ulong.MaxValue));
            SendFrames();
        }
        else
        {
            _lane.CloseOutbound();
        }

        Assert.Equal(0, _memory.Used);

        void SendFrames()
        {
            while (_lane.NextFrame(default) is { } frame) Assert.Equal(1UL, frame.Session);
        }
    }

    [Fact]
    public void Request_from_a_newer_ring_should_wait_for_that_ring()
    {
        var read = new ReplicaRead("k"u8.ToArray(), 0);
        var item = new LaneItem(7, ProtocolCodec.KindOf(read), TimeSpan.Zero, ProtocolCodec.Encode(read));
        Assert.NotNull(_lane.Received(new LaneFrame(1, 1, [item], RingEpoch: 1, default)));
        Assert.Equal([1L], _ringsWanted);
        Assert.Empty(_toStore);

        _ring = new Ring(Rings.Of(new ReplicaId(1), new ReplicaId(2), new ReplicaId(3)));
        _lane.UseRing();
        Assert.Equal(7UL, Assert.Single(_toStore).Number);
    }

    [Fact]
    public void Relay_should_pass_a_write_on_under_the_ring_and_number_of_its_origin()
    {
        var (origin, target) = (new ReplicaId(2), new ReplicaId(3));
        var ring = Rings.Of(new ReplicaId(1), origin, target);
        _ring = new Ring(ring with { Epoch = 5 });
        var write = new RelayedWrite(origin, new ReplicaStore("key"u8.ToArray(), "record"u8.ToArray()), [new RelayTarget(target, 8)]);

        _lane.Received(new LaneFrame(1, 1, [new LaneItem(7, MessageKind.RelayedWrite, TimeSpan.Zero, ProtocolCodec.Encode(write))], 4, default));

        Assert.Equal((origin, 7UL, 4L), Assert.Single(_relayed));
        var (member, work) = Assert.Single(_passedOn);
        Assert.Equal((target, 8UL, 4L), (member, work.Number, work.RingEpoch));
        _lane.CloseOutbound();
        Assert.Equal(RefusalReason.NotRelayed, _lane.SendRequest(work)?.Reason);
        Assert.Equal(RefusalReason.Unreachable, _lane.SendRequest(work with { Request = write })?.Reason);
    }

    void ILanePort.ToStore(ReplicaWork work) => _toStore.Add(work);

    void ILanePort.ToRepair(ReplicaWork work) => Assert.Fail("Nobody has asked that.");

    void ILanePort.ToHandoff(ulong number, DelegatedHint hint) => Assert.Fail("No test delegates hints.");

    void ILanePort.ToRedis(ulong number, RedisRequest request) => Assert.Fail("No test publishes.");

    void ILanePort.ToCoordinator(Token token, CoordinatorWork work) => Assert.Fail("Nobody has asked that.");

    bool ILanePort.TryDeliverResponse(WorkResponse response) => false;

    void ILanePort.Reported(HintReport report) => Assert.Fail("Nobody has told that.");

    void ILanePort.ToReplica(ReplicaId origin, ReplicaWork work) => _relayed.Add((origin, work.Number, work.RingEpoch));

    void ILanePort.ToLane(ReplicaId member, LaneWork work) => _passedOn.Add((member, work));

    ReplicaReply ILanePort.ReportBacklog(BacklogQuery query) => new BacklogReport(0, HasHints: false);

    void ILanePort.IsBehind(long ringEpoch) => _ringsWanted.Add(ringEpoch);

    void ILanePort.SendSoon()
    {
    }

    void ILanePort.Report(string what, Exception? failure) => Assert.Fail(what);

    /// <summary>The unfragmented message that was sent with this number; null if there is none.</summary>
    private IProtocolMessage? Sent(ulong number)
    {
        while (_lane.NextFrame(default) is { } frame) _sent.AddRange(frame.Items);
        return _sent.FirstOrDefault(
            item => item.Number == number) is { Body.Length: > 0 } found ? ProtocolCodec.Decode(found.Kind, found.Body) : null;
    }
}
