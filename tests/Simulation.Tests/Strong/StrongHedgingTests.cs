using AkkaKv.Protocol;

namespace AkkaKv.Simulation.Tests;

/// <summary>Strong requests work around slow replicas. A is the coordinator, and the key's replicas are B, C and A, in that order.</summary>
public sealed class StrongHedgingTests
{
    private const int HedgeAfterMilliseconds = 50;

    private static readonly ReplicaId A = new(1);
    private static readonly ReplicaId B = new(2);
    private static readonly ReplicaId C = new(3);

    private readonly RegisterHand _hand;
    private readonly string _key;

    public StrongHedgingTests()
    {
        var cluster = new ScriptedCluster();
        _key = cluster.KeyOf("B", "C", "A");
        _hand = new RegisterHand(cluster.Simulation.Ring, HedgeAfterMilliseconds);
        _hand.Send(new Put(_key, "a") { WriteId = new WriteId(Guid.Empty, 1) });
        _hand.Answer(A, B, C);
    }

    private IEnumerable<ReplicaId> Pending => _hand.Asks.Select(ask => ask.Owner);

    [Fact]
    public void Read_should_go_to_the_local_replica_and_one_other()
    {
        var read = _hand.Send(new Get(_key));
        Assert.Equal([A, B], Pending);
        _hand.Answer(A, B);
        Assert.IsType<Found>(Assert.Single(read));
        _hand.Wait(HedgeAfterMilliseconds);
        Assert.Empty(Pending);
    }

    [Fact]
    public void Read_should_go_to_the_other_replicas_as_soon_as_one_fails()
    {
        var read = _hand.Send(new Get(_key));
        _hand.Coordinator.OnPeerLost(B);
        _hand.Answer(A, C);
        Assert.IsType<Found>(Assert.Single(read));
    }

    [Fact]
    public void Silent_replica_should_delay_one_read_and_then_be_avoided_for_a_while()
    {
        var read = _hand.Send(new Get(_key));
        _hand.Lose(B);
        _hand.Answer(A, C);
        Assert.Empty(read);
        _hand.Wait(HedgeAfterMilliseconds);
        _hand.Answer(C);
        Assert.IsType<Found>(Assert.Single(read));

        _hand.Send(new Get(_key));
        Assert.Equal([A, C], Pending);
        _hand.Answer(A, C);

        _hand.Wait(TimeSpan.MillisecondsPerMinute);
        _hand.Send(new Get(_key));
        Assert.Equal([A, B], Pending);
    }

    [Fact]
    public void Rejected_round_should_not_wait_long_for_a_hung_replica()
    {
        var hung = _hand.Another();
        hung.Send(new Put(_key, "b") { WriteId = new WriteId(Guid.Empty, 2) });
        // The first ballot is too low. Only C receives the second one.
        hung.Answer(A, B, C);
        hung.Wait(10);
        hung.AnswerInVain(C);

        var write = _hand.Send(new Put(_key, "c") { WriteId = new WriteId(Guid.Empty, 3) });
        _hand.Answer(A, C);
        Assert.Empty(write);
        _hand.Wait(HedgeAfterMilliseconds);
        _hand.Wait(10);
        _hand.Answer(A, C);
        Assert.IsType<Written>(Assert.Single(write));
    }

    [Fact]
    public void Read_with_a_short_timeout_should_hedge_before_its_deadline()
    {
        _hand.Coordinator.Start(new RegisterCall(new Get(_key), _ => { }) { Deadline = _hand.Coordinator.Now + 20 });
        _hand.Wait(10);
        Assert.Equal([A, B, C], Pending);
    }
}
