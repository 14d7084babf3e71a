namespace AkkaKv.Node.Tests;

public sealed class WaitQueueTests
{
    private readonly List<string> _started = [];
    private readonly List<string> _expired = [];
    private readonly WaitQueue<string> _queue;

    public WaitQueueTests() =>
        _queue = new(request => request != "blocked", (request, _) => _started.Add(request), (request, _) => _expired.Add(request));

    [Fact]
    public void Requests_should_start_in_order_and_expired_ones_should_not_use_up_the_limit()
    {
        _queue.Add("late", deadline: 5, bytes: 1);
        _queue.Add("first", deadline: 6, bytes: 10);
        _queue.Add("second", deadline: 6, bytes: 100);

        _queue.Advance(now: 5, limit: 1);

        Assert.Equal(["late"], _expired);
        Assert.Equal(["first"], _started);
        Assert.Equal(("second", 1, 100), (_queue.First, _queue.Count, _queue.Bytes));
    }

    [Fact]
    public void Request_without_room_should_hold_back_later_ones_until_it_expires()
    {
        _queue.Add("blocked", deadline: 5);
        _queue.Add("next", deadline: 9);

        _queue.Advance(now: 4);
        Assert.Empty(_started);

        _queue.Advance(now: 5);
        Assert.Equal(["blocked"], _expired);
        Assert.Equal(["next"], _started);
    }
}
