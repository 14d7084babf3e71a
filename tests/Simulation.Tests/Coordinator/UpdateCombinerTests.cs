using AkkaKv.Protocol;

namespace AkkaKv.Simulation.Tests;

public sealed class UpdateCombinerTests
{
    private const long Deadline = 5_000;

    private static readonly Updated Done = new(default, default, "", "");

    private int _rowBytes;
    private readonly UpdateCombiner _combiner;

    public UpdateCombinerTests()
    {
        _combiner = new UpdateCombiner(_ => _rowBytes, waitingLimit: 4);
        Assert.False(_combiner.TryHold(Add(1)));
        Assert.False(_combiner.TryHold(Add(2)));
    }

    [Fact]
    public void Waiting_updates_should_run_as_one_write_and_share_its_response()
    {
        Hold(3, 4, 5);
        Assert.False(_combiner.TryTake(now: 1_000, out _));

        var write = Finish(1).Single();
        Assert.Equal((3UL, 2), (write.Ticket, write.Update.Followers.Length));
        Assert.True(_combiner.OnResponse(3, Done, out var followers));
        Assert.Equal([4UL, 5UL], followers.Select(follower => follower.Ticket));
    }

    [Fact]
    public void Updates_of_a_rejected_write_should_run_again_separately()
    {
        Hold(3, 4);
        Finish(1);

        Assert.False(_combiner.OnResponse(3, new UnfitValue(UnfitValueReason.Overflow), out _));
        var again = TakeAll().Concat(Finish(2));
        Assert.Equal([(3UL, 0), (4UL, 0)], again.Select(write => (write.Ticket, write.Update.Followers.Length)));
        Assert.True(_combiner.OnResponse(3, new UnfitValue(UnfitValueReason.Overflow), out var followers));
        Assert.Empty(followers);
    }

    [Fact]
    public void Updates_of_a_large_value_should_run_one_per_write()
    {
        _rowBytes = UpdateCombiner.WorkBytes;
        Hold(3, 4);
        Assert.Empty(Finish(1).Single().Update.Followers);
        Assert.Equal(4UL, Finish(2).Single().Ticket);
    }

    [Fact]
    public void Update_should_not_wait_for_writes_that_it_cannot_share()
    {
        var update = Add(3).Update;
        Assert.False(_combiner.TryHold(Add(3) with { Update = update with { W = Consistency.All } }));
        Assert.False(_combiner.TryHold(Add(4) with { Update = update with { WriteId = update.WriteId!.Value.AsRetry() } }));
    }

    [Fact]
    public void Expired_update_should_not_join_a_write()
    {
        Assert.True(_combiner.TryHold(Add(3) with { Deadline = 100 }));
        Hold(4);
        Assert.Empty(Finish(1).Single().Update.Followers);
    }

    [Fact]
    public void Update_should_run_alone_when_too_many_wait()
    {
        Hold(3, 4, 5, 6);
        Assert.False(_combiner.TryHold(Add(7)));
    }

    private static QueuedUpdate Add(ulong ticket) =>
        new(ticket, new UpdateCounter("likes", 1) { WriteId = new WriteId(Guid.AllBitsSet, ticket) }, Deadline);

    private void Hold(params ulong[] tickets) => Assert.All(tickets, ticket => Assert.True(_combiner.TryHold(Add(ticket))));

    /// <summary>Returns the writes that start next.</summary>
    private List<QueuedUpdate> Finish(ulong ticket)
    {
        Assert.True(_combiner.OnResponse(ticket, Done, out _));
        return TakeAll();
    }

    private List<QueuedUpdate> TakeAll()
    {
        List<QueuedUpdate> writes = [];
        while (_combiner.TryTake(now: 1_000, out var write)) writes.Add(write);
        return writes;
    }
}
