using System.Text;
using AkkaKv.Protocol;

namespace AkkaKv.Simulation.Tests;

/// <summary>Only one replica returns a large record. A is the coordinator, and the key's replicas are B, C and A, in that order.</summary>
public sealed class LargeRegisterTests
{
    private const int HedgeAfterMilliseconds = 50;

    private static readonly ReplicaId A = new(1);
    private static readonly ReplicaId B = new(2);
    private static readonly ReplicaId C = new(3);

    private readonly ScriptedRegisters _scripted;
    private readonly string _key;

    public LargeRegisterTests()
    {
        var cluster = new ScriptedCluster();
        _key = cluster.KeyOf("B", "C", "A");
        _scripted = new ScriptedRegisters(cluster.Simulation.Ring, HedgeAfterMilliseconds);
        _scripted.Send(Write(1));
        _scripted.Answer(A, B, C);
        _scripted.RecordSenders.Clear();
    }

    [Fact]
    public void Read_should_take_the_record_only_from_the_local_replica()
    {
        var read = _scripted.Send(new Get(_key));
        _scripted.Answer(B);
        _scripted.Answer(A);

        Assert.Equal(ValueOf(1), Shown(read));
        Assert.Equal([A], _scripted.RecordSenders);
    }

    [Fact]
    public void Prepare_should_take_the_record_only_from_the_local_replica()
    {
        _scripted.Restart();
        _scripted.Coordinator.SkipRoundsUpTo(100);

        var write = _scripted.Send(Write(2));
        _scripted.Answer(A, B);

        Assert.IsType<Written>(Assert.Single(write));
        Assert.Equal([A], _scripted.RecordSenders);
    }

    [Fact]
    public void Read_should_return_a_write_that_the_local_replica_has_missed()
    {
        _scripted.Send(Write(2));
        _scripted.Lose(A);
        _scripted.Answer(B, C);

        var read = _scripted.Send(new Get(_key));
        _scripted.Answer(A, B);

        Assert.Equal(ValueOf(2), Shown(read));
    }

    [Fact]
    public void Read_should_not_need_a_local_replica_that_hangs()
    {
        var read = _scripted.Send(new Get(_key));
        _scripted.Lose(A);
        _scripted.Answer(B);
        Assert.Empty(read);

        _scripted.Wait(HedgeAfterMilliseconds);
        _scripted.Answer(C);

        Assert.Equal(ValueOf(1), Shown(read));
        Assert.Equal([C], _scripted.RecordSenders);
    }

    [Fact]
    public void Write_should_not_wait_for_the_record_of_a_local_replica_that_hangs()
    {
        _scripted.Restart();
        _scripted.Coordinator.SkipRoundsUpTo(100);

        var write = _scripted.Send(Write(2));
        _scripted.Answer(B, C);

        Assert.IsType<Written>(Assert.Single(write));
        Assert.Equal([B], _scripted.RecordSenders);
    }

    [Fact]
    public void Settling_should_fetch_one_copy_of_a_record_that_the_local_replica_lacks()
    {
        _scripted.Forget(A);
        List<RequestFailure?> outcomes = [];

        _scripted.Coordinator.Settle(Encoding.UTF8.GetBytes(_key), outcomes.Add);
        _scripted.Answer(A, B, C);

        Assert.Null(Assert.Single(outcomes));
        Assert.Equal([B], _scripted.RecordSenders);
    }

    private static string ValueOf(int write) => new((char)('0' + write), 8_000);

    private static string Shown(List<ClientReply> replies) =>
        Encoding.UTF8.GetString(Assert.Single(Assert.IsType<Found>(Assert.Single(replies)).Versions).Value.Span);

    private Put Write(int number) => new(_key, ValueOf(number)) { WriteId = new WriteId(Guid.Empty, (ulong)number) };
}
