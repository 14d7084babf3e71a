using Akka.TestKit.Xunit2;
using AkkaKv.Protocol;

namespace AkkaKv.Node.Tests;

public sealed class RouterHandleTests : TestKit
{
    private readonly RouterHandle _handle = new(TimeSpan.Zero, new ReadLimiter(1 << 20));

    public RouterHandleTests()
        : base(ActorTests.Hocon)
    {
    }

    [Fact]
    public async Task Request_should_wait_for_the_router()
    {
        var reply = _handle.AskAsync(new Get("k"), Eventually.Limit);
        Assert.False(reply.IsCompleted);
        var router = CreateTestProbe();
        _handle.Use(new Routers([router], stores: 1));
        await router.ExpectMsgAsync<RouterRequest>(Eventually.Limit);
        router.Reply(new NotFound(default));
        Assert.IsType<NotFound>(await Eventually.CompletesAsync(reply, "the reply"));
    }

    [Fact]
    public async Task Vector_that_has_waited_for_the_router_should_reach_it_in_an_envelope()
    {
        var vector = new StepVector([new ResolveIntent("k"u8.ToArray(), default, isCommitted: true)]);
        var reply = _handle.AskAsync(vector, Eventually.Limit);
        var router = CreateTestProbe();
        _handle.Use(new Routers([router], stores: 1));

        var routed = await router.ExpectMsgAsync<RouterRequest>(Eventually.Limit);
        Assert.Same(vector, routed.Request);
        routed.ReplyTo!.Tell(new StepResults([]), router);
        Assert.IsType<StepResults>(await Eventually.CompletesAsync(reply, "the reply"));
    }

    [Fact]
    public async Task Read_that_a_router_left_unanswered_should_be_asked_of_the_next_and_a_write_be_unknown()
    {
        var (first, next) = (CreateTestProbe(), CreateTestProbe());
        _handle.Use(new Routers([first], stores: 1));
        var read = _handle.AskAsync(new Get("k"), Eventually.Limit);
        var write = _handle.AskAsync(new Put("k", "v"), Eventually.Limit);
        await first.ExpectMsgAsync<RouterRequest>(Eventually.Limit);
        await first.ExpectMsgAsync<RouterRequest>(Eventually.Limit);

        await Eventually.CompletesAsync(_handle.WithdrawAsync(TimeSpan.Zero), "the first one is withdrawn");
        Assert.IsType<RequestTimeout>(await Eventually.CompletesAsync(write, "the reply to the write"));
        _handle.Use(new Routers([next], stores: 1));
        await next.ExpectMsgAsync<RouterRequest>(Eventually.Limit);
        next.Reply(new NotFound(default));
        Assert.IsType<NotFound>(await Eventually.CompletesAsync(read, "the reply to the read"));
    }

    [Fact]
    public async Task Requests_of_one_loop_iteration_should_reach_the_router_as_one_message()
    {
        using var loop = new EventLoop("test");
        var router = CreateTestProbe();
        _handle.Use(new Routers([router], stores: 1));
        Task<ClientReply>[] replies = [];
        loop.Post(_ => replies = [_handle.AskAsync(new Get("a"), Eventually.Limit, loop), _handle.AskAsync(new Put("b", "v"), Eventually.Limit, loop)], this);
        var calls = (await router.ExpectMsgAsync<Batch<RouterRequest>>(Eventually.Limit)).Span.ToArray();
        Assert.Equal([typeof(Get), typeof(Put)], calls.Select(item => item.Request.GetType()));

        loop.Post(
            _ =>
            {
                calls[1].ReplyTo!.Tell(new Written(default, "", "[n1,1]"), router);
                calls[0].ReplyTo!.Tell(new NotFound(default), router);
            },
            this);
        Assert.IsType<NotFound>(await Eventually.CompletesAsync(replies[0], "the reply to the read"));
        Assert.IsType<Written>(await Eventually.CompletesAsync(replies[1], "the reply to the write"));
    }

    [Fact]
    public async Task Withdrawal_should_wait_for_in_flight_requests()
    {
        var router = CreateTestProbe();
        _handle.Use(new Routers([router], stores: 1));
        var write = _handle.AskAsync(new Put("k", "v"), Eventually.Limit);
        await router.ExpectMsgAsync<RouterRequest>(Eventually.Limit);
        var withdrawal = _handle.WithdrawAsync(Eventually.Limit);
        router.Reply(new Written(default, "", "[n1,1]"));
        Assert.IsType<Written>(await Eventually.CompletesAsync(write, "the reply"));
        await Eventually.CompletesAsync(withdrawal, "the withdrawal ends with it");
    }

    [Fact]
    public async Task Close_should_fail_in_flight_requests_and_reject_new_ones()
    {
        var router = CreateTestProbe();
        _handle.Use(new Routers([router], stores: 1));
        var read = _handle.AskAsync(new Get("k"), Eventually.Limit);
        var write = _handle.AskAsync(new Put("k", "v"), Eventually.Limit);
        await router.ExpectMsgAsync<RouterRequest>(Eventually.Limit);
        await router.ExpectMsgAsync<RouterRequest>(Eventually.Limit);

        await Eventually.CompletesAsync(_handle.CloseAsync(TimeSpan.Zero), "the router is closed");
        Assert.IsType<NotReady>(await Eventually.CompletesAsync(read, "the reply to the read"));
        Assert.IsType<RequestTimeout>(await Eventually.CompletesAsync(write, "the reply to the write"));
        Assert.Contains("stopping", Assert.IsType<NotReady>(await _handle.AskAsync(new Get("k"), Eventually.Limit)).Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Request_should_time_out_if_the_router_is_missing_or_silent()
    {
        Assert.IsType<NotReady>(await _handle.AskAsync(new Get("k"), TimeSpan.FromMilliseconds(50)));
        _handle.Use(new Routers([Sys.DeadLetters], stores: 1));
        Assert.IsType<NotReady>(await _handle.AskAsync(new Get("k"), TimeSpan.FromMilliseconds(50)));
        Assert.IsType<RequestTimeout>(await _handle.AskAsync(new Put("k", "v"), TimeSpan.FromMilliseconds(50)));
    }
}
