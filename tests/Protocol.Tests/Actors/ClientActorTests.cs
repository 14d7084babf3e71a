using System.Diagnostics;
using System.Threading.Channels;
using Akka.Actor;
using Akka.TestKit.Xunit2;
using AkkaKv.Hosting;
using AkkaKv.Testing;
using Microsoft.Extensions.Time.Testing;

namespace AkkaKv.Protocol.Tests;

public sealed class ClientActorTests : TestKit
{
    private readonly FakeTimeProvider _time = new(DateTimeOffset.UtcNow);
    private readonly Channel<Call> _calls = Channel.CreateUnbounded<Call>();
    private readonly InMemoryAkkaKv _store;
    private readonly InterceptingClient _client;
    private readonly IActorRef _kv;

    public ClientActorTests()
        : base("akka { loglevel = OFF, test { startup-timeout = 60s, single-expect-default = 60s } }")
    {
        _store = InMemoryAkkaKv.WithStrongPrefixes(["n/"], new AkkaKvOptions { TimeProvider = _time });
        _client = new InterceptingClient(_store);
        _kv = AkkaKvActor.StartAsync(Sys, _client).GetAwaiter().GetResult();
    }

    [Fact]
    public async Task Requests_of_every_form_should_wait_for_their_senders_earlier_ones_for_the_same_key()
    {
        HoldCalls();
        Send(
            new Put("a", "1"), new CorrelatedRequest(new Delete("a")), new MultiPut([new Put("a", "2"), new Put("b", "2")]),
            new TracedRequest(new PutValue<string>("b", "3"), default), new MultiGet([new Get("b"), new Get("b")]),
            new Transact([TransactionCondition.Exists("b")], [new Get("c")]), new Get("c"));

        Type[] sent = [typeof(Put), typeof(Delete), typeof(MultiPut), typeof(Put), typeof(MultiGet), typeof(Transact), typeof(Get)];
        foreach (var type in sent)
        {
            var call = await NextCallAsync();
            Assert.IsType(type, call.Request);
            // Another key, or the same key from another sender, overtakes everything that waits.
            Send(new Add($"{Guid.NewGuid()}", 1));
            _kv.Tell(new Add("a", 1), CreateTestProbe());
            Assert.IsType<Add>((await NextCallAsync()).Request);
            Assert.IsType<Add>((await NextCallAsync()).Request);
            call.Reply.SetResult(await _store.SendAsync(call.Request));
        }
    }

    [Fact]
    public async Task Mergeable_updates_of_one_key_should_run_in_order()
    {
        Send(
            new UpdateMap("cart") { Put = [new MapField("apple", "3"), new MapField("pear", "2")] },
            new UpdateMap("cart") { Remove = ["apple"] });

        Assert.Equal("""{"apple":3,"pear":2}"""u8.ToArray(), (await ExpectMsgAsync<Updated>()).Value.ToArray());
        Assert.Equal("""{"pear":2}"""u8.ToArray(), (await ExpectMsgAsync<Updated>()).Value.ToArray());
    }

    [Fact]
    public async Task Long_wait_should_reject_a_request_only_after_a_failure()
    {
        HoldCalls();
        Send(new Get("a"), new Get("a"), new Put("a", "1"), new Delete("a") { Timeout = TimeSpan.FromSeconds(30) });
        await _kv.Ask<ActorIdentity>(new Identify(null), Eventually.Limit);
        _time.Advance(TimeSpan.FromSeconds(10));

        (await NextCallAsync()).Reply.SetResult(new NotFound(default));
        (await NextCallAsync()).Reply.SetResult(new RequestTimeout(1, 2));

        await ExpectMsgAsync<NotFound>();
        Assert.Null((await ExpectMsgAsync<RequestTimeout>()).Retry);
        Assert.Contains("was not sent", (await ExpectMsgAsync<Overloaded>()).Message, StringComparison.Ordinal);
        Assert.IsType<Delete>((await NextCallAsync()).Request);
    }

    [Fact]
    public async Task Waiting_requests_should_be_bounded_and_be_rejected_when_the_actor_stops()
    {
        HoldCalls();
        Send([.. Enumerable.Repeat(new Put("a"u8.ToArray(), new byte[1024 * 1024]), 66)]);
        Assert.Equal("a", (await ExpectMsgAsync<Overloaded>()).KeyText);

        Sys.Stop(_kv);

        for (var waiting = 0; waiting < 64; waiting++) await ExpectMsgAsync<NotReady>();
        (await NextCallAsync()).Reply.SetResult(new Written(default, "e", "v"));
        await ExpectMsgAsync<Written>();
    }

    [Fact]
    public void Invalid_requests_and_exceptions_should_not_block_a_key()
    {
        Send(new MultiGet(Gets: default), new CorrelatedRequest(new MultiPut([null!])));
        Send(new TracedRequest("a", default), new GetValue<int>(null!));
        ExpectMsg<BadRequest>();
        Assert.IsType<BadRequest>(ExpectMsg<CorrelatedReply>().Reply);
        ExpectMsg<BadRequest>();
        ExpectMsg<BadRequest>();

        Send(new PutValue<Basket>("a", null!), new Put("a", "text"), new GetValue<Basket>("a"));
        Assert.IsType<ArgumentNullException>(ExpectMsg<Status.Failure>().Cause);
        ExpectMsg<Written>();
        Assert.Equal("a", ExpectMsg<BadRequest>().KeyText);
    }

    [Fact]
    public void Replies_and_logs_should_name_the_key()
    {
        _store.FailNext(new NotEnoughReplicas(2, 1));
        foreach (var request in (ClientRequest[])[new Get("k/1"), new Put("k/1", "1"), new Get("k/1"), new Delete("k/1"), new Get("k/1")])
        {
            Send(request);
            var reply = ExpectMsg<ClientReply>();
            Assert.Equal("k/1", reply.KeyText);
            Assert.All([$"{request}", $"{reply}"], text => Assert.Contains("Key = k/1", text, StringComparison.Ordinal));
        }

        Send(new MultiGet([new Get("x"), new Get("y")]));
        Assert.Equal(["x", "y"], ExpectMsg<MultiReply>().Replies.Select(reply => reply.KeyText));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Retry_of_a_timeout_should_take_effect_once(bool tookEffect)
    {
        var timedOut = new RequestTimeout(1, 2);
        // An update that is not strict would resend its write itself.
        var update = new AddToBasket("d", "fig") { Options = new() { IsStrict = true } };
        object[] writes = [new Add("n/a", 1), new Transact([], [new Add("n/b", 1)]), new MultiPut([new Add("n/c", 1)]), update];
        foreach (var write in writes)
        {
            _client.Intercept = async request =>
            {
                if (request is Get) return await _store.SendAsync(request);
                if (tookEffect) await _store.SendAsync(request);
                return timedOut;
            };
            Send(write);
            var timeout = await ExpectMsgAsync<RequestTimeout>();
            Assert.Equal(timedOut, timeout);

            _client.Intercept = null;
            Send(timeout.Retry!);
            Assert.IsNotAssignableFrom<RequestFailure>(await ExpectMsgAsync<ClientReply>());
        }

        foreach (var key in (string[])["n/a", "n/b", "n/c"]) Assert.Equal(1, await _store.GetValueAsync<long>(key));
        Assert.Equal("fig", Assert.Single((await _store.GetValueAsync<Basket>("d"))!.Items));
    }

    [Fact]
    public async Task Batch_should_resend_a_stale_write_and_return_the_retry_of_each_timeout()
    {
        HoldCalls();
        Send(new MultiPut([new Put("a", "1"), new Put("b", "1")]));
        var batch = await NextCallAsync();
        batch.Reply.SetResult(new MultiReply([new RequestTimeout(1, 2), new StaleWrite(1)]));
        var alone = await NextCallAsync();
        alone.Reply.SetResult(new RequestTimeout(1, 2));

        var retries = (await ExpectMsgAsync<MultiReply>()).Replies.Select(reply => ((Put)((RequestTimeout)reply).Retry!).WriteId);

        Assert.Equal([((MultiPut)batch.Request).Writes[0].WriteId?.AsRetry(), ((Put)alone.Request).WriteId!.Value.AsRetry()], retries);
    }

    [Fact]
    public async Task Typed_requests_should_merge_siblings_and_skip_a_concurrent_delete()
    {
        Send(new GetValue<Basket>("a"), new PutValue<Basket>("a", new([])));
        Assert.False((await ExpectMsgAsync<ValueRead<Basket>>()).Exists);
        var concurrent = new AkkaKvWriteOptions { Context = (await ExpectMsgAsync<Written>()).Context };
        await _store.PutAsync("a", new Basket(["fig"]), concurrent);
        await _store.DeleteAsync("a", concurrent);

        Send(new PutValue<Basket>("a", new(["apple"])) { Options = concurrent });
        Send(new GetValue<Basket>("a"), new AddToBasket("a", "pear"), new Get("a"));

        await ExpectMsgAsync<Written>();
        Assert.Equal("apple fig", string.Join(' ', (await ExpectMsgAsync<ValueRead<Basket>>()).Value!.Items));
        Assert.Equal("apple fig pear", string.Join(' ', (await ExpectMsgAsync<ValueUpdated<Basket>>()).Value.Items));
        Assert.Single((await ExpectMsgAsync<Found>()).Versions);
    }

    [Fact]
    public async Task Typed_requests_should_not_choose_among_siblings()
    {
        await SiblingReadTests.ForkAsync(_store, "a", "1", "2");

        Send(new GetValue<int>("a"));
        var failure = await ExpectMsgAsync<BadRequest>();
        var error = await Assert.ThrowsAsync<AkkaKvSiblingsException>(() => _kv.Ask<ValueRead<int>>(new GetValue<int>("a"), Eventually.Limit));

        Assert.Equal(("a", error.Failure.Message), (failure.KeyText, failure.Message));
        Assert.Equal([1, 2], error.Siblings.Cast<int>().Order());
    }

    [Fact]
    public async Task Typed_update_should_keep_unknown_members()
    {
        await _store.PutAsync("a", """{"items":["fig"],"note":"gift"}""");

        await _kv.Ask<ValueUpdated<Basket>>(new AddToBasket("a", "pear"), Eventually.Limit);

        Assert.Equal("""{"items":["fig","pear"],"note":"gift"}""", await _store.GetValueAsync<string>("a"));
    }

    [Fact]
    public async Task Each_request_should_belong_to_the_span_in_which_it_was_sent()
    {
        HoldCalls();
        var expected = new List<TraceParent?>();
        foreach (var request in (object[])[new Get("a"), new GetValue<int>("a"), new CorrelatedRequest(new Get("a"))])
        {
            using var span = new Activity("checkout") { ActivityTraceFlags = ActivityTraceFlags.Recorded }.Start();
            Send(request);
            expected.Add(new TraceParent(span.TraceId, span.SpanId));
        }

        var remote = new ActivityContext(ActivityTraceId.CreateRandom(), ActivitySpanId.CreateRandom(), ActivityTraceFlags.Recorded);
        Send(new TracedRequest(new Get("a"), remote), new Get("a"));

        foreach (var parent in expected.Append(new TraceParent(remote.TraceId, remote.SpanId)).Append(null))
        {
            var call = await NextCallAsync();
            Assert.Equal(parent, call.Trace);
            call.Reply.SetResult(new NotFound(default));
        }
    }

    [Fact]
    public async Task Ask_for_a_type_that_excludes_failures_should_throw_the_cause()
    {
        var invalid = await Assert.ThrowsAsync<AkkaKvException>(() => _kv.Ask<Added>(new Add("views", 1), Eventually.Limit));
        Assert.Contains("strong", invalid.Message, StringComparison.Ordinal);

        var outage = new NotEnoughReplicas(2, 1);
        _client.Intercept = _ => Task.FromResult<ClientReply>(outage);
        var unavailable = await Assert.ThrowsAsync<AkkaKvUnavailableException>(
            () => _kv.Ask<ValueRead<int>>(new GetValue<int>("a"), Eventually.Limit));
        Assert.Equal((outage.Message, "a"), (unavailable.Failure.Message, unavailable.Key));

        Assert.IsType<NotEnoughReplicas>(await _kv.Ask(new Get("a"), Eventually.Limit));
        Assert.IsType<NotEnoughReplicas>(await _kv.Ask<ClientReply>(new Get("a"), Eventually.Limit));
        Assert.IsType<NotEnoughReplicas>(await _kv.Ask<RequestFailure>(new Get("a"), Eventually.Limit));
    }

    [Fact]
    public async Task Typed_ask_that_times_out_should_keep_the_write_to_retry()
    {
        _client.Intercept = async request =>
        {
            await _store.SendAsync(request);
            return new RequestTimeout(1, 2);
        };
        var timeout = await Assert.ThrowsAsync<AkkaKvTimeoutException>(() => _kv.Ask<Added>(new Add("n/1", 5), Eventually.Limit));

        _client.Intercept = null;
        Assert.Equal(5, (await _kv.Ask<Added>(timeout.Retry!, Eventually.Limit)).Number);
    }

    [Fact]
    public async Task Update_should_be_able_to_store_delete_or_abort()
    {
        await _store.PutAsync("stock", 2);
        foreach (var action in new[] { AkkaKvUpdateAction.Put, AkkaKvUpdateAction.Delete, AkkaKvUpdateAction.Abort })
            Assert.Equal(action, (await _kv.Ask<ValueUpdated<int>>(new TakeOne("stock"), Eventually.Limit)).Action);
        Assert.IsType<NotFound>(await _store.SendAsync(new Get("stock")));
    }

    private void Send(params object[] requests)
    {
        foreach (var request in requests) _kv.Tell(request, TestActor);
    }

    private void HoldCalls() => _client.Intercept = request =>
    {
        var call = new Call(request, ClientTelemetry.CurrentTrace, new TaskCompletionSource<ClientReply>());
        _calls.Writer.TryWrite(call);
        return call.Reply.Task;
    };

    private Task<Call> NextCallAsync() => Eventually.CompletesAsync(_calls.Reader.ReadAsync().AsTask(), "a request reaches the client");

    private sealed record TakeOne(string Key) : UpdateValue<int>(Key)
    {
        public override int Apply(int current) => current - 1;

        public override AkkaKvUpdateResult<int> Decide(int current, AkkaKvUpdate<int> update) => current switch
        {
            0 => update.Abort(),
            1 => update.Delete(),
            _ => base.Decide(current, update),
        };
    }

    private sealed record Call(IClientRequest Request, TraceParent? Trace, TaskCompletionSource<ClientReply> Reply);
}
