using AkkaKv.Protocol;
using AkkaKv.Protocol.Tests;
using Microsoft.Extensions.Time.Testing;

namespace AkkaKv.Node.Tests;

/// <summary>One table of failures for every loop that resends requests.</summary>
public sealed class RetryLoopsTests
{
    private const string Everyone = "client embedded node page bulk persistence";

    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(5);
    private static readonly Written Done = new(default, "e", "v");

    /// <summary>Each failure, and the loops that retry it. The others report it at once.</summary>
    private static readonly Dictionary<string, (RequestFailure Failure, string RetriedBy)> Table = new()
    {
        ["not ready"] = (new NotReady("it is starting"), Everyone),
        ["stale ring"] = (new StaleRing(1), Everyone),
        ["clock skew"] = (new ClockOff("n1", 9_000), Everyone),
        ["too few replicas"] = (new NotEnoughReplicas(2, 1), Everyone),
        ["overload"] = (Overloaded.Of(OverloadReason.Requests), Everyone),
        ["hot key"] = (Overloaded.Of(OverloadReason.HotKey), Everyone),
        ["rate limit"] = (new RateLimited(TimeSpan.FromMilliseconds(100)), Everyone),
        ["outage"] = (new NotEnoughReplicas(2, 1) { Outage = "n2 and n3 are down." }, "client page bulk persistence"),
        ["full disks"] = (new DiskFull("n1, n2"), "page bulk persistence"),
        ["timeout"] = (new RequestTimeout(1, 2), "embedded node page bulk persistence"),
        ["expired write ID"] = (RequestTimeout.OfExpiredWriteId(), "persistence"),
        ["unavailable receipt"] = (new NotEnoughReplicas(2, 1) { CauseCode = CauseCode.UnavailableReceipt }, ""),
        ["invalid request"] = (new BadRequest("Invalid."), ""),
        ["missing right"] = (new Forbidden("Denied."), ""),
        ["too many siblings"] = (new TooManySiblings(100), ""),
    };

    private static readonly Dictionary<string, Func<Script, Task<ClientReply>>> Loops = new()
    {
        ["client"] = script => Task.FromResult(SendOverLanes(script)),
        ["embedded"] = script => SendEmbeddedAsync(script, new RetryBudget()),
        ["node"] = script => script.SendWithRetriesAsync(NewPut()).AsTask(),
        ["page"] = script => RetryingRequest.ReadPageAsync(script, new ListKeys("a"), isFirst: true, default),
        ["bulk"] = script => ReplyOfAsync(script.PutManyAsync(new Dictionary<string, string> { ["key"] = "v" })),
        ["persistence"] = script => ReplyOfAsync(PutRowAsync(script)),
    };

    public static TheoryData<string> Failures => [.. Table.Keys];

    [Theory]
    [MemberData(nameof(Failures))]
    public async Task Brief_failure_should_be_retried_by_the_loops_in_the_table(string name)
    {
        var (failure, retriedBy) = Table[name];
        foreach (var (loop, send) in Loops)
        {
            var script = new Script(failure, times: 1);

            var reply = await send(script);

            var expected = retriedBy.Split(' ').Contains(loop) ? (loop, 2, nameof(Written)) : (loop, 1, failure.Error);
            Assert.Equal(expected, (loop, script.Requests.Count, reply.GetType().Name));
        }
    }

    [Theory]
    [MemberData(nameof(Failures))]
    public async Task Lasting_failure_should_be_reported_with_its_cause(string name)
    {
        var failure = Table[name].Failure;
        foreach (var (loop, send) in Loops)
        {
            var script = new Script(failure, times: int.MaxValue);

            var reply = await send(script);

            Assert.Equal((loop, failure.Error), (loop, reply.GetType().Name));
            Assert.InRange(script.Requests.Count, 1, 500);
        }
    }

    [Theory]
    [InlineData("not ready", false)]
    [InlineData("overload", false)]
    [InlineData("timeout", true)]
    public async Task Write_should_be_marked_as_a_retry_only_if_it_may_have_taken_effect(string name, bool isMarked)
    {
        // The persistence plugins mark every retry.
        foreach (var loop in Table[name].RetriedBy.Split(' ').Except(["page", "persistence"]))
        {
            var script = new Script(Table[name].Failure, times: 1);

            await Loops[loop](script);

            var ids = script.Requests.Cast<WriteRequest>().Select(write => write.WriteId!.Value).ToList();
            Assert.Equal((loop, isMarked), (loop, ids[1].IsRetry));
            if (isMarked) Assert.Equal(ids[0].AsRetry(), ids[1]);
        }
    }

    [Fact]
    public async Task Embedded_client_should_retry_less_often_but_still_succeed_once_its_budget_is_spent()
    {
        var overload = Table["overload"].Failure;
        var withinBudget = new Script(overload, times: 3);
        var overBudget = new Script(overload, times: 3);
        var spent = new RetryBudget();
        var end = (long)(overBudget.Time.GetElapsedTime(0) + Timeout).TotalMilliseconds;
        for (var count = 0; count < RetryBudget.Burst; count++) Assert.True(spent.TryTake(end));

        Assert.Equal(Done, await SendEmbeddedAsync(withinBudget, new RetryBudget()));
        Assert.Equal(Done, await SendEmbeddedAsync(overBudget, spent));
        Assert.True(overBudget.Time.GetUtcNow() - withinBudget.Time.GetUtcNow() > TimeSpan.FromSeconds(1));
    }

    private static Put NewPut() => new("key", "v") { WriteId = new WriteIdSource().NextStamp() };

    private static ClientReply SendOverLanes(Script script)
    {
        var nodes = FakeNodes.Linked(new AkkaKvClientOptions { Timeout = Timeout }, "a:1", "b:1");
        var put = nodes.Put(0, 2);
        while (!put.IsCompleted)
        {
            var attempts = nodes.TakeSent().Where(sent => sent.Message is Put).ToList();
            foreach (var attempt in attempts) nodes.Respond(attempt, script.Respond(attempt.Message));
            if (attempts.Count == 0) nodes.Advance(TimeSpan.FromMilliseconds(20));
        }

        return FakeNodes.ReplyOf(put);
    }

    private static Task<ClientReply> SendEmbeddedAsync(Script script, RetryBudget budget)
    {
        var retries = new RetryLoop(RetryRule.Embedded, script.Time) { Budget = budget, Chance = () => 0.5 };
        return NodeClient.RetryAsync((request, _) => Task.FromResult(script.Respond(request)), NewPut(), Timeout, retries, default);
    }

    private static Task<bool> PutRowAsync(Script script)
    {
        var requests = new PersistenceRequests(new ClientStore(script), new(), new WriteIdSource(), script.Time, () => 0.5);
        return requests.PutAsync([1], default, default, requests.Begin());
    }

    private static async Task<ClientReply> ReplyOfAsync(Task write)
    {
        try
        {
            await write;
            return Done;
        }
        catch (AkkaKvException error)
        {
            return error.Failure;
        }
    }

    /// <summary>A cluster that fails a number of attempts, and then succeeds.</summary>
    private sealed class Script : IAkkaKvClient, IClusterClient
    {
        private readonly RequestFailure _failure;
        private readonly int _times;

        public Script(RequestFailure failure, int times)
        {
            _failure = failure;
            _times = times;
            Options = new AkkaKvOptions { TimeProvider = Time, Timeout = Timeout }.Connected();
        }

        public List<IProtocolMessage> Requests { get; } = [];

        public AkkaKvOptions Options { get; }

        public TimeProvider Time { get; } = new InstantClock();

        public TimeSpan RequestTimeout => Timeout;

        public Ring? Ring => null;

        public DownMembers Down => DownMembers.None;

        public int ValueBytesLimit => int.MaxValue;

        public ClockOff? ClockFault => null;

        public EventLoop Loop => throw new NotSupportedException();

        public ClientReply Respond(IProtocolMessage request)
        {
            Requests.Add(request);
            return Requests.Count <= _times ? _failure : Done;
        }

        public ValueTask DelayAsync(int milliseconds)
        {
            ((InstantClock)Time).Advance(TimeSpan.FromMilliseconds(milliseconds));
            return default;
        }

        public ValueTask DisposeAsync() => default;

        ValueTask<ClientReply> IClusterClient.SendAsync(IProtocolMessage request) => new(Respond(request));

        Task<ClientReply> IAkkaKvClient.SendAsync(IClientRequest request, CancellationToken cancellationToken) =>
            Task.FromResult(Respond(request));
    }

    /// <summary>Advances to the end of each delay as soon as it begins.</summary>
    private sealed class InstantClock : FakeTimeProvider
    {
        public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period)
        {
            var timer = base.CreateTimer(callback, state, dueTime, period);
            Advance(dueTime);
            return timer;
        }
    }
}
