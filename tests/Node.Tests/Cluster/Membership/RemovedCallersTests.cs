using AkkaKv.Protocol;

namespace AkkaKv.Node.Tests;

public sealed class RemovedCallersTests
{
    private static readonly ReplicaId Member = new(1);
    private static readonly ReplicaId Removed = new(4);
    private static readonly ReplicaId Spare = new(5);

    private readonly RemovedCallers _callers = new();
    private readonly Ring _ring = new(RingChange.Apply(
        Rings.Of(Member, new ReplicaId(2), new ReplicaId(3), Removed), [new RemoveEdit("n4") { Replica = Removed }]));

    [Fact]
    public void Connection_should_be_closed_after_ten_seconds_of_queries() =>
        Assert.Equal([10, 25], ClosingTimes(Removed, 0, 5, 10, 15, 20, 25));

    [Fact]
    public void Query_after_a_closed_connection_should_always_be_answered() =>
        Assert.Equal([20, 60], ClosingTimes(Removed, 0, 20, 40, 60));

    [Fact]
    public void Connections_to_members_and_spares_should_stay_open()
    {
        Assert.Empty(ClosingTimes(Member, 0, 20));
        Assert.Empty(ClosingTimes(Spare, 0, 20));
    }

    private List<int> ClosingTimes(ReplicaId caller, params int[] querySeconds) =>
        [.. querySeconds.Where(second => _callers.OnQuery(_ring, caller, second * 1000L))];
}
