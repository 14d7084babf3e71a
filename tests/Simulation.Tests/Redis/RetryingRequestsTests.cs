using AkkaKv.Protocol;

namespace AkkaKv.Simulation.Tests;

public sealed class RetryingRequestsTests : RedisScenario
{
    private readonly NodeWriter _writer;

    public RetryingRequestsTests() => _writer = new NodeWriter(Server.Time, Cluster.Simulation.Chance.Guid);

    private static Put Write => new("redis/0/k"u8.ToArray(), "v"u8.ToArray());

    [Fact]
    public void Write_without_an_id_should_not_be_resent_after_a_timeout()
    {
        FailWith(new NotReady("it is starting"), new RequestTimeout(0, 0));

        Assert.IsType<RequestTimeout>(Send(Write));
        Assert.Equal("Put Put", Server.Sent);
    }

    [Fact]
    public void Write_with_an_id_should_be_resent_as_a_retry_only_after_a_timeout()
    {
        var id = _writer.Next();
        FailWith(new NotReady("it is starting"), new RequestTimeout(0, 0));

        Assert.IsType<Written>(Send(Write with { WriteId = id }));
        Assert.Equal([id, id, id.AsRetry()], SentIds());
    }

    [Fact]
    public void Write_that_may_have_taken_effect_should_not_be_reported_as_rejected_or_get_a_new_stamp()
    {
        var id = _writer.Next();
        FailWith(new RequestTimeout(0, 0), new StaleWrite(id.Number + 1));

        Assert.IsType<RequestTimeout>(Send(Write with { WriteId = id }));
        Assert.Equal([id, id.AsRetry()], SentIds());
    }

    [Fact]
    public void Stale_write_should_get_a_newer_stamp()
    {
        var id = _writer.Next();
        FailWith(new StaleWrite(id.Number + 1));

        Assert.IsType<Written>(Send(Write with { WriteId = id }));
        Assert.True(SentIds()[1] is { IsRetry: false } second && second.Number > id.Number + 1);
    }

    [Fact]
    public void Retry_should_not_be_sent_once_its_key_has_become_ordinary()
    {
        Server.Refuse = _ =>
        {
            Server.Node.TakeRing(new Ring(Server.Ring!.Document with { Epoch = Server.Ring.Epoch + 1, ConflictRules = [] }));
            return new RequestTimeout(0, 0);
        };

        Assert.IsType<RequestTimeout>(Send(Write with { WriteId = _writer.Next() }));
        Assert.Equal("Put", Server.Sent);
    }

    [Fact]
    public void Overload_should_not_count_as_a_try()
    {
        FailWith(new Overloaded(default), new NotReady("it is starting"), new Overloaded(default), new NotEnoughReplicas(2, 1));

        Assert.IsType<NotEnoughReplicas>(Send(new Get(Write.Key), tries: 2));
        Assert.Equal("Get Get Get Get", Server.Sent);
    }

    private void FailWith(params RequestFailure[] failures)
    {
        var remaining = new Queue<RequestFailure>(failures);
        Server.Refuse = _ => remaining.TryDequeue(out var failure) ? failure : null;
    }

    private ClientReply Send(ClientRequest request, int tries = int.MaxValue)
    {
        // Under xUnit's context, continuations would leave the simulation's thread.
        SynchronizationContext.SetSynchronizationContext(null);
        return Client.Wait(Server.SendWithRetriesAsync(request, Server.DefaultDeadline, tries, _writer).AsTask());
    }

    private List<WriteId> SentIds() => [.. Server.Requests.Cast<WriteRequest>().Select(write => write.WriteId!.Value)];
}
