namespace AkkaKv.Protocol.Tests;

/// <summary>A is the first owner of the key, and B the second.</summary>
public class ClientHedgingTests
{
    private const string A = "10.0.0.1:4053";
    private const string B = "10.0.0.2:4053";

    private static readonly Written Done = new(default, "e", "v");

    private readonly FakeNodes _nodes = FakeNodes.Linked(new AkkaKvClientOptions(), A, B);

    public ClientHedgingTests()
    {
        for (var count = 0; count < SilenceDetector<LaneLink>.WarmUpRequests; count++)
        {
            _ = _nodes.Put(0, 2);
            _nodes.Respond(_nodes.Next<Put>(), Done);
        }
    }

    [Fact]
    public void Write_at_a_silent_node_should_be_hedged_and_wait_for_the_hedge()
    {
        var (put, first, hedge) = HedgedPut();
        Assert.Equal((B, FakeNodes.IdOf(first).AsRetry()), (hedge.Node, FakeNodes.IdOf(hedge)));
        _nodes.Respond(first, Done);
        Assert.False(put.IsCompleted);
        _nodes.Respond(hedge, Done);
        Assert.IsType<Written>(FakeNodes.ReplyOf(put));
    }

    [Fact]
    public void Reads_should_be_hedged_and_avoid_the_silent_node_until_it_responds()
    {
        var get = _nodes.Get(0, 2);
        _nodes.TakeSent();
        _nodes.AdvanceWith(260, B);
        _nodes.Respond(_nodes.Next<Get>(), new NotFound(default));
        Assert.IsType<NotFound>(FakeNodes.ReplyOf(get));

        _ = _nodes.Get(0, 2);
        Assert.Equal(B, _nodes.Next<Get>().Node);
        _nodes.AdvanceWith(40, A, B);
        _ = _nodes.Get(0, 2);
        Assert.Equal(A, _nodes.Next<Get>().Node);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Rejected_hedge_should_leave_the_outcome_to_the_first_attempt(bool isFirstEarlier)
    {
        var (put, first, hedge) = HedgedPut();
        var failure = new PreconditionFailed("first", "");
        if (isFirstEarlier) _nodes.Respond(first, failure);
        _nodes.Respond(hedge, new PreconditionFailed("hedge", ""));
        if (!isFirstEarlier) _nodes.Respond(first, failure);
        Assert.Equal(failure, FakeNodes.ReplyOf(put));
        Assert.All(_nodes.Dispatcher.Links.All, link => Assert.Equal(0, link.RequestsInFlight));
    }

    [Fact]
    public void Rejected_hedge_should_report_an_unknown_outcome_if_the_silent_node_is_lost()
    {
        var (put, _, hedge) = HedgedPut();
        _nodes.Lose(A);
        _nodes.Respond(hedge, new PreconditionFailed("", ""));
        Assert.IsType<RequestTimeout>(FakeNodes.ReplyOf(put));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Overdue_write_should_be_resent_to_the_same_node(bool mayHaveWritten)
    {
        var put = _nodes.Put(0, 2);
        RequestFailure failure = mayHaveWritten ? new RequestTimeout(0, 2) : new NotReady("delayed");
        var attempt = _nodes.Next<Put>();
        for (var resends = 1; resends <= WriteRetries.OverdueResendLimit + 1; resends++)
        {
            _nodes.Respond(attempt, failure with { IsOverdue = true });
            attempt = _nodes.Next<Put>();
            Assert.Equal((A, mayHaveWritten || resends > WriteRetries.OverdueResendLimit), (attempt.Node, FakeNodes.IdOf(attempt).IsRetry));
        }

        _nodes.Respond(attempt, Done);
        Assert.IsType<Written>(FakeNodes.ReplyOf(put));
    }

    [Fact]
    public void Retry_should_not_be_hedged()
    {
        _ = _nodes.Put(0, 2);
        var first = (Put)_nodes.Next<Put>().Message;
        _ = _nodes.Begin(first with { WriteId = new WriteId(Guid.Empty, 1, IsRetry: true) }, null);
        _nodes.TakeSent();
        _nodes.AdvanceWith(1_000, B);
        Assert.Equal(first.WriteId!.Value.AsRetry(), FakeNodes.IdOf(_nodes.Next<Put>()));
    }

    [Theory]
    [InlineData(A, B)]
    [InlineData]
    public void Slow_request_should_not_be_hedged_if_all_nodes_or_none_respond(params string[] responsive)
    {
        _ = _nodes.Put(0, 2);
        _nodes.TakeSent();
        _nodes.AdvanceWith(1_500, responsive);
        Assert.Empty(_nodes.TakeSent());
    }

    [Fact]
    public void Node_that_withholds_acknowledgments_under_overload_should_not_be_silent()
    {
        _ = _nodes.Put(0, 2);
        _nodes.TakeSent();
        _ = _nodes.Put(0, 2, TimeSpan.FromMilliseconds(1));
        _nodes.Respond(_nodes.Next<Put>(), new Overloaded(TimeSpan.Zero));
        _nodes.AdvanceWith(900, B);
        Assert.Empty(_nodes.TakeSent());
    }

    private (Task<ClientReply> Put, SentRequest First, SentRequest Hedge) HedgedPut()
    {
        var put = _nodes.Put(0, 2);
        var first = _nodes.Next<Put>();
        _nodes.AdvanceWith(200, B);
        Assert.Empty(_nodes.TakeSent());
        _nodes.AdvanceWith(60, B);
        return (put, first, _nodes.Next<Put>());
    }
}
