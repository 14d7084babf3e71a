using AkkaKv.Protocol;

namespace AkkaKv.Node.Tests;

public sealed class PublishQueueTests
{
    private static readonly ReplicaRefusal TimedOut = new(RefusalReason.Expired, "the request timed out");

    private readonly PublishQueue _queue = new();

    [Fact]
    public async Task Messages_that_arrive_during_a_round_trip_should_share_the_next_one()
    {
        var first = Publish(1);
        Assert.Single(_queue.TakeBatch());
        var (second, third) = (Publish(2), Publish(3));

        Assert.Equal(0, _queue.Complete(new ChannelCounts([5])));
        Assert.Equal((true, false), (first.IsCompleted, second.IsCompleted));
        Assert.Equal([2, 3], _queue.TakeBatch().Select(message => message.Payload.Length));
        _queue.Complete(new ChannelCounts([6, 7]));
        Assert.Equal(new long[] { 5, 6, 7 }, await Task.WhenAll(first, second, third));
    }

    [Fact]
    public void Large_messages_should_travel_in_separate_batches()
    {
        _ = Publish(1024 * 1024);
        _ = Publish(1024 * 1024);
        Assert.Single(_queue.TakeBatch());
        Assert.True(_queue.HasQueued);
    }

    [Fact]
    public async Task Failed_batch_should_count_no_receivers_and_not_be_resent()
    {
        var lost = Publish(1);
        _queue.TakeBatch();
        Assert.Equal(1, _queue.Complete(TimedOut));
        Assert.Equal(0, await lost);
        Assert.False(_queue.HasQueued);
    }

    [Fact]
    public void Publishers_should_not_wait_for_an_overdue_broker_until_it_responds()
    {
        var inFlight = Publish(1);
        _queue.TakeBatch();
        var queued = Publish(2);

        Assert.Equal(0, _queue.MarkOverdue());
        Assert.True(inFlight.IsCompleted && queued.IsCompleted && Publish(3).IsCompleted);
        _queue.Complete(TimedOut);
        Assert.True(Publish(4).IsCompleted);
        Assert.Equal([2, 3, 4], _queue.TakeBatch().Select(message => message.Payload.Length));
        _queue.Complete(new ChannelCounts([1, 1, 1]));
        Assert.False(Publish(5).IsCompleted);
    }

    [Fact]
    public void Backlog_of_an_overdue_broker_should_be_bounded()
    {
        const int Megabyte = 1024 * 1024;
        for (var i = 0; i < 11; i++) _ = Publish(Megabyte);
        _queue.TakeBatch();

        Assert.Equal(3, _queue.MarkOverdue());
        Assert.False(_queue.TryAdd(new ChannelMessage(default, new byte[Megabyte]), new Publication()));
    }

    private Task<long> Publish(int bytes)
    {
        var publication = new Publication();
        Assert.True(_queue.TryAdd(new ChannelMessage("channel"u8.ToArray(), new byte[bytes]), publication));
        publication.Report(0);
        return publication.Task;
    }
}
