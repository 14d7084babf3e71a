using AkkaKv.Protocol;

namespace AkkaKv.Node.Tests;

public sealed class RegisterTallyTests
{
    [Fact]
    public void Error_should_say_that_replicas_are_read_only()
    {
        ReplicaId[] owners = [new(1), new(2), new(3)];
        var tally = new RegisterTally();
        tally.Begin(new Ring(Rings.Of(owners)).MajorityOf(0));

        foreach (var owner in owners[1..]) tally.Add(owner, new ReplicaRefusal(RefusalReason.ReadOnly, "no space"));

        Assert.Matches("^Error NOREPLICAS .* disk is full", RedisFailures.ToError(tally.Failure!, isWrite: true).ToString());
    }

    [Theory]
    [InlineData(1, typeof(RequestTimeout))]
    [InlineData(2, typeof(NotEnoughReplicas))]
    public void Slow_replica_should_not_be_reported_as_unreachable(int unreachable, Type failure)
    {
        ReplicaId[] owners = [new(1), new(2), new(3)];
        var tally = new RegisterTally();
        tally.Begin(new Ring(Rings.Of(owners)).MajorityOf(0));
        tally.Add(owners[0], new ReplicaRecord(0, default));
        foreach (var owner in owners.TakeLast(unreachable)) tally.Add(owner, new ReplicaRefusal(RefusalReason.Unreachable, "it is down"));

        tally.Close();

        Assert.IsType(failure, tally.Failure);
    }
}
