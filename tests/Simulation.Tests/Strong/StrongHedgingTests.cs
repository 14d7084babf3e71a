using AkkaKv.Protocol;

namespace AkkaKv.Simulation.Tests;

/// <summary>Strong requests work around slow replicas. A is the coordinator, and the key's replicas are B, C and A, in that order.</summary>
public sealed class StrongHedgingTests
{
    private const int HedgeAfterMilliseconds = 50;

    private static readonly ReplicaId A = new(1);
    private static readonly ReplicaId B = new(2);
    private static readonly ReplicaId C = new(3);

    private readonly ScriptedRegisters _scripted;
    private readonly string _key;

    public StrongHedgingTests()
    {
        var cluster = new ScriptedCluster();
        _key = cluster.KeyOf("B", "C", "A");
        _scripted = new ScriptedRegisters(cluster.Simulation.Ring, HedgeAfterMilliseconds);
        _scripted.Send(new Put(_key, "a") { WriteId = new WriteId(Guid.Empty, 1) });
        _scripted.Answer(A, B, C);
    }

    private IEnumerable<ReplicaId> Pending => _scripted.Asks.Select(ask => ask.Owner);

    [Fact]
    public void Read_should_go_to_the_local_replica_and_one_other()
    {
        var read = _scripted.Send(new Get(_key));
        Assert.Equal([A, B], Pending);
        _scripted.Answer(A, B);
        Assert.IsType<Found>(Assert.Single(read));
        _scripted.Wait(HedgeAfterMilliseconds);
        Assert.Empty(Pending);
    }

    [Fact]
    public void Read_should_go_to_the_other_replicas_as_soon_as_one_fails()
    {
        var read = _scripted.Send(new Get(_key));
        _scripted.Coordinator.OnPeerLost(B);
        _scripted.Answer(A, C);
        Assert.IsType<Found>(Assert.Single(read));
    }

    [Fact]
    public void Silent_replica_should_delay_one_read_and_then_be_avoided_for_a_while()
    {
        var read = _scripted.Send(new Get(_key));
        _scripted.Lose(B);
        _scripted.Answer(A, C);
        Assert.Empty(read);
        _scripted.Wait(HedgeAfterMilliseconds);
        _scripted.Answer(C);
        Assert.IsType<Found>(Assert.Single(read));

        _scripted.Send(new Get(_key));
        Assert.Equal([A, C], Pending);
        _scripted.Answer(A, C);

        _scripted.Wait(TimeSpan.MillisecondsPerMinute);
        _scripted.Send(new Get(_key));
        Assert.Equal([A, B], Pending);
    }

    [Fact]
    public void Rejected_round_should_not_wait_long_for_a_hung_replica()
    {
        var hung = _scripted.Another();
        hung.Send(new Put(_key, "b") { WriteId = new WriteId(Guid.Empty, 2) });
        // The first ballot is too low. Only C receives the second one.
        hung.Answer(A, B, C);
        hung.Wait(10);
        hung.AnswerInVain(C);

        var write = _scripted.Send(new Put(_key, "c") { WriteId = new WriteId(Guid.Empty, 3) });
        _scripted.Answer(A, C);
        Assert.Empty(write);
        _scripted.Wait(HedgeAfterMilliseconds);
        _scripted.Wait(10);
        _scripted.Answer(A, C);
        Assert.IsType<Written>(Assert.Single(write));
    }

    [Fact]
    public void Read_with_a_short_timeout_should_hedge_before_its_deadline()
    {
        _scripted.Coordinator.Start(new RegisterCall(new Get(_key), _ => { }) { Deadline = _scripted.Coordinator.Now + 20 });
        _scripted.Wait(10);
        Assert.Equal([A, B, C], Pending);
    }
}
