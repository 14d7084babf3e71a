namespace AkkaKv.Protocol.Tests;

public sealed class ClientWatchesTests
{
    private static readonly WatchBatch Batch = new([new WatchCaughtUp()], "token");

    private FakeNodes _nodes = FakeNodes.Linked(new AkkaKvClientOptions { RequestsInFlight = 1 }, "a:1", "b:1");

    private ClientWatches Watches => _nodes.Dispatcher.Watches;

    [Fact]
    public void Node_should_be_asked_for_a_batch_only_after_the_consumer_has_taken_the_last_one()
    {
        var watch = Start();
        var sent = _nodes.Next<WatchKeys>();
        _nodes.Respond(sent, Batch);
        _nodes.Respond(sent, Batch with { ResumeToken = "not requested" });
        Assert.Empty(_nodes.TakeSent());
        Assert.Equal("token", Assert.IsType<WatchBatch>(Assert.Single(Replies(watch))).ResumeToken);

        Watches.Continue(watch, _nodes.Dispatcher.Now);
        _nodes.Dispatcher.Pump();
        Assert.Equal(sent with { Message = new ContinueWatch() }, _nodes.Next<ContinueWatch>());
        Watches.Cancel(watch);
        _nodes.Dispatcher.Pump();
        Assert.Equal(sent with { Message = new CancelWatch() }, _nodes.Next<CancelWatch>());
    }

    [Fact]
    public void Idle_watch_should_not_hold_up_requests_and_should_fail_only_when_progress_is_overdue()
    {
        var watch = Start();
        _nodes.Next<WatchKeys>();
        _nodes.AdvanceWith(70_000, "a:1", "b:1");
        Assert.Empty(Replies(watch));
        _ = _nodes.Get(0, 2);
        _nodes.Respond(_nodes.Next<Get>(), new NotFound(default));

        _nodes.AdvanceWith(70_000, "a:1", "b:1");
        Assert.IsType<NotReady>(Assert.Single(Replies(watch)));
        _nodes.Next<CancelWatch>();
    }

    [Fact]
    public void Watch_at_a_silent_node_should_fail_and_its_next_attempt_should_use_another_node()
    {
        var watch = Start();
        var silent = _nodes.Next<WatchKeys>().Node;
        var other = silent == "a:1" ? "b:1" : "a:1";
        _nodes.AdvanceWith(3000, other);
        Assert.True(Assert.IsType<NotReady>(Assert.Single(Replies(watch))).IsTransient);

        _nodes.TakeSent();
        Start(watch.Link);
        Assert.Equal(other, _nodes.Next<WatchKeys>().Node);
    }

    [Fact]
    public void Watch_should_wait_for_a_lane_that_is_about_to_open_but_not_for_one_that_is_blocked()
    {
        _nodes = new FakeNodes("http://proxy");
        _nodes.RespondToProbe();
        var watch = Start();
        _nodes.RespondToBatch(FakeNodes.RingOf(1, "a:1"));
        Assert.Null(watch.Link);

        _nodes.AdvanceWith(600);
        Assert.IsType<HttpLink>(watch.Link);
        Assert.True(watch.Replies.Completion.IsCompleted);
    }

    private PendingWatch Start(NodeLink? previous = null)
    {
        var watch = new PendingWatch(ProtocolCodec.Encode(new WatchKeys("key")), default, previous);
        Watches.Start(watch, _nodes.Dispatcher.Now);
        _nodes.Dispatcher.Pump();
        return watch;
    }

    private static IEnumerable<ClientReply> Replies(PendingWatch watch)
    {
        while (watch.Replies.TryRead(out var reply)) yield return reply;
    }
}
