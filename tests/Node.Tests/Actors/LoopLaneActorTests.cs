using Akka.Actor;
using Akka.TestKit;
using Akka.TestKit.Xunit2;
using AkkaKv.Protocol;

namespace AkkaKv.Node.Tests;

/// <summary>A lane that has an incoming connection from n2, but no outgoing one. The test actor is the first lane.</summary>
public sealed class LoopLaneActorTests : TestKit
{
    private const ulong PeerSession = 77;

    private readonly LoneNode _node = new();
    private readonly TestProbe _store;
    private readonly IActorRef _lane;

    public LoopLaneActorTests()
        : base(ActorTests.Hocon)
    {
        _store = CreateTestProbe();
        _node.Path.Stores = [_store];
        var (context, peers, member) = (_node.Parts.Context, _node.Parts.Peers, _node.Ring.MemberOf(LoneNode.Second)!);
        var receivers = new LaneReceivers(_node.Path, Repair: ActorRefs.Nobody, Handoff: ActorRefs.Nobody, RingKeeper: ActorRefs.Nobody)
        {
            IsStopping = () => _node.Parts.Lifecycle.Phase == NodePhase.Stopping,
        };
        var address = new PeerAddress(Sys, context, peers.Addresses, new LanePeer(member));
        _lane = Sys.ActorOf(LoopLaneActor.Props(1, context, peers, receivers, member, address, new FrameDelay()));
        _lane.Tell(new LoopLaneRoute(TestActor));
        Accept(PeerSession);
    }

    [Fact]
    public void Response_should_be_relayed()
    {
        _lane.Tell(FrameOf(PeerSession, ringEpoch: 1, firstNumber: 5));
        var work = _store.ExpectMsg<ReplicaWork>(Eventually.Limit);
        _store.Reply(new WorkResponse(work.Number, new ReplicaStored()));

        Assert.Equal(5UL, ExpectMsg<WorkResponse>(Eventually.Limit).Number);
    }

    [Fact]
    public void Stopping_node_should_return_forwarded_writes_but_still_serve_as_a_replica()
    {
        _node.Parts.Lifecycle.BeginStop();
        var put = new LaneItem(1, MessageKind.Put, TimeSpan.FromSeconds(60), ProtocolCodec.Encode(new Put("key", "value")));

        _lane.Tell(FrameOf(PeerSession, ringEpoch: 1, firstNumber: 1) with { Items = [put] });
        _lane.Tell(FrameOf(PeerSession, ringEpoch: 1, firstNumber: 2) with { Sequence = 2 });

        Assert.IsType<NotReady>(ExpectMsg<WorkResponse>(Eventually.Limit).Message);
        Assert.Equal(2UL, _store.ExpectMsg<ReplicaWork>(Eventually.Limit).Number);
    }

    [Fact]
    public void Rejection_by_the_lane_itself_should_be_relayed()
    {
        _lane.Tell(FrameOf(PeerSession, ringEpoch: 2, firstNumber: 1, count: 4_097));

        var rejection = ExpectMsg<WorkResponse>(Eventually.Limit);
        Assert.Equal((4_097UL, RefusalReason.Overloaded), (rejection.Number, Assert.IsType<ReplicaRefusal>(rejection.Message).Reason));
    }

    [Fact]
    public void Request_should_wait_for_the_ring_that_it_was_routed_with()
    {
        _lane.Tell(FrameOf(PeerSession, ringEpoch: 2, firstNumber: 1));
        _lane.Tell(FrameOf(PeerSession, ringEpoch: 1, firstNumber: 2) with { Sequence = 2 });
        Assert.Equal(2UL, _store.ExpectMsg<ReplicaWork>(Eventually.Limit).Number);

        var ring = new Ring(_node.Document with { Epoch = 2 });
        _node.Parts.Lifecycle.Use(ring);
        _lane.Tell(new RingChanged(ring));

        Assert.Equal(1UL, _store.ExpectMsg<ReplicaWork>(Eventually.Limit).Number);
    }

    [Fact]
    public void Frame_of_a_closed_session_should_be_dropped()
    {
        _lane.Tell(new InboundClosed());
        _lane.Tell(FrameOf(PeerSession, ringEpoch: 1, firstNumber: 1));
        Accept(PeerSession + 1);
        _lane.Tell(FrameOf(PeerSession + 1, ringEpoch: 1, firstNumber: 2));

        Assert.Equal(2UL, _store.ExpectMsg<ReplicaWork>(Eventually.Limit).Number);
    }

    protected override void AfterAll()
    {
        base.AfterAll();
        _node.Dispose();
    }

    private static LaneFrame FrameOf(ulong session, long ringEpoch, int firstNumber, int count = 1)
    {
        var body = ProtocolCodec.Encode(new ReplicaRead("a"u8.ToArray()));
        var items = Enumerable.Range(firstNumber, count).Select(number => new LaneItem((ulong)number, MessageKind.ReplicaRead, TimeSpan.Zero, body));
        return new LaneFrame(session, Sequence: 1, [.. items], ringEpoch, default);
    }

    private void Accept(ulong session)
    {
        var hello = new LaneHello(_node.Document.ClusterId, LoneNode.Second, "n2", session, RingEpoch: 1, Starts: 1) { Loop = 1 };
        _lane.Tell(new ConnectionAccepted(new FakeConnection(CreateTestProbe()), hello));
    }
}
