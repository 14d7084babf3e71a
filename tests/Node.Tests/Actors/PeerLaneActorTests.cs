using Akka.Actor;
using Akka.TestKit;
using Akka.TestKit.Xunit2;
using AkkaKv.Protocol;

namespace AkkaKv.Node.Tests;

/// <summary>The test acts as the peer: ring member n2, with session 77.</summary>
public sealed class PeerLaneActorTests : TestKit
{
    private const ulong PeerSession = 77;
    private const int PeerLanePort = 24001;

    private readonly LoneNode _node = new();
    private readonly TestProbe _router;
    private readonly TestProbe _coordinator;
    private readonly TestProbe _store;
    private readonly IActorRef _lane;
    private ulong _sent;

    public PeerLaneActorTests()
        : base(ActorTests.Hocon)
    {
        (_router, _coordinator, _store) = (CreateTestProbe(), CreateTestProbe(), CreateTestProbe());
        _node.Path.Coordinators = [_coordinator];
        _node.Path.Senders.Register(_router.Ref);
        _node.Path.Senders.Register(_coordinator.Ref);
        _node.Path.Stores = [_store];
        var receivers = new LaneReceivers(_node.Path, Repair: ActorRefs.Nobody, Handoff: ActorRefs.Nobody, RingKeeper: ActorRefs.Nobody);
        _lane = Sys.ActorOf(PeerLaneActor.Props(
            _node.Parts.Context, _node.Parts.Disk, _node.Parts.Peers, _node.Parts.Lifecycle, receivers, _node.Ring.MemberOf(LoneNode.Second)!));
    }

    private PeerState Peer => _node.Parts.Peers.States[LoneNode.Second];

    [Fact]
    public void Slowly_arriving_frame_should_keep_the_lane_open_and_be_acknowledged()
    {
        _lane.Tell(Hello());
        _lane.Tell(new LaneWelcome(Expect<LaneHello>().Session, Hello()));
        var connection = new FakeConnection(CreateTestProbe());
        _lane.Tell(new ConnectionAccepted(connection, Hello()));
        Tick();

        for (var step = 0; step < 20; step++)
        {
            _node.Time.Advance(TimeSpan.FromMilliseconds(250));
            connection.OnPartialRead!();
            connection.Sent.ExpectMsg(new LaneAck(PeerSession, Through: 0), Eventually.Limit);
            Tick();
        }

        Assert.True(Peer.IsOpen);
        RunPastSilenceLimit();
        Assert.False(Peer.IsOpen);
    }

    [Fact]
    public void Hello_of_the_peer_should_be_welcomed_and_answered_with_one_of_its_own()
    {
        _lane.Tell(Hello());

        var welcome = Expect<LaneWelcome>();
        Assert.Equal((PeerSession, _node.Parts.Context.Self), (welcome.Session, welcome.Self.Replica));
        var hello = Expect<LaneHello>();
        Assert.Equal((_node.Document.ClusterId, "n1", 1L), (hello.ClusterId, hello.Name, hello.RingEpoch));
        Assert.False(Peer.IsOpen);
        _lane.Tell(new LaneWelcome(hello.Session, Hello()));
        AwaitAssert(() => Assert.True(Peer.IsOpen));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Lane_should_open_only_with_the_ring_of_the_peer_or_after_a_time_limit(bool getsRing)
    {
        _lane.Tell(Hello());
        var session = Expect<LaneHello>().Session;
        _lane.Tell(new LaneWelcome(session, Hello() with { RingEpoch = 2 }));
        _lane.Tell(Hello());
        Expect<LaneWelcome>();
        Assert.False(Peer.IsOpen);

        if (getsRing) _node.Parts.Lifecycle.Use(new Ring(_node.Document with { Epoch = 2 }));
        else _node.Time.Advance(_node.Parts.Context.Settings.LaneSilence);
        _lane.Tell(new LaneWelcome(session, Hello() with { RingEpoch = 3 }));

        AwaitAssert(() => Assert.True(Peer.IsOpen), Eventually.Limit);
    }

    [Fact]
    public void Hello_should_be_repeated_under_one_session_until_it_is_answered()
    {
        _lane.Tell(Hello());
        var first = Expect<LaneHello>();
        Assert.Equal(first.Session, Expect<LaneHello>().Session);
        Assert.Equal(first.Session, Expect<LaneHello>().Session);
    }

    [Fact]
    public void Hello_of_another_cluster_replica_or_version_should_be_rejected_with_the_reason()
    {
        var stranger = Guid.NewGuid();
        Refused(Hello() with { ClusterId = stranger }, $"{stranger}");
        Refused(Hello() with { ClusterId = Guid.Empty }, "belongs to the cluster");
        Refused(Hello() with { Replica = LoneNode.Third, Name = "n3" }, "at this address, not n3");
        Refused(Hello() with { Version = 2 }, "version 1");

        // None of them opened the lane.
        _lane.Tell(FrameOf());
        Assert.Contains("a new handshake is required", Expect<LaneRefused>().Reason, StringComparison.Ordinal);
        Assert.False(Peer.IsOpen);

        void Refused(LaneHello hello, string reason)
        {
            _lane.Tell(hello);
            var refused = Expect<LaneRefused>();
            Assert.Equal(hello.Session, refused.Session);
            Assert.Contains(reason, refused.Reason, StringComparison.Ordinal);
        }
    }

    [Fact]
    public void Peer_below_the_version_of_the_ring_should_be_rejected_in_both_directions()
    {
        _lane.Tell(Hello());
        var hello = Expect<LaneHello>();
        var rolledBack = Hello() with { Features = [.. ClusterVersions.FeaturesOf(ClusterVersions.Minimum)] };

        _lane.Tell(new LaneWelcome(hello.Session, rolledBack));
        AwaitAssert(() => Assert.Contains("must be upgraded", Peer.Detail, StringComparison.Ordinal));
        Assert.False(Peer.IsOpen);
        _lane.Tell(rolledBack);
        Assert.Contains("must be upgraded", Expect<LaneRefused>().Reason, StringComparison.Ordinal);

        _lane.Tell(Hello() with { Features = hello.Features });
        Expect<LaneWelcome>();
    }

    /// <summary>The peer could not send for a while, although the direction to it stayed open.</summary>
    [Fact]
    public void New_inbound_session_should_fail_requests_in_flight_immediately()
    {
        Open();
        _lane.Tell(Hello() with { Session = PeerSession + 1 });
        foreach (var caller in new[] { _router, _coordinator })
            caller.FishForMessage<PeerLost>(lost => lost.Replica == LoneNode.Second, Eventually.Limit);
        Assert.True(Peer.IsOpen);
    }

    [Fact]
    public void Welcome_of_another_cluster_or_session_should_open_nothing()
    {
        _lane.Tell(Hello());
        var hello = Expect<LaneHello>();
        _lane.Tell(new LaneWelcome(hello.Session, Hello() with { ClusterId = Guid.NewGuid() }));
        _lane.Tell(new LaneWelcome(hello.Session, Hello() with { Replica = LoneNode.Third }));
        _lane.Tell(new LaneWelcome(hello.Session + 1, Hello()));
        Work(1);
        _coordinator.ExpectMsg<WorkResponse>(response => response.Message is ReplicaRefusal { Reason: RefusalReason.Unreachable });
        Assert.False(Peer.IsOpen);
    }

    [Fact]
    public void Request_should_reach_the_peer_and_its_response_return_to_the_caller()
    {
        Open();
        var number = SenderMark.Of(1, 5) | 42;
        _lane.Tell(new LaneWork(number, new ReplicaRead("a"u8.ToArray()), Clock + 500), _coordinator);

        var item = Assert.Single(ExpectItems());
        Assert.Equal((number, MessageKind.ReplicaRead, 500.0), (item.Number, item.Kind, item.Remaining.TotalMilliseconds));
        _lane.Tell(FrameOf(ItemOf(number, new ReplicaStored())));
        _coordinator.ExpectMsg<WorkResponse>(response => response.Number == number && response.Message is ReplicaStored);

        _lane.Tell(FrameOf(ItemOf(SenderMark.Of(0, 5) | 43, new NotReady("no"))));
        _router.ExpectMsg<WorkResponse>(response => response.Message is NotReady);
    }

    [Fact]
    public void Request_of_the_peer_should_reach_the_store_and_its_answer_go_back()
    {
        Open();
        _lane.Tell(FrameOf(ItemOf(9, new ReplicaRead("a"u8.ToArray())) with { Remaining = TimeSpan.FromMilliseconds(300) }));

        Assert.Equal(1ul, Expect<LaneAck>().Through);
        var work = _store.ExpectMsg<ReplicaWork>();
        Assert.Equal((9ul, Clock + 300), (work.Number, work.Deadline));
        _store.Reply(new WorkResponse(9, new ReplicaRecord(0, ReadOnlyMemory<byte>.Empty)));
        Assert.Equal((9ul, MessageKind.ReplicaRecord), Assert.Single(ExpectItems()) is var item ? (item.Number, item.Kind) : default);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Response_should_wait_for_the_outbound_direction_unless_the_peer_starts_a_new_session(bool isNewSession)
    {
        _lane.Tell(Hello());
        var hello = Expect<LaneHello>();
        _lane.Tell(FrameOf(ItemOf(9, new Get("a"))));
        _lane.Tell(new WorkResponse(9, new NotEnoughReplicas(2, 1)));
        if (isNewSession) _lane.Tell(Hello() with { Session = PeerSession + 1 });

        _lane.Tell(new LaneWelcome(hello.Session, Hello()));
        Work(1);

        Assert.Equal(isNewSession ? 1ul : 9ul, ExpectItems().First().Number);
    }

    [Fact]
    public void Clocks_should_be_compared_before_the_lane_opens_and_on_every_frame()
    {
        var now = _node.Time.GetUtcNow().ToUnixTimeMilliseconds();
        _lane.Tell(Hello() with { PhysicalMilliseconds = now - 5000 });
        Assert.Equal(now, Expect<LaneWelcome>().Self.PhysicalMilliseconds);
        var hello = Expect<LaneHello>();
        Assert.Equal((now, 0), (hello.PhysicalMilliseconds, _node.Parts.Context.Clocks.LeadMilliseconds));
        _lane.Tell(new LaneWelcome(hello.Session, Hello() with { PhysicalMilliseconds = now - 4000 }) { Echo = hello.SentAt });
        AwaitAssert(() => Assert.True(Peer.IsOpen));
        Assert.Equal(4000, _node.Parts.Context.Clocks.LeadMilliseconds);

        _lane.Tell(FrameOf() with { PhysicalMilliseconds = now });
        AwaitAssert(() => Assert.Equal(0, _node.Parts.Context.Clocks.LeadMilliseconds));
        Work(1);
        Assert.Equal(now, FishForMessage<LaneFrame>(frame => !frame.Items.IsEmpty, Eventually.Limit).PhysicalMilliseconds);
    }

    [Fact]
    public void Welcome_to_an_earlier_hello_should_not_look_like_clock_skew()
    {
        _lane.Tell(Hello() with { SentAt = 77 });
        Assert.Equal(77, Expect<LaneWelcome>().Echo);
        var hello = Expect<LaneHello>();
        var delayed = Hello() with { PhysicalMilliseconds = hello.PhysicalMilliseconds - 4000 };
        _lane.Tell(new LaneWelcome(hello.Session, delayed) { Echo = hello.SentAt - 4000 });
        AwaitAssert(() => Assert.True(Peer.IsOpen));
        Assert.Equal(0, _node.Parts.Context.Clocks.LeadMilliseconds);
    }

    [Fact]
    public void Client_request_that_the_peer_passes_on_should_reach_a_coordinator()
    {
        Open();
        _lane.Tell(FrameOf(ItemOf(9, new Get("a"))));
        Assert.IsType<Get>(_coordinator.ExpectMsg<CoordinatorWork>().Request);
    }

    [Fact]
    public void Item_that_cannot_be_read_should_be_dropped_alone()
    {
        Open();
        _lane.Tell(FrameOf(
            new LaneItem(8, MessageKind.ReplicaRead, TimeSpan.Zero, new byte[] { 0xFF, 0xFF }),
            new LaneItem(8, (MessageKind)999, TimeSpan.Zero, ReadOnlyMemory<byte>.Empty),
            ItemOf(SenderMark.Of(200, 0) | 1, new ReplicaStored()),
            ItemOf(9, new ReplicaRead("a"u8.ToArray()))));
        Assert.Equal(9ul, _store.ExpectMsg<ReplicaWork>().Number);
    }

    [Fact]
    public void Work_on_a_closed_lane_should_be_rejected_immediately()
    {
        Work(7);
        _coordinator.ExpectMsg<WorkResponse>(
            response => response.Number == 7 && response.Message is ReplicaRefusal { Reason: RefusalReason.Unreachable });
    }

    [Fact]
    public void Work_beyond_the_queue_should_be_rejected_as_overload()
    {
        Open();
        var value = new byte[1024 * 1024];
        for (ulong number = 1; number <= 12; number++)
            _lane.Tell(new LaneWork(number, new ReplicaStore("a"u8.ToArray(), value), long.MaxValue), _coordinator);

        var refused = _coordinator.ExpectMsg<WorkResponse>();
        Assert.Equal(RefusalReason.Overloaded, Assert.IsType<ReplicaRefusal>(refused.Message).Reason);
    }

    [Fact]
    public void Silent_peer_should_be_reported_lost_to_all_senders()
    {
        Open();
        Work(1);
        // Otherwise a tick that is already queued could see the new time and close the lane before the request is sent.
        ExpectItems();
        RunPastSilenceLimit();

        LostByAll();
        Assert.Contains("silent", Peer.Detail, StringComparison.Ordinal);
        Work(2);
        _coordinator.ExpectMsg<WorkResponse>(
            response => response.Number == 2 && response.Message is ReplicaRefusal { Reason: RefusalReason.Unreachable });
    }

    [Fact]
    public void Pause_of_this_node_should_not_count_as_silence_of_the_peer()
    {
        Open();
        _node.Time.Advance(TimeSpan.FromSeconds(10));
        Tick();
        Assert.True(Peer.IsOpen);

        RunPastSilenceLimit();
        LostByAll();
    }

    [Fact]
    public void Peer_that_sends_heartbeats_should_not_be_lost()
    {
        Open();
        for (var step = 0; step < 5; step++)
        {
            _node.Time.Advance(TimeSpan.FromSeconds(1.5));
            _lane.Tell(FrameOf());
            Expect<LaneAck>();
        }

        Assert.True(Peer.IsOpen);
        _router.ExpectNoMsg(TimeSpan.Zero);
    }

    [Fact]
    public void Idle_lane_should_tolerate_silence_until_it_sends_a_request()
    {
        OpenIdle();
        _node.Time.Advance(TimeSpan.FromSeconds(20));
        Tick();
        Assert.True(Peer is { IsOpen: true, IsAsleep: true });

        Work(1);
        ExpectItems();
        Tick();
        Assert.True(Peer is { IsOpen: true, IsAsleep: false });
        RunPastSilenceLimit();
        LostByAll();
    }

    [Fact]
    public void Idle_lane_should_send_a_keep_alive()
    {
        OpenIdle();
        _node.Time.Advance(TimeSpan.FromMilliseconds(LaneActivity.KeepAliveMilliseconds));
        _lane.Tell(LaneTick.Instance);
        Assert.Empty(Expect<LaneFrame>().Items);
    }

    [Fact]
    public void Second_process_of_an_idle_peer_should_be_rejected_until_the_first_times_out()
    {
        OpenIdle();
        _node.Time.Advance(TimeSpan.FromSeconds(20));
        using var elsewhere = ActorSystem.Create("elsewhere", "akka.loglevel = OFF");
        var second = CreateTestProbe(elsewhere, "second");
        var hello = HelloOfOneProcess() with { Session = 78, Starts = 2, Process = 2 };

        _lane.Tell(hello, second);
        Assert.Equal(LaneVerdict.Occupied, second.ExpectMsg<LaneRefused>(Eventually.Limit).Verdict);
        Assert.Empty(Expect<LaneFrame>().Items);
        RunPastSilenceLimit();
        LostByAll();
        _lane.Tell(hello, second);
        second.ExpectMsg<LaneWelcome>(Eventually.Limit);
    }

    [Fact]
    public void Restarted_peer_should_fail_requests_in_flight_and_be_welcomed()
    {
        var session = Open();
        Work(1);
        _lane.Tell(Hello() with { Session = 78, Starts = 2 });

        LostByAll();
        Assert.Equal(78ul, Expect<LaneWelcome>().Session);
        var hello = ExpectHelloBeside(session);
        _lane.Tell(new LaneWelcome(hello.Session, Hello() with { Session = 78, Starts = 2 }));
        AwaitAssert(() => Assert.True(Peer.IsOpen));
        Assert.True(_node.Parts.Peers.CatchUp.IsBehind(default));
    }

    [Fact]
    public void Frame_of_a_session_that_is_not_the_peers_should_be_rejected_and_have_no_effect()
    {
        Open();
        _lane.Tell(FrameOf(ItemOf(9, new ReplicaRead("a"u8.ToArray()))) with { Session = 76 });

        Assert.Equal(76ul, Expect<LaneRefused>().Session);
        _store.ExpectNoMsg(TimeSpan.Zero);
    }

    [Fact]
    public void Duplicate_frame_should_have_no_effect()
    {
        Open();
        var frame = FrameOf(ItemOf(9, new ReplicaRead("a"u8.ToArray())));
        _lane.Tell(frame);
        _lane.Tell(frame);
        _lane.Tell(FrameOf(ItemOf(10, new ReplicaRead("a"u8.ToArray()))));

        Assert.Equal(9ul, _store.ExpectMsg<ReplicaWork>().Number);
        Assert.Equal(10ul, _store.ExpectMsg<ReplicaWork>().Number);
    }

    [Fact]
    public void Lane_that_the_peer_does_not_know_any_more_should_be_lost_and_say_hello_again()
    {
        var session = Open();
        _lane.Tell(new LaneRefused(session + 1, "another one"));
        Assert.True(Peer.IsOpen);
        _lane.Tell(new LaneRefused(session, "a new handshake is required"));

        LostByAll();
        ExpectHelloBeside(session);
    }

    [Fact]
    public void Switch_to_a_connection_should_hold_requests_until_the_peer_acknowledges_the_earlier_frames()
    {
        var (session, heartbeat, connection) = BeginSwitch();
        Work(1);
        _lane.Tell(new LaneAck(session, heartbeat - 1));
        _lane.Tell(new LaneAck(session + 1, heartbeat));
        Tick();
        Assert.Empty(_node.Parts.Peers.Sessions.Outbound);

        _lane.Tell(new LaneAck(session, heartbeat));

        Assert.Single(connection.Sent.ExpectMsg<LaneFrame>(Eventually.Limit).Items);
        Assert.Equal(PeerLanePort, _node.Parts.Peers.Sessions.Outbound[LoneNode.Second].Port);
        Assert.Equal(1, connection.Listeners);
    }

    [Fact]
    public void Connection_that_ends_during_the_switch_should_release_requests_as_Akka_messages()
    {
        var (_, _, connection) = BeginSwitch();
        Work(1);
        Tick();

        _lane.Tell(new ConnectionEnded(connection, "reset"));

        Assert.Single(ExpectItems());
        Assert.True(Peer.IsOpen);
    }

    [Fact]
    public void Lane_that_is_lost_during_the_switch_should_close_the_connection_and_send_requests_after_it_reopens()
    {
        var (session, _, connection) = BeginSwitch();
        Work(1);
        Tick();

        _lane.Tell(new LaneRefused(session, "a new handshake is required"));
        _lane.Tell(new LaneWelcome(ExpectHelloBeside(session).Session, Hello()));
        Work(2);

        Assert.Equal(SenderMark.Of(0, 0) | 2, Assert.Single(ExpectItems()).Number);
        Assert.True(connection.IsDisposed);
    }

    private LaneHello Hello() => new(_node.Document.ClusterId, LoneNode.Second, "n2", PeerSession, 1, 1) { Features = Rings.Levels };

    private LaneFrame FrameOf(params LaneItem[] items) => new(PeerSession, ++_sent, [.. items], 1, HybridTimestamp.Of(1));

    private static LaneItem ItemOf(ulong number, IProtocolMessage message) =>
        new(number, ProtocolCodec.KindOf(message), TimeSpan.Zero, ProtocolCodec.Encode(message));

    private long Clock => Monotonic.Milliseconds(_node.Time);

    private void Work(ulong number) =>
        _lane.Tell(new LaneWork(SenderMark.Of(0, 0) | number, new ReplicaRead("a"u8.ToArray()), long.MaxValue), _coordinator);

    /// <summary>Opens both directions and returns the lane's session.</summary>
    private ulong Open()
    {
        _lane.Tell(Hello());
        Expect<LaneWelcome>();
        var hello = Expect<LaneHello>();
        _lane.Tell(new LaneWelcome(hello.Session, Hello()));
        AwaitAssert(() => Assert.True(Peer.IsOpen));
        return hello.Session;
    }

    /// <summary>Opens the lane without a connection, then gives it one. Its own attempt fails because it runs on no event loop.</summary>
    private (ulong Session, ulong Heartbeat, FakeConnection Connection) BeginSwitch()
    {
        _lane.Tell(Hello());
        var welcome = new LaneWelcome(Expect<LaneHello>().Session, Hello() with { LanePort = PeerLanePort });
        _lane.Tell(welcome);
        AwaitAssert(() => Assert.True(Peer.IsOpen), Eventually.Limit);
        // Skip the first heartbeat. The clock stands still, so the next one belongs to the switch.
        Tick();

        var connection = new FakeConnection(CreateTestProbe());
        _lane.Tell(new ConnectionMade(connection, welcome));
        return (welcome.Session, Expect<LaneFrame>().Sequence, connection);
    }

    private LaneHello HelloOfOneProcess() => Hello() with { Process = 1 };

    /// <summary>Opens the lane to a peer that is not a neighbor, and waits until the lane is asleep.</summary>
    private void OpenIdle()
    {
        var (liveness, self) = (_node.Parts.Peers.Liveness, _node.Parts.Context.Self);
        ulong[] others = [self.Value - 1, self.Value + 1, 1, 2, 3, 4, 5];
        liveness.Use(_node.Document.ClusterId, [LoneNode.Second, .. others.Select(id => new ReplicaId(id))], Clock);
        liveness.Lane(LoneNode.Second, isOpen: true, Clock);
        liveness.Tick(Clock);
        liveness.OnHeartbeat(new SignOfLife(_node.Document.ClusterId, LoneNode.Second, new Incarnation(1, 0), 1, Clock), Clock);

        _lane.Tell(HelloOfOneProcess());
        var session = Expect<LaneHello>().Session;
        _lane.Tell(new LaneWelcome(session, HelloOfOneProcess()));
        _lane.Tell(new LaneAck(session, Expect<LaneFrame>().Sequence));
        // The first welcome may have crossed a repeated hello.
        _lane.Tell(new LaneWelcome(session, HelloOfOneProcess()));
        AwaitAssert(() => Assert.True(Peer.IsAsleep));
    }

    /// <summary>Advances the clock in small steps, because the lane takes one large step for a pause of its own.</summary>
    private void RunPastSilenceLimit()
    {
        for (var step = 0; step < 12; step++)
        {
            _node.Time.Advance(TimeSpan.FromMilliseconds(250));
            Tick();
        }
    }

    /// <summary>Makes the lane handle a tick, and waits until it has.</summary>
    private void Tick()
    {
        _lane.Tell(LaneTick.Instance);
        _lane.Tell(new Identify(null));
        Expect<ActorIdentity>();
    }

    private void LostByAll()
    {
        foreach (var caller in new[] { _router, _coordinator })
            caller.FishForMessage<PeerLost>(lost => lost.Replica == LoneNode.Second, Eventually.Limit);
        Assert.False(Peer.IsOpen);
    }

    /// <summary>The next message of a type, skipping heartbeats and repeated hellos.</summary>
    private T Expect<T>() => FishForMessage<T>(_ => true, Eventually.Limit);

    /// <summary>The next hello with a new session. Hellos from the previous session may still be in flight.</summary>
    private LaneHello ExpectHelloBeside(ulong session) => FishForMessage<LaneHello>(hello => hello.Session != session, Eventually.Limit);

    private System.Collections.Immutable.ImmutableArray<LaneItem> ExpectItems() =>
        FishForMessage<LaneFrame>(frame => !frame.Items.IsEmpty, Eventually.Limit).Items;

    protected override void AfterAll()
    {
        base.AfterAll();
        _node.Dispose();
    }
}
