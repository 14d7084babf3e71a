using Akka.Actor;
using Akka.Cluster;
using AkkaKv.Protocol;
using AkkaKv.Storage;
using AkkaKv.Testing;

namespace AkkaKv.Node.Tests;

/// <summary>Tests when a serving node reports ready. The test simulates n2 and n3.</summary>
public sealed class ReadinessTests : IDisposable
{
    private readonly LoneNode _node = new();

    private string? Missing => _node.Parts.Lifecycle.NotReadyReason();

    private Liveness Liveness => _node.Parts.Peers.Liveness;

    private long Now => Monotonic.Milliseconds(_node.Time);

    [Fact]
    public void Node_should_be_ready_when_it_and_every_peer_reach_each_other()
    {
        Hear(LoneNode.Second);
        Hear(LoneNode.Third);
        Tick();
        Assert.Equal("it has not reached n2 yet", Missing);
        Lane(LoneNode.Second, isOpenFromThere: true);
        Lane(LoneNode.Third, isOpenFromThere: false);
        Assert.Equal("n3 has not reached it yet", Missing);
        Lane(LoneNode.Third, isOpenFromThere: true);
        Assert.Null(Missing);

        // Once ready, the node stays ready even if its peers fail.
        _node.Parts.Peers.States[LoneNode.Second] = _node.Parts.Peers.States[LoneNode.Third] = new PeerState(false, "lost");
        Assert.Null(Missing);
    }

    [Fact]
    public void Node_should_not_serve_until_its_actors_have_the_first_ring()
    {
        using var node = new LoneNode(hasRing: false);
        var life = node.Parts.Lifecycle;
        life.BeginRingDelivery();
        life.Use(node.Ring);
        life.CheckIdentity();
        Assert.Equal((NodePhase.Forming, false), (life.Phase, life.WhenServing.IsCompleted));
        life.EndRingDelivery();
        Assert.Equal((NodePhase.Serving, true), (life.Phase, life.WhenServing.IsCompleted));
    }

    [Fact]
    public void Node_should_wait_for_peers_that_still_suspect_it()
    {
        Lane(LoneNode.Second, isOpenFromThere: true);
        Lane(LoneNode.Third, isOpenFromThere: true);
        Assert.Equal("n2 has not reached it yet", Missing);
        Hear(LoneNode.Second);
        Hear(LoneNode.Third, new Suspicion(_node.Parts.Context.Self, default));
        Assert.Equal("n3 has not reached it yet", Missing);
        Hear(LoneNode.Third);
        Assert.Null(Missing);
    }

    [Fact]
    public void Node_should_wait_for_hints_up_to_the_catch_up_time()
    {
        Reach(LoneNode.Second);
        Reach(LoneNode.Third);
        _node.Parts.Peers.CatchUp.Opened(LoneNode.Second);
        Assert.Equal("it is receiving hints for the writes that it missed", Missing);
        _node.Parts.Peers.CatchUp.Reported(LoneNode.Second, CatchUp.ReportOf([3], 16));
        Assert.NotNull(Missing);
        _node.Time.Advance(TimeSpan.FromSeconds(29));
        Reach(LoneNode.Second);
        Reach(LoneNode.Third);
        Assert.NotNull(Missing);
        _node.Time.Advance(TimeSpan.FromSeconds(2));
        Assert.Null(Missing);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Restarted_node_should_wait_for_its_table_indexes_up_to_the_catch_up_time(bool doesLoadEnd)
    {
        var files = new FaultInjectionFileSystem();
        await WriteTablesAsync(files, count: 70);
        using var mayLoad = new ManualResetEventSlim();
        files.OnCall = _ =>
        {
            if (Thread.CurrentThread.Name == "table check") mayLoad.Wait(Eventually.Limit);
            return IoFault.None;
        };
        using var node = new LoneNode(files: files);
        var readiness = new Readiness(node.Parts.Context, node.Parts.Disk, node.Parts.Peers, node.Parts.Lifecycle.ForeignNodes);
        Assert.NotNull(readiness.Missing(NodePhase.Serving));
        node.Time.Advance(TimeSpan.FromSeconds(11));
        Assert.Equal("it is loading the indexes of its tables", readiness.Missing(NodePhase.Serving));
        Assert.True(node.Parts.Lifecycle.IsLoading);

        if (doesLoadEnd) mayLoad.Set();
        else node.Time.Advance(TimeSpan.FromSeconds(20));

        await Eventually.HoldsAsync(() => readiness.Missing(NodePhase.Serving) is null, "the node is ready");
        Assert.Equal(!doesLoadEnd, node.Parts.Disk.IsLoadingTables);
        mayLoad.Set();
    }

    [Fact]
    public void Node_should_not_wait_for_members_that_are_down()
    {
        Reach(LoneNode.Second);
        for (var interval = 0; interval < 16; interval++)
        {
            Assert.NotNull(Missing);
            Reach(LoneNode.Second, new Suspicion(LoneNode.Third, default));
            _node.Time.Advance(TimeSpan.FromMilliseconds(250));
            Tick();
            if (Liveness.HealthOf(LoneNode.Third)!.Kind == HealthState.Down) break;
        }

        Assert.Null(Missing);
    }

    [Fact]
    public void Node_should_stop_waiting_for_unreachable_members_after_a_timeout()
    {
        Reach(LoneNode.Third);
        Assert.NotNull(Missing);
        _node.Time.Advance(TimeSpan.FromSeconds(9));
        Assert.NotNull(Missing);
        _node.Time.Advance(TimeSpan.FromSeconds(2));
        Assert.Null(Missing);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Node_in_a_second_Akka_cluster_should_wait_a_limited_time_for_its_rejoin(bool rejoins)
    {
        var (self, address) = (_node.Parts.Context.Self, new Address("akka.tcp", "akkakv", "n1", 1));
        _node.Parts.Lifecycle.UseAkkaView(new AkkaView(self, address, 1, [new AkkaMember(address, 1, MemberStatus.Up, false, self)]));
        Reach(LoneNode.Second);
        Reach(LoneNode.Third);
        Liveness.OnHeartbeat(Liveness.LatestOf(LoneNode.Second)! with { AkkaMembers = 2 }, Now);
        Assert.Equal("it is about to join the Akka cluster of the other members", Missing);

        if (rejoins) _node.Parts.Lifecycle.UseAkkaView(new AkkaView(self, address, 2, []));
        else _node.Time.Advance(TimeSpan.FromMinutes(1));
        Assert.Null(Missing);
    }

    [Theory]
    [InlineData(MovePhase.Pending, false, false)]
    [InlineData(MovePhase.Moved, true, false)]
    [InlineData(MovePhase.Moved, false, true)]
    internal void Replacement_should_not_wait_for_an_unreachable_data_center(MovePhase phase, bool isRemoteReachable, bool isReady)
    {
        var members = _node.Document.Members;
        var lost = members[0] with { ReplicaId = new ReplicaId(0x1111), State = RingMemberState.Lost };
        var move = new Partition([0, 1, 2], 1) { Next = [3, 1, 2], Phase = phase };
        _node.Parts.Lifecycle.Use(new Ring(_node.Document with
        {
            Epoch = _node.Document.Epoch + 1,
            Members = [lost, members[1], members[2] with { DataCenter = "west" }, members[0] with { Replaces = 0 }],
            DataCenters = [new DataCenterReplicas(lost.DataCenter, 2), new DataCenterReplicas("west", 1)],
            Partitions = [.. _node.Document.Partitions.Select(_ => move)],
        }));
        Assert.NotNull(Missing);
        _node.Time.Advance(TimeSpan.FromHours(1));
        if (isRemoteReachable) Reach(LoneNode.Third);
        Assert.Equal(isReady, Missing is null);
    }

    [Fact]
    public void Replacement_should_wait_until_it_has_the_partitions_of_the_lost_member()
    {
        var members = _node.Document.Members;
        var lost = members[0] with { ReplicaId = new ReplicaId(0x1111), State = RingMemberState.Lost };
        var replacing = _node.Document with { Members = [lost, members[1], members[2], members[0] with { Replaces = 0 }] };
        _node.Parts.Lifecycle.Use(new Ring(replacing with { Epoch = replacing.Epoch + 1 }));
        Assert.NotNull(Missing);
        _node.Time.Advance(TimeSpan.FromHours(1));
        Assert.Equal($"it is receiving the partitions of the lost member {lost.Name}", Missing);

        var replaced = _node.Document with { Members = [members[0] with { Replaces = 3 }, members[1], members[2], lost with { State = RingMemberState.Removed }] };
        _node.Parts.Lifecycle.Use(new Ring(replaced with { Epoch = replaced.Epoch + 2 }));
        Assert.Null(Missing);
    }

    [Fact]
    public void Node_should_not_be_ready_while_it_leaves_the_ring()
    {
        Reach(LoneNode.Second);
        Reach(LoneNode.Third);
        Assert.Null(Missing);

        var ring = _node.Document;
        var members = ring.Members.SetItem(0, ring.Members[0] with { State = RingMemberState.Leaving });
        _node.Parts.Lifecycle.Use(new Ring(ring with { Epoch = ring.Epoch + 1, Members = members }));
        Assert.Equal("it is leaving the ring", Missing);

        // The leave was canceled.
        _node.Parts.Lifecycle.Use(new Ring(ring with { Epoch = ring.Epoch + 2 }));
        Assert.Null(Missing);
    }

    public void Dispose() => _node.Dispose();

    private static async Task WriteTablesAsync(FaultInjectionFileSystem files, int count)
    {
        string path;
        using (var node = new LoneNode(files: files)) path = node.Parts.Disk.Directory.StorePath(0);
        var withoutCompaction = new StorageOptions { LevelZeroTables = int.MaxValue, CommitLogSpaceBytes = 0 };
        await using var store = LsmStore.Open(path, withoutCompaction, files);
        for (var table = 0; table < count; table++)
        {
            var batch = new WriteBatch();
            // The oldest tables get the highest keys, so that the node's first step of indexing keys does not wait for them.
            for (var row = 0; row < 200; row++) batch.Put([(byte)(count - table), (byte)row], [1]);
            await store.CommitAsync(batch);
            await store.FlushAsync();
        }
    }

    private void Reach(ReplicaId peer, params Suspicion[] suspicions)
    {
        Lane(peer, isOpenFromThere: true);
        Hear(peer, suspicions);
    }

    private void Lane(ReplicaId peer, bool isOpenFromThere)
    {
        _node.Parts.Peers.States[peer] = new PeerState(true, "", isOpenFromThere);
        Liveness.Lane(peer, true, Now);
    }

    private void Hear(ReplicaId peer, params Suspicion[] suspicions) => Liveness.OnHeartbeat(
        new SignOfLife(_node.Document.ClusterId, peer, new Incarnation(1, 0), Now, Now) { Suspicions = [.. suspicions] }, Now);

    private void Tick() => Liveness.Tick(Now);
}
