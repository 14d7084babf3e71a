using System.Collections.Immutable;
using AkkaKv.Protocol;

namespace AkkaKv.Node.Tests;

/// <summary>One node's failure detector. The test acts as ring members n2 and n3.</summary>
public sealed class LivenessTests : IDisposable
{
    private readonly LoneNode _node = new();

    [Fact]
    public void Suspected_member_should_get_no_requests_even_if_its_lane_is_open()
    {
        _node.Reaches(LoneNode.Second, LoneNode.Third);
        Tick(TimeSpan.Zero);
        Assert.True(_node.Parts.Peers.IsReachable(LoneNode.Second));
        for (var second = 0; second < 12; second++)
        {
            Hear(LoneNode.Third);
            Tick(TimeSpan.FromMilliseconds(250));
        }

        Assert.False(_node.Parts.Peers.IsReachable(LoneNode.Second));
        Assert.True(_node.Parts.Peers.IsReachable(LoneNode.Third));
        Assert.Equal(HealthState.Suspected, _node.Parts.Peers.Liveness.HealthOf(LoneNode.Second)!.Kind);
        Hear(LoneNode.Third, new Suspicion(LoneNode.Second, default));
        Tick(TimeSpan.FromMilliseconds(250));
        Assert.Equal(HealthState.Down, _node.Parts.Peers.Liveness.HealthOf(LoneNode.Second)!.Kind);
    }

    [Fact]
    public void Downtime_should_start_over_with_any_message()
    {
        var liveness = _node.Parts.Peers.Liveness;
        for (var tick = 0; tick < 240; tick++) Tick(TimeSpan.FromMilliseconds(250));
        Assert.InRange(liveness.Downtimes[LoneNode.Second].TotalSeconds, 45, 60);
        Assert.False(liveness.Down.IsEmpty);

        Hear(LoneNode.Second);
        for (var tick = 0; tick < 40; tick++) Tick(TimeSpan.FromMilliseconds(250));

        Assert.InRange(liveness.Downtimes[LoneNode.Second].TotalSeconds, 1, 10);
        Assert.InRange(liveness.Downtimes[LoneNode.Third].TotalSeconds, 55, 70);
    }

    [Fact]
    public void Time_of_a_verdict_should_be_the_same_in_every_report()
    {
        while (_node.Parts.Peers.Liveness.IsRoutable(LoneNode.Second)) Tick(TimeSpan.FromMilliseconds(250));
        var changedAt = _node.Time.GetUtcNow();
        Tick(TimeSpan.FromMilliseconds(250));

        // Time passes between any two clock readings.
        _node.Time.AutoAdvanceAmount = TimeSpan.FromMilliseconds(1);

        Assert.Equal(changedAt, MemberDescriptions.InRing(_node.Parts, _node.Ring, []).Single(member => member.Name == "n2").Since);
        Assert.Equal(changedAt, ClusterView.Of(_node.Parts)!.Absent.Single(member => member.Name == "n2").Since);
    }

    [Theory]
    [InlineData(true, true)]
    [InlineData(true, false)]
    [InlineData(false, false)]
    public void Lane_traffic_should_not_hide_lost_heartbeats(bool arrive, bool areEchoed)
    {
        var liveness = _node.Parts.Peers.Liveness;
        _node.Reaches(LoneNode.Second);
        var first = Sign(LoneNode.Second, new Incarnation(1, 0));
        liveness.OnHeartbeat(first, Now);
        for (var tick = 0; tick < 20; tick++)
        {
            liveness.Responded(LoneNode.Second, Now);
            if (arrive) liveness.OnHeartbeat(areEchoed ? first with { Echo = Now } : first, Now);
            Tick(TimeSpan.FromMilliseconds(250));
        }

        Assert.Equal(HealthState.Up, liveness.HealthOf(LoneNode.Second)!.Kind);
        Assert.Equal(areEchoed, liveness.ExchangesHeartbeats(LoneNode.Second, Now));
    }

    [Fact]
    public void Akka_unreachability_should_be_shown_but_never_count_as_a_witness()
    {
        _node.Reaches(LoneNode.Second, LoneNode.Third);
        _node.Parts.Peers.Liveness.Hint([LoneNode.Second, LoneNode.Third]);
        for (var second = 0; second < 12; second++)
        {
            Hear(LoneNode.Third);
            Tick(TimeSpan.FromMilliseconds(250));
        }

        Assert.Equal(HealthState.Suspected, _node.Parts.Peers.Liveness.HealthOf(LoneNode.Second)!.Kind);
        Assert.Equal(HealthState.Up, _node.Parts.Peers.Liveness.HealthOf(LoneNode.Third)!.Kind);
        Assert.All(_node.Parts.Peers.Liveness.AllHealth, health => Assert.True(health.IsHint));
    }

    [Fact]
    public void Suspected_node_should_refute_once_and_clear_the_suspicion_elsewhere()
    {
        var own = _node.Parts.Peers.Liveness.Own;
        Hear(LoneNode.Third, new Suspicion(_node.Parts.Context.Self, own));
        Hear(LoneNode.Third, new Suspicion(_node.Parts.Context.Self, own));
        Assert.Equal(own with { Count = own.Count + 1 }, _node.Parts.Peers.Liveness.Own);

        // n2 has since refuted the suspicion, so n3's report is stale.
        Hear(LoneNode.Second, new Incarnation(1, 1));
        Hear(LoneNode.Third, new Suspicion(LoneNode.Second, new Incarnation(1, 0)));
        Tick(TimeSpan.Zero);
        Assert.Empty(_node.Parts.Peers.Liveness.HealthOf(LoneNode.Second)!.Witnesses);
        Hear(LoneNode.Third, new Suspicion(LoneNode.Second, new Incarnation(1, 1)));
        Tick(TimeSpan.Zero);
        Assert.Equal(LoneNode.Third, Assert.Single(_node.Parts.Peers.Liveness.HealthOf(LoneNode.Second)!.Witnesses));
    }

    [Fact]
    public void Suspicion_of_an_old_incarnation_should_count_once_the_member_is_silent()
    {
        Hear(LoneNode.Second, new Incarnation(1, 1));
        for (var turn = 0; turn < 12; turn++)
        {
            Hear(LoneNode.Third, new Suspicion(LoneNode.Second, default));
            Tick(TimeSpan.FromMilliseconds(250));
        }

        Assert.Equal(HealthState.Down, _node.Parts.Peers.Liveness.HealthOf(LoneNode.Second)!.Kind);
    }

    [Fact]
    public void Heartbeats_from_another_cluster_a_non_member_or_an_old_process_should_be_ignored()
    {
        var liveness = _node.Parts.Peers.Liveness;
        Hear(LoneNode.Second, new Incarnation(5, 0));
        Assert.Null(liveness.OnHeartbeat(Sign(LoneNode.Second, new Incarnation(4, 9)), Now));
        Assert.Null(liveness.OnHeartbeat(Sign(LoneNode.Second, new Incarnation(6, 0)) with { ClusterId = Guid.NewGuid() }, Now));
        Assert.Null(liveness.OnHeartbeat(Sign(new ReplicaId(0x9999), new Incarnation(1, 0)), Now));
        Assert.Equal(new Incarnation(5, 0), liveness.LatestOf(LoneNode.Second)!.Incarnation);
    }

    [Fact]
    public void Actor_system_should_be_proved_dead_only_by_a_later_incarnation_of_its_replica()
    {
        var liveness = _node.Parts.Peers.Liveness;
        liveness.OnHeartbeat(Sign(LoneNode.Second, new Incarnation(5, 0)) with { AkkaUid = 1 }, Now);
        Assert.False(liveness.IsSuperseded(LoneNode.Second, 1));
        liveness.OnHeartbeat(Sign(LoneNode.Second, new Incarnation(5, 1)) with { AkkaUid = 2 }, Now);
        Assert.True(liveness.IsSuperseded(LoneNode.Second, 1));
        Assert.False(liveness.IsSuperseded(LoneNode.Second, 2));
        Assert.False(liveness.IsSuperseded(LoneNode.Second, 3));
        Assert.False(liveness.IsSuperseded(LoneNode.Third, 1));
        // With the same incarnation, the order of the two actor systems is unknown.
        liveness.OnHeartbeat(Sign(LoneNode.Second, new Incarnation(5, 1)) with { AkkaUid = 4 }, Now);
        Assert.False(liveness.IsSuperseded(LoneNode.Second, 2));
    }

    [Fact]
    public void Suspicions_that_exceed_one_heartbeat_should_be_sent_in_rotation()
    {
        var settings = new LivenessSettings(250, 2000, 1000);
        var cluster = Guid.NewGuid();
        var members = Enumerable.Range(1, 700).Select(id => new ReplicaId((ulong)id)).ToList();
        var speaker = new Liveness(members[0], 1, settings);
        var hearer = new Liveness(members[1], 1, settings);
        speaker.Use(cluster, members, 0);
        hearer.Use(cluster, members, 0);
        long now = 0;
        for (; now <= 4000; now += 250) speaker.Tick(now);
        hearer.Tick(now - 250);
        for (var turn = 0; turn < 4; turn++, now += 250)
        {
            var heartbeat = speaker.HeartbeatFor(members[1], now);
            Assert.InRange(heartbeat.Suspicions.Length, 1, SignOfLife.SuspicionLimit);
            Assert.True(heartbeat.IsPartial);
            hearer.OnHeartbeat(heartbeat, now);
        }

        hearer.Tick(now);
        Assert.Equal(698, hearer.AllHealth.Count(health => health.Witnesses.Contains(members[0])));
    }

    private long Now => Monotonic.Milliseconds(_node.Time);

    private void Tick(TimeSpan later)
    {
        _node.Time.Advance(later);
        foreach (var peer in _node.Parts.Peers.States) _node.Parts.Peers.Liveness.Lane(peer.Key, peer.Value.IsOpen, Now);
        _node.Parts.Peers.Liveness.Tick(Now, _node.Time.GetUtcNow());
    }

    private void Hear(ReplicaId from, params ImmutableArray<Suspicion> suspicions) =>
        _node.Parts.Peers.Liveness.OnHeartbeat(Sign(from, new Incarnation(1, 0)) with { Suspicions = suspicions }, Now);

    private void Hear(ReplicaId from, Incarnation incarnation) => _node.Parts.Peers.Liveness.OnHeartbeat(Sign(from, incarnation), Now);

    private SignOfLife Sign(ReplicaId from, Incarnation incarnation) => new(_node.Document.ClusterId, from, incarnation, 1, Now);

    public void Dispose() => _node.Dispose();
}
