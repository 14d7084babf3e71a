namespace AkkaKv.Protocol.Tests;

/// <summary>How the client sends and retries changes to counters, sets and maps.</summary>
public sealed class MergeableRoutingTests
{
    private const string A = "10.0.0.1:4053";
    private const string B = "10.0.0.2:4053";

    private static readonly Token Key = Token.Of("views"u8);
    private static readonly Updated Done = new("1"u8.ToArray(), default, "e", "v");
    private static readonly UnfitValue Overflow = new(UnfitValueReason.Overflow) { IsFromOneReplica = true };

    private readonly WriterPool _pool = new(new WriteIdSource());
    private readonly FakeNodes _nodes = FakeNodes.Linked(new AkkaKvClientOptions(), A, B);

    [Fact]
    public void Writer_should_be_reused_after_a_single_attempt()
    {
        var update = Send();
        var sent = _nodes.Next<UpdateCounter>();
        _nodes.Respond(sent, Done);

        var reply = Assert.IsType<Updated>(FakeNodes.ReplyOf(update));
        Assert.Equal(("views", false), (reply.KeyText, reply.IsRetried));
        Assert.Equal(FakeNodes.IdOf(sent).StoredForm.Source, _pool.Take(Key).StoredForm.Source);
    }

    [Fact]
    public void Update_at_a_lost_node_should_be_retried_with_its_id_and_retire_its_writer()
    {
        var update = Send();
        var first = _nodes.Next<UpdateCounter>();
        _nodes.Lose(first.Node);
        var retry = _nodes.Next<UpdateCounter>();
        _nodes.Respond(retry, Done);

        Assert.NotEqual(first.Node, retry.Node);
        Assert.Equal(FakeNodes.IdOf(first).AsRetry(), FakeNodes.IdOf(retry));
        Assert.True(Assert.IsType<Updated>(FakeNodes.ReplyOf(update)).IsRetried);
        Assert.NotEqual(FakeNodes.IdOf(first).StoredForm.Source, _pool.Take(Key).StoredForm.Source);
    }

    [Fact]
    public void Hedged_update_should_count_as_retried_even_if_its_first_attempt_decides()
    {
        for (var count = 0; count < SilenceDetector<LaneLink>.WarmUpRequests; count++)
        {
            _ = Send();
            _nodes.Respond(_nodes.Next<UpdateCounter>(), Done);
        }

        var update = Send();
        var first = _nodes.Next<UpdateCounter>();
        _nodes.AdvanceWith(260, first.Node == A ? B : A);
        var hedge = _nodes.Next<UpdateCounter>();
        _nodes.Respond(first, Done);
        _nodes.Respond(hedge, Overflow);

        Assert.Equal(FakeNodes.IdOf(first).AsRetry(), FakeNodes.IdOf(hedge));
        Assert.True(Assert.IsType<Updated>(FakeNodes.ReplyOf(update)).IsRetried);
    }

    [Fact]
    public void Retry_that_one_replica_rejects_should_leave_the_outcome_unknown()
    {
        var update = Send();
        _nodes.Lose(_nodes.Next<UpdateCounter>().Node);

        _nodes.Respond(_nodes.Next<UpdateCounter>(), Overflow);

        Assert.IsType<RequestTimeout>(FakeNodes.ReplyOf(update));
    }

    [Fact]
    public void Timeout_should_carry_the_update_to_retry()
    {
        var update = Send();
        var sent = _nodes.Next<UpdateCounter>();
        _nodes.Advance(TimeSpan.FromSeconds(11));

        var retry = Assert.IsType<UpdateCounter>(Assert.IsType<RequestTimeout>(FakeNodes.ReplyOf(update)).Retry);
        Assert.Equal((5L, FakeNodes.IdOf(sent).AsRetry()), (retry.Add, retry.WriteId!.Value));
    }

    private Task<ClientReply> Send()
    {
        var id = _pool.Take(Key);
        var body = ProtocolCodec.Encode(new UpdateCounter("views", 5) { WriteId = id });
        var request = new PendingRequest(MessageKind.MergeableUpdate, body, Key, _nodes.Dispatcher.Now + 10_000)
        {
            Writer = (_pool, id),
        };
        _nodes.Dispatcher.Accept(request, _nodes.Dispatcher.Now);
        _nodes.Dispatcher.Pump();
        return request.Task;
    }
}
