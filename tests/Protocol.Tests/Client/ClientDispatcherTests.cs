namespace AkkaKv.Protocol.Tests;

public class ClientDispatcherTests
{
    private const string A = "10.0.0.1:4053";
    private const string B = "10.0.0.2:4053";

    private static readonly AkkaKvClientOptions Options = new() { Timeout = TimeSpan.FromSeconds(10) };
    private static readonly Written Done = new(default, "e", "v");

    [Fact]
    public void Client_should_learn_the_ring_from_its_contact_and_go_straight_to_the_first_owner()
    {
        var nodes = FakeNodes.Linked(Options, A, B);
        foreach (var (owner, node) in new[] { (0, A), (1, B), (0, A) })
        {
            var put = nodes.Put(owner, 2);
            var outgoing = nodes.Next<Put>();
            Assert.Equal(node, outgoing.Node);
            nodes.Respond(outgoing, Done);
            Assert.IsType<Written>(FakeNodes.ReplyOf(put));
        }
    }

    [Fact]
    public void Rate_limit_should_pause_the_link_and_resend_the_rejected_request_first()
    {
        var nodes = FakeNodes.Linked(Options, A, B);
        var put = nodes.Put(0, 2);
        var first = nodes.Next<Put>();
        var limited = new RateLimited(TimeSpan.FromMilliseconds(300));
        nodes.Respond(first, limited);
        var impatient = nodes.Put(0, 2, TimeSpan.FromMilliseconds(100));
        for (var count = 0; count < 100; count++) _ = nodes.Get(0, 2);

        nodes.AdvanceWith(250, A, B);
        Assert.Empty(nodes.TakeSent());
        Assert.Equal(limited, FakeNodes.ReplyOf(impatient));

        nodes.AdvanceWith(100, A, B);
        var resent = nodes.TakeSent();
        Assert.Equal(8, resent.Count);
        Assert.Equal(FakeNodes.IdOf(first), FakeNodes.IdOf(resent[0]));
        nodes.Respond(resent[0], Done);
        Assert.IsType<Written>(FakeNodes.ReplyOf(put));
    }

    [Fact]
    public void Client_without_a_ring_should_use_any_node()
    {
        var nodes = new FakeNodes(Options, A, B);
        var put = nodes.Put(0, 2);
        Assert.Empty(nodes.TakeSent());
        nodes.Welcome(B);
        nodes.Advance(TimeSpan.FromMilliseconds(ClusterChoice.StartupWaitMilliseconds));
        var outgoing = nodes.TakeSent();
        Assert.Equal([typeof(ClientRingQuery), typeof(Put)], outgoing.Select(one => one.Message.GetType()).OrderBy(type => type.Name));
        nodes.Respond(outgoing.Single(one => one.Message is Put), Done);
        Assert.IsType<Written>(FakeNodes.ReplyOf(put));
    }

    [Fact]
    public void Response_with_a_newer_epoch_should_refresh_the_ring()
    {
        var nodes = FakeNodes.Linked(Options, A, B);
        _ = nodes.Put(0, 2);
        nodes.Epoch = 2;
        nodes.Respond(nodes.Next<Put>(), Done);

        nodes.Respond(nodes.Next<ClientRingQuery>(), FakeNodes.RingOf(2, B, A));
        Assert.Equal(2, nodes.Dispatcher.Links.RingEpoch);
        _ = nodes.Put(0, 2);
        Assert.Equal(B, nodes.Next<Put>().Node);
    }

    [Fact]
    public void Contact_that_owns_nothing_should_be_closed_once_an_owner_is_connected()
    {
        const string contact = "seed:4053";
        var nodes = new FakeNodes(Options, contact);
        nodes.Welcome(contact);
        nodes.Respond(nodes.Next<ClientRingQuery>(), FakeNodes.RingOf(1, A, B));
        var put = nodes.Put(0, 2);
        var outgoing = nodes.Next<Put>();
        nodes.Welcome(A);

        // The link stays open while it has requests in flight.
        nodes.Advance(TimeSpan.FromSeconds(1));
        nodes.Respond(outgoing, Done);
        Assert.IsType<Written>(FakeNodes.ReplyOf(put));
        nodes.Advance(TimeSpan.FromSeconds(10));
        Assert.Equal([B], nodes.Hellos.Keys);

        nodes.Lose(A);
        nodes.Advance(TimeSpan.FromSeconds(10));
        Assert.Equal([A, B, contact], nodes.Hellos.Keys.Order());
    }

    [Fact]
    public void Node_that_leaves_the_ring_should_be_closed_and_its_requests_rerouted()
    {
        var nodes = FakeNodes.Linked(Options, A, B);
        _ = nodes.Put(1, 2);
        var atB = nodes.Next<Put>();
        nodes.Epoch = 2;
        var get = nodes.Get(0, 2);
        nodes.Respond(nodes.Next<Get>(), new NotFound(default));
        Assert.IsType<NotFound>(FakeNodes.ReplyOf(get));
        nodes.Respond(nodes.Next<ClientRingQuery>(), FakeNodes.RingOf(2, A));

        var again = nodes.Next<Put>();
        Assert.Equal((A, FakeNodes.IdOf(atB).AsRetry()), (again.Node, FakeNodes.IdOf(again)));
    }

    [Fact]
    public void Write_whose_response_is_lost_should_be_retried_on_the_next_owner()
    {
        var nodes = FakeNodes.Linked(Options, A, B);
        var put = nodes.Put(0, 2);
        var first = nodes.Next<Put>();
        nodes.Advance(Options.AnswerLimit);
        Assert.Empty(nodes.TakeSent());
        nodes.Advance(TimeSpan.FromMilliseconds(40));

        var again = nodes.Next<Put>();
        Assert.Equal((B, FakeNodes.IdOf(first).AsRetry()), (again.Node, FakeNodes.IdOf(again)));
        nodes.Respond(first, new Overloaded(TimeSpan.Zero));
        Assert.False(put.IsCompleted);
        nodes.Respond(again, Done);
        Assert.IsType<Written>(FakeNodes.ReplyOf(put));
    }

    [Fact]
    public void Failed_retry_after_a_lost_node_should_report_an_unknown_outcome()
    {
        var nodes = FakeNodes.Linked(Options, A, B);
        var put = nodes.Put(0, 2);
        var first = nodes.Next<Put>();
        nodes.Lose(A);
        var again = nodes.Next<Put>();
        Assert.Equal((B, FakeNodes.IdOf(first).AsRetry()), (again.Node, FakeNodes.IdOf(again)));

        // The first node may have applied the write, so the outcome is unknown.
        nodes.Respond(again, new TooManySiblings(100));
        Assert.IsType<RequestTimeout>(FakeNodes.ReplyOf(put));
    }

    [Fact]
    public void Rejected_write_should_back_off_and_go_to_another_owner_without_the_retry_flag()
    {
        RequestFailure[] refusals = [new NotReady("x"), new StaleRing(1), new Overloaded(TimeSpan.FromMilliseconds(50)), new NotEnoughReplicas(2, 1)];
        foreach (var refusal in refusals)
        {
            var nodes = FakeNodes.Linked(Options, A, B);
            var put = nodes.Put(0, 2);
            var first = nodes.Next<Put>();
            nodes.Respond(first, refusal);
            Assert.DoesNotContain(nodes.TakeSent(), outgoing => outgoing.Message is Put);
            nodes.Advance(TimeSpan.FromMilliseconds(60));

            var again = nodes.Next<Put>();
            Assert.Equal((B, FakeNodes.IdOf(first)), (again.Node, FakeNodes.IdOf(again)));
            nodes.Respond(again, Done);
            Assert.IsType<Written>(FakeNodes.ReplyOf(put));
        }
    }

    [Fact]
    public void Outage_should_be_reported_before_the_timeout_when_other_nodes_confirm_it()
    {
        var nodes = FakeNodes.Linked(Options, A, B);
        var outage = new NotEnoughReplicas(2, 1) { Outage = "n4 and n5 are down." };
        var put = nodes.Put(0, 2);
        foreach (var node in new[] { A, B, A })
        {
            var attempt = nodes.Next<Put>();
            Assert.Equal(node, attempt.Node);
            nodes.Respond(attempt, outage);
            nodes.Advance(TimeSpan.FromMilliseconds(60));
        }

        Assert.Equal(outage, FakeNodes.ReplyOf(put));
    }

    [Fact]
    public void Overload_should_be_reported_immediately_when_the_retry_budget_is_spent()
    {
        var nodes = FakeNodes.Linked(Options, A, B);
        for (var count = 0; count < RetryBudget.Burst; count++)
        {
            var tried = nodes.Put(0, 2);
            nodes.Respond(nodes.Next<Put>(), new Overloaded(TimeSpan.Zero));
            Assert.False(tried.IsCompleted);
        }

        var put = nodes.Put(0, 2);
        nodes.Respond(nodes.Next<Put>(), new Overloaded(TimeSpan.FromMilliseconds(70)));
        Assert.Equal(TimeSpan.FromMilliseconds(70), Assert.IsType<Overloaded>(FakeNodes.ReplyOf(put)).RetryAfter);
    }

    [Fact]
    public void Overloaded_node_should_be_avoided_for_its_retry_after_time()
    {
        var nodes = FakeNodes.Linked(Options, A, B);
        _ = nodes.Put(0, 2);
        nodes.Respond(nodes.Next<Put>(), new Overloaded(TimeSpan.FromMilliseconds(500)));
        _ = nodes.Get(0, 2);
        Assert.Equal(B, nodes.Next<Get>().Node);
        nodes.Advance(TimeSpan.FromMilliseconds(520));
        nodes.TakeSent();
        _ = nodes.Get(0, 2);
        Assert.Equal(A, nodes.Next<Get>().Node);
    }

    [Fact]
    public void Definite_response_should_not_be_retried()
    {
        RequestFailure[] definite = [new PreconditionFailed("", ""), new BadContext("x"), new RequestTimeout(1, 2), new TooManySiblings(100)];
        var nodes = FakeNodes.Linked(Options, A, B);
        foreach (var failure in definite)
        {
            var put = nodes.Put(0, 2);
            nodes.Respond(nodes.Next<Put>(), failure);
            Assert.Equal(failure, FakeNodes.ReplyOf(put));
        }
    }

    [Fact]
    public void Requests_over_the_in_flight_limit_should_wait_for_a_response()
    {
        var nodes = FakeNodes.Linked(Options with { RequestsInFlight = 2 }, A, B);
        for (var i = 0; i < 3; i++) _ = nodes.Put(0, 2);
        var outgoing = nodes.TakeSent();
        Assert.Equal(2, outgoing.Count);
        nodes.Respond(outgoing[1], Done);
        nodes.Next<Put>();
    }

    [Fact]
    public void Requests_for_a_full_lane_should_wait_for_it_in_order_and_hold_up_no_others()
    {
        // One frame is in flight, and one request is queued behind it.
        var nodes = FakeNodes.Linked(Options with { Lane = new LaneSettings { WindowBytes = 1, QueueBytes = 150 } }, A, B);
        nodes.AcknowledgeFrames(A);
        var ended = nodes.Put(0, 2, TimeSpan.FromMilliseconds(100));
        var (second, third) = (nodes.Get(0, 2), nodes.Put(0, 2));
        Assert.Equal(A, nodes.Next<Put>().Node);
        _ = nodes.Put(1, 2);
        Assert.Equal(B, nodes.Next<Put>().Node);

        nodes.Advance(TimeSpan.FromMilliseconds(100));
        Assert.IsType<RequestTimeout>(FakeNodes.ReplyOf(ended));
        nodes.AcknowledgeFrames(A);
        var outgoing = nodes.TakeSent();
        Assert.Equal([typeof(Get), typeof(Put)], outgoing.Select(one => one.Message.GetType()));
        nodes.Respond(outgoing[0], new NotFound(default));
        nodes.Respond(outgoing[1], Done);
        Assert.IsType<NotFound>(FakeNodes.ReplyOf(second));
        Assert.IsType<Written>(FakeNodes.ReplyOf(third));
    }

    [Fact]
    public void Request_should_end_at_its_deadline_whether_sent_or_waiting()
    {
        var nodes = FakeNodes.Linked(Options with { RequestsInFlight = 1 }, A, B);
        var sent = nodes.Put(0, 2, TimeSpan.FromMilliseconds(200));
        var waiting = nodes.Put(0, 2, TimeSpan.FromMilliseconds(100));
        nodes.Advance(TimeSpan.FromMilliseconds(100));
        Assert.IsType<RequestTimeout>(FakeNodes.ReplyOf(waiting));
        Assert.False(sent.IsCompleted);
        nodes.Advance(TimeSpan.FromMilliseconds(100));
        Assert.IsType<RequestTimeout>(FakeNodes.ReplyOf(sent));
    }

    [Fact]
    public async Task Canceled_request_should_free_its_slot()
    {
        var nodes = FakeNodes.Linked(Options with { RequestsInFlight = 1 }, A, B);
        using var cancellation = new CancellationTokenSource();
        var cancelled = nodes.Begin(new Get("k"), null, cancellation.Token);
        nodes.TakeSent();
        _ = nodes.Get(0, 2);
        Assert.Empty(nodes.TakeSent());

        await cancellation.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => cancelled);
        nodes.Advance(TimeSpan.FromMilliseconds(20));
        nodes.Next<Get>();
    }

    [Fact]
    public void Silent_node_should_be_disconnected_and_reconnected()
    {
        var nodes = FakeNodes.Linked(Options, A, B);
        _ = nodes.Put(0, 2);
        nodes.TakeSent();
        nodes.Time.Advance(Options.SilenceLimit + TimeSpan.FromMilliseconds(1));
        nodes.Dispatcher.Tick();
        Assert.Empty(nodes.TakeSent());
        nodes.Time.Advance(TimeSpan.FromSeconds(1));
        nodes.Dispatcher.Tick();
        nodes.Welcome(B);
        Assert.Contains(nodes.TakeSent(), outgoing => outgoing is { Node: B, Message: Put });
    }
}
