using System.Text;
using AkkaKv.Protocol;

namespace AkkaKv.Simulation.Tests;

/// <summary>Transactions on a cluster without random faults. All times are simulated.</summary>
public sealed class TransactionScenarios
{
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(5);

    private Simulation Cluster => field ??= Start();

    private SimNode A => Cluster.Nodes[0];

    private SimNode B => Cluster.Nodes[1];

    private WriteIdSource Ids => field ??= new(Cluster.Chance.Guid()) { Time = A.Time };

    [Theory]
    [InlineData(false, "old")]
    [InlineData(true, "new")]
    public void Keys_of_a_dead_executor_should_be_usable_within_two_seconds(bool hasDecided, string expected)
    {
        Run(A, new Put("a", "old"), new Put("b", "old"));
        CrashDuring(hasDecided, new Put("a", "new"), new Put("b", "new"));
        var crashedAt = Cluster.Events.Now;

        Assert.Equal([expected, expected], Values("a", "b"));
        Assert.InRange(Cluster.Events.Now - crashedAt, 0, 2_000_000);
    }

    [Theory]
    [InlineData(false, "gone")]
    [InlineData(true, "new")]
    public void Listing_and_scan_should_show_the_outcome_of_a_dead_executor(bool hasDecided, string expected)
    {
        Run(A, new Put("gone", "1"));
        CrashDuring(hasDecided, new Put("new", "1"), new Delete("gone"));

        var (listing, scan) = (Coordinate(new ListKeys()), ScanAsync());

        Assert.Equal([expected], Assert.IsType<KeyPage>(Wait(listing)).Rows.Select(row => Encoding.UTF8.GetString(row.Key.Span)));
        Assert.Equal([expected], Wait(scan));
    }

    [Fact]
    public void Busy_node_should_share_a_decision_but_not_the_wait_for_a_blocked_key()
    {
        Run(A, new Put("blocked", "0"));
        CrashDuring(hasDecided: false, new Put("blocked", "1"));
        var decided = new List<int>();
        Cluster.InterceptStep = (_, request, send) =>
        {
            if (request is Put put && TransactionKeys.DecisionOf(put.Key.Span) is not null) decided.Add(Decision.Decode(put.Value).Keys.Count);
            return send(request);
        };
        B.Transactions.Engine.BusyCount = 0;

        Wait(Task.WhenAll(Write("a"), Write("b"), Write("c")));
        Assert.Equal(3, decided.Max());

        var (blocked, free) = (Write("blocked"), Write("free"));
        Assert.IsType<Transacted>(Wait(free));
        Assert.False(blocked.IsCompleted);
        Assert.IsType<Transacted>(Wait(blocked));

        Task<ClientReply> Write(string key) => Begin(B, new Transact([], [new Put(key, "2")]));
    }

    [Fact]
    public void Slow_executor_should_not_be_aborted_by_a_waiting_reader()
    {
        var stages = 0;
        Cluster.InterceptStep = async (node, request, send) =>
        {
            var reply = await send(request);
            var isFirst = stages == 0;
            stages += StepsOf(request).OfType<StageIntent>().Count();
            if (isFirst && stages > 0) await node.Transactions.DelayAsync(3_000);
            return reply;
        };
        var slow = Begin(A, new Transact([], [new Put("a", "1"), new Put("b", "1")]));
        Cluster.Wait(100);

        Assert.Equal(["1"], Values("a"));
        Assert.IsType<Transacted>(Wait(slow));
        Assert.Equal(2, stages);
    }

    [Theory]
    [InlineData(true, true)]
    [InlineData(false, true)]
    [InlineData(true, false)]
    public void Transaction_on_many_busy_keys_should_starve_only_if_locks_do_not_wait(bool writes, bool locksWait)
    {
        string[] keys = [.. Enumerable.Range(0, 12).Select(number => $"hot{number}")];
        Cluster.InterceptStep = (node, request, send) =>
            send(request is StageIntent stage && node == A && !locksWait ? stage with { Intent = stage.Intent with { StartedAt = 0 } } : request);
        foreach (var (index, pair) in keys.Chunk(2).Index())
        {
            var node = Cluster.Nodes[1 + (index % 2)];
            _ = RepeatAsync(() => Begin(node, new Transact([], [new Add(pair[0], 1), new Add(pair[1], 1)])));
            _ = RepeatAsync(() => node.Transactions.RouteAsync(new Add(pair[0], 1)));
        }

        Cluster.Wait(50);
        var wide = new Transact([], [.. keys.Select(key => writes ? new Add(key, 1) : (ClientRequest)new Get(key))]);

        Assert.IsType(locksWait ? typeof(Transacted) : typeof(TransactionAborted), Wait(A.Transactions.Handler.RunAsync(wide, TimeSpan.FromMilliseconds(400))));

        static async Task RepeatAsync(Func<Task> call)
        {
            while (true) await call();
        }
    }

    [Fact]
    public void Batched_transactions_should_get_distinct_versions()
    {
        var replies = Wait(Task.WhenAll(Enumerable.Range(0, 300).Select(_ => Begin(A, new Transact([], [new Add("a", 1), new Add("b", 1)])))));

        var versions = replies.Select(reply => Assert.IsType<Transacted>(reply).Results[0].Version).ToList();
        Assert.Distinct(versions);
        Assert.Equal(["300", "300"], Values("a", "b"));
        Assert.Equal(versions[^1], Assert.IsType<Found>(Send(new Get("a"))).Version);
    }

    [Fact]
    public void Lock_condition_should_hold_until_the_lock_has_another_holder()
    {
        var token = Assert.IsType<Acquired>(Send(new Acquire("lock", Cluster.Chance.Guid(), TimeSpan.FromSeconds(1)))).FencingToken;
        var guarded = new Transact([TransactionCondition.DoesNotExist("b"), TransactionCondition.HoldsLock("lock", token)], [new Add("a", 1)]);
        Assert.IsType<Transacted>(Wait(Begin(A, guarded)));

        Cluster.Wait(1_100);
        Assert.IsType<Acquired>(Send(new Acquire("lock", Cluster.Chance.Guid(), TimeSpan.FromSeconds(1))));

        var failure = Assert.IsType<ConditionFailed>(Wait(Begin(A, guarded)));
        Assert.Equal((1, $"the key \"lock\" is a lock with the fencing token {token + 1}"), (failure.Index, failure.Reason));
        Assert.Equal(["1"], Values("a"));
    }

    [Fact]
    public void Retry_should_return_the_original_result_and_never_run_after_its_receipt_has_expired()
    {
        var first = new Transact([], [new Add("a", 1)]) { WriteId = Ids.NextStamp() };
        var retry = first with { WriteId = first.WriteId.Value.AsRetry() };
        var original = ProtocolCodec.Encode(Wait(Begin(A, first)));
        Send(new Add("a", 10));

        Assert.Equal(original, ProtocolCodec.Encode(Wait(Begin(B, retry))));
        Assert.IsType<BadRequest>(Wait(Begin(B, retry with { Operations = [new Add("a", 2)] })));
        Cluster.Wait(11 * 60_000);
        Assert.IsType<RequestTimeout>(Wait(Begin(B, retry)));
        Assert.Equal(["11"], Values("a"));
    }

    [Fact]
    public void Transaction_that_exceeds_a_limit_or_uses_an_ordinary_key_should_change_nothing()
    {
        var large = new string('x', 600_000);
        Run(A, new Put("x", large), new Put("y", large));
        var write = new Put("a", "1");

        Assert.Contains("\"plain/b\" is ordinary", Assert.IsType<BadRequest>(Run(A, write, new Get("plain/b"))).Message, StringComparison.Ordinal);
        Assert.IsType<BadRequest>(Run(A, write, new Get(TransactionKeys.Snapshot)));
        Assert.IsType<TooManyEntries>(Run(A, [write, .. Enumerable.Range(0, Transact.MaximumKeys).Select(number => new Get($"{number}"))]));
        Assert.IsType<RequestTooLarge>(Run(A, [write, .. Enumerable.Repeat(new Put("b", large), 112)]));
        Assert.IsType<BadRequest>(Run(A, write, new Get("x"), new Get("y")));
        Assert.IsType<UnfitValue>(Run(A, write, new Add("x", 1)));
        Assert.IsType<NotFound>(Send(new Get("a")));
    }

    [Fact]
    public void Unavailable_key_should_fail_only_its_own_transaction_of_a_batch()
    {
        Cluster.InterceptStep = async (_, request, send) =>
            StepsOf(request).Any(step => step.Key.Length == 4) && await send(new Get("other")) is not null ? new NotEnoughReplicas(2, 1) : await send(request);
        string[] keys = ["b", "down", "c"];

        var replies = Wait(Task.WhenAll(keys.Select(key => Begin(A, new Transact([], [new Add("a", 1), new Add(key, 1)])))));

        Assert.Equal([typeof(Transacted), typeof(NotEnoughReplicas), typeof(Transacted)], replies.Select(reply => reply.GetType()));
        Assert.Equal(["2"], Values("a"));
    }

    [Fact]
    public void Deferred_rule_should_reject_transactions_until_it_is_reversed()
    {
        Run(A, new Put("a", "1"));

        Commit(new RuleEdit([.. "a"u8], ConflictPolicy.Siblings));
        Assert.Equal(1, RingCodec.Decode(RingCodec.Encode(Cluster.Ring.Document)).DeferredRules?.Rules.Count(rule => rule.Prefix is [(byte)'a']));
        Assert.IsType<NotReady>(Run(A, new Put("a", "2")));
        Assert.IsType<Transacted>(Run(A, new Put("b", "2")));
        Assert.IsType<Added>(Send(new Add("a", 1)));

        Commit(new RuleEdit([.. "a"u8], ConflictPolicy.Strong));
        Assert.Empty(RuleChange.PendingPrefixes(Cluster.Ring.Document));
        Assert.IsType<Transacted>(Run(A, new Put("a", "3")));
    }

    [Fact]
    public void Owner_should_delete_its_unused_decision_keys()
    {
        Run(A, new Put("a", "1"));
        var list = new ListKeys { Prefix = TransactionKeys.DecisionPrefix, IsFromNode = true };
        Assert.Single(Assert.IsType<KeyPage>(Wait(Coordinate(list))).Rows);

        Cluster.RunUntilQuiet();

        Assert.Empty(Assert.IsType<KeyPage>(Wait(Coordinate(list))).Rows);
    }

    private static Simulation Start()
    {
        var cluster = Simulation.With(Faults.None, seed: 1, nodes: 3, isModelled: false);
        cluster.Ring = new Ring(cluster.Ring.Document with
        {
            Epoch = 2,
            ConflictRules = [new ConflictRule([], ConflictPolicy.Strong), new ConflictRule([.. "plain/"u8], ConflictPolicy.Siblings)],
        });
        cluster.Settle();
        return cluster;
    }

    private static Task<ClientReply> Begin(SimNode node, Transact request)
    {
        // The first step is sent from here. Under xUnit's context, an interceptor would continue outside the simulation's thread.
        SynchronizationContext.SetSynchronizationContext(null);
        return node.Transactions.Handler.RunAsync(request, Timeout);
    }

    private void Commit(RuleEdit edit)
    {
        Cluster.Moves.Decide(RingChange.Apply(Cluster.Ring.Document, [edit]));
        Cluster.Settle();
    }

    /// <summary>Crashes the executor just before or just after its decision.</summary>
    private void CrashDuring(bool hasDecided, params ClientRequest[] operations)
    {
        Cluster.Wait(500);
        var isDue = false;
        Cluster.InterceptStep = (node, request, send) =>
            node == A && (isDue |= hasDecided ? StepsOf(request).Any(step => step is ResolveIntent) : request is Put) ? new TaskCompletionSource<ClientReply>().Task : send(request);
        _ = Begin(A, new Transact([], [.. operations]));
        Cluster.RunUntil(() => isDue, "the executor reached its decision");
        A.Crash();
        foreach (var node in Cluster.Nodes) node.Believe(A, isReachable: false);
    }

    private static IReadOnlyList<ClientRequest> StepsOf(IProtocolMessage request) => request switch
    {
        StepVector vector => vector.Steps,
        ClientRequest single => [single],
        _ => [],
    };

    private async Task<List<string>> ScanAsync()
    {
        var (keys, page) = (new List<string>(), default(ScanPage));
        while (page?.Cursor.IsEmpty != true)
        {
            page = Assert.IsType<ScanPage>(await Coordinate(new Scan { Cursor = page?.Cursor ?? default, OmitsValues = true }));
            keys.AddRange(page.Rows.Select(row => Encoding.UTF8.GetString(row.Key.Span)));
        }

        return keys;
    }

    /// <summary>Repeats the listing while a simulated key index is being rebuilt.</summary>
    private async Task<ClientReply> Coordinate(IProtocolMessage listing)
    {
        var page = new TaskCompletionSource<ClientReply>();
        B.Later(10, () => B.Coordinate(listing, (long)Timeout.TotalMilliseconds, page.SetResult));
        return await page.Task is not IndexNotReady and var reply ? reply : await Coordinate(listing);
    }

    private ClientReply Run(SimNode node, params ClientRequest[] operations) => Wait(Begin(node, new Transact([], [.. operations])));

    private ClientReply Send(ClientRequest request) => Wait(B.Transactions.RouteAsync(request with { Timeout = Timeout }));

    private List<string> Values(params string[] keys) =>
        [.. keys.Select(key => Encoding.UTF8.GetString(Assert.IsType<Found>(Send(new Get(key))).Value.Span))];

    private T Wait<T>(Task<T> task)
    {
        Cluster.RunUntil(() => task.IsCompleted, "the request was answered");
        return task.GetAwaiter().GetResult();
    }
}
