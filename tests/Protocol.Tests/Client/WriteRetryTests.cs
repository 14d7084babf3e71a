namespace AkkaKv.Protocol.Tests;

/// <summary>Write ids in the client: reuse of writers, stale stamps, and the results of retries.</summary>
public sealed class WriteRetryTests
{
    private static readonly Token Key = Token.Of("key"u8);
    private static readonly Written Done = new(default, "e", "v");

    private readonly WriterPool _pool = new(new WriteIdSource());
    private readonly FakeNodes _nodes = FakeNodes.Linked(new AkkaKvClientOptions(), "10.0.0.1:4053", "10.0.0.2:4053");

    [Fact]
    public void Writer_should_be_reused_only_after_its_result_is_known()
    {
        var (done, timedOut, inFlight) = (_pool.Take(Key), _pool.Take(Key), _pool.Take(Key));
        _pool.Complete(Key, done, Done);
        _pool.Complete(Key, timedOut, new RequestTimeout(0, 0));

        var (reused, fresh) = (_pool.Take(Key), _pool.Take(Key));

        Assert.Equal(done.StoredForm.Source, reused.StoredForm.Source);
        Assert.True(reused.Number > done.Number);
        Assert.Distinct(new[] { reused, timedOut, inFlight, fresh }.Select(id => id.StoredForm.Source));
    }

    [Fact]
    public void Key_should_see_one_writer_however_many_other_keys_are_written_at_once()
    {
        var keys = Enumerable.Range(0, 1_024).Select(key => new Token((ulong)key * 64)).ToList();
        var first = keys.Select(key => (Key: key, Id: _pool.Take(key))).ToList();
        foreach (var (key, id) in first) _pool.Complete(key, id, Done);

        var ids = keys.Select(_pool.Take).Concat(first.Select(write => write.Id)).ToList();

        Assert.Distinct(ids);
        Assert.Single(ids.Select(id => id.StoredForm.Source).Distinct());
    }

    [Fact]
    public void Shared_writer_should_not_be_reused_for_a_key_after_a_timeout()
    {
        var timedOut = _pool.Take(Key);
        _pool.Complete(Key, timedOut, new RequestTimeout(0, 0));
        _pool.Complete(Key, _pool.Take(Key), Done);

        Assert.NotEqual(timedOut.StoredForm.Source, _pool.Take(Key).StoredForm.Source);
    }

    [Fact]
    public void Stale_write_should_get_a_later_stamp_unless_it_may_have_taken_effect()
    {
        const ulong Stamp = 1UL << 60;
        var put = Send(new Put("key", "v"));
        _nodes.Respond(_nodes.Next<Put>(), new StaleWrite(Stamp));
        var second = _nodes.Next<Put>();
        Assert.True(FakeNodes.IdOf(second) is { IsRetry: false, Number: > Stamp });

        _nodes.Lose(second.Node);
        _nodes.Respond(_nodes.Next<Put>(), new StaleWrite(2 * Stamp));
        Assert.IsType<RequestTimeout>(FakeNodes.ReplyOf(put));
    }

    [Fact]
    public void Retried_lease_request_should_keep_its_id_and_return_the_rejection()
    {
        var acquire = Send(new Acquire("key", Guid.NewGuid(), TimeSpan.FromSeconds(1)));
        var first = _nodes.Next<Acquire>();
        _nodes.Lose(first.Node);
        var retry = _nodes.Next<Acquire>();
        _nodes.Respond(retry, new LeaseHeld("other", TimeSpan.FromSeconds(1)));

        Assert.Equal(FakeNodes.IdOf(first).AsRetry(), FakeNodes.IdOf(retry));
        Assert.IsType<LeaseHeld>(FakeNodes.ReplyOf(acquire));
    }

    [Fact]
    public async Task Timeout_should_name_its_key_and_carry_the_write_with_its_id()
    {
        var add = new Add("key", 1) { WriteId = _pool.Take(Key) };
        var request = new PendingRequest(MessageKind.Add, ProtocolCodec.Encode(add), Key, deadline: 0);

        request.Complete(new RequestTimeout(1, 2));

        var timeout = Assert.IsType<RequestTimeout>(await request.Task);
        Assert.Equal("key", timeout.KeyText);
        Assert.Equal(Structure.Of(add with { WriteId = add.WriteId?.AsRetry() }), Structure.Of(timeout.Retry));
    }

    private Task<ClientReply> Send(WriteRequest write)
    {
        var id = _pool.Take(Key);
        var body = ProtocolCodec.Encode(write with { WriteId = id });
        var request = new PendingRequest(ProtocolCodec.KindOf(write), body, Key, _nodes.Dispatcher.Now + 10_000)
        {
            Writer = (_pool, id),
        };
        _nodes.Dispatcher.Accept(request, _nodes.Dispatcher.Now);
        _nodes.Dispatcher.Pump();
        return request.Task;
    }
}
