using System.Net;
using System.Threading.Channels;
using Akka.Actor;
using Akka.Configuration;
using AkkaKv.Protocol;

namespace AkkaKv.Cluster.Tests;

/// <summary>Uses each feature once, as the manual describes it, on a cluster with the settings and rules that users start with.</summary>
[Trait("Category", "Slow")]
public sealed class DefaultClusterTests(DefaultCluster cluster) : IClassFixture<DefaultCluster>, IDisposable
{
    private readonly CancellationTokenSource _limit = new(Eventually.Limit);

    private IAkkaKvClient Kv => cluster.Client;

    [Fact]
    public async Task Put_should_replace_a_value_and_delete_should_remove_it()
    {
        await Kv.PutAsync("plain", "first");
        await Kv.PutAsync("plain", "second");
        Assert.Equal("second", await Kv.GetValueAsync<string>("plain"));

        await Kv.DeleteAsync("plain");
        Assert.Null(await Kv.GetValueAsync<string>("plain"));
    }

    [Fact]
    public async Task Condition_should_succeed_for_one_writer()
    {
        var creations = await Task.WhenAll(Enumerable.Range(0, 5).Select(writer => Kv.PutIfAbsentAsync("conditional", $"{writer}")));
        Assert.Single(creations, isCreated => isCreated);

        var unchanged = new AkkaKvWriteOptions { IfMatch = (await Kv.GetEntryAsync<string>("conditional")).ETag };
        await Kv.PutAsync("conditional", "winner", unchanged);
        await Assert.ThrowsAsync<AkkaKvPreconditionException>(() => Kv.PutAsync("conditional", "loser", unchanged));
        Assert.Equal("winner", await Kv.GetValueAsync<string>("conditional"));
    }

    [Fact]
    public async Task Concurrent_updates_should_all_count()
    {
        await Task.WhenAll(Enumerable.Range(0, 5).Select(_ => Kv.UpdateAsync<int>("updated", count => count + 1)));

        Assert.Equal(5, await Kv.GetValueAsync<int>("updated"));
    }

    [Fact]
    public async Task Value_should_last_until_its_time_to_live_ends()
    {
        await Kv.PutAsync("ttl/long", "value", new AkkaKvWriteOptions { TimeToLive = TimeSpan.FromDays(1) });
        await Kv.PutAsync("ttl/short", "value", new AkkaKvWriteOptions { TimeToLive = TimeSpan.FromMilliseconds(100) });

        await Eventually.HoldsAsync(async () => await Kv.GetValueAsync<string>("ttl/short") is null, "the value expires");
        Assert.NotNull((await Kv.GetEntryAsync<string>("ttl/long")).ExpiresAt);
        Assert.Equal(["ttl/long"], await Kv.ListKeysAsync("ttl/").ToListAsync());
    }

    [Fact]
    public async Task Batch_should_be_read_listed_and_scanned_whole()
    {
        var values = await PutManyAsync("batch/");

        Assert.Equal(values, await Kv.GetManyAsync<string>(values.Keys));
        Assert.Equal(values.Keys.Order(StringComparer.Ordinal), await Kv.ListKeysAsync("batch/").ToListAsync());
        Assert.Equal(values, await Kv.ScanAsync<string>("batch/").ToDictionaryAsync(entry => entry.Key, entry => entry.Value!));
    }

    [Fact]
    public async Task Counter_set_and_map_should_merge_concurrent_changes()
    {
        await Task.WhenAll(Kv.IncrementAsync("likes", 2), Kv.IncrementAsync("likes", 3));
        await Task.WhenAll(Kv.AddToSetAsync("tags", "a"), Kv.AddToSetAsync("tags", "b"));
        await Task.WhenAll(Kv.SetFieldAsync("cart", "apple", 1), Kv.SetFieldAsync("cart", "pear", 2));
        await Kv.RemoveFromSetAsync("tags", "a");
        await Kv.RemoveFieldAsync("cart", "apple");

        Assert.Equal(5, await Kv.GetCounterAsync("likes"));
        Assert.Equal("b", Assert.Single(await Kv.GetSetAsync("tags")));
        Assert.Equal(KeyValuePair.Create("pear", 2), Assert.Single(await Kv.GetMapAsync<int>("cart")));
    }

    [Fact]
    public async Task Transaction_should_change_strong_counters()
    {
        Assert.Equal(10, await Kv.AddAsync("counter/from", 10));

        await Kv.TransactAsync(async transaction =>
        {
            var balance = await transaction.GetValueAsync<long>("counter/from");
            transaction.Add("counter/from", -balance!.Value);
            transaction.Add("counter/to", balance.Value);
        });

        Assert.Equal(0, await Kv.GetValueAsync<long>("counter/from"));
        Assert.Equal(10, await Kv.GetValueAsync<long>("counter/to"));
    }

    [Fact]
    public async Task Lock_should_have_one_holder_and_increasing_tokens()
    {
        long firstToken;
        await using (var first = await Kv.AcquireAsync("lock/job", Eventually.Limit))
        {
            firstToken = first.FencingToken;
            Assert.Null(await Kv.TryAcquireAsync("lock/job", Eventually.Limit));
        }

        await using var second = await Kv.AcquireAsync("lock/job", Eventually.Limit);
        Assert.InRange(second.FencingToken, firstToken + 1, long.MaxValue);
    }

    [Fact]
    public async Task Watch_should_report_the_existing_key_and_then_its_deletion()
    {
        await Kv.PutAsync("watched/1", "value");
        var changes = Kv.WatchPrefixAsync<string>("watched/", new AkkaKvWatchOptions { IncludesExisting = true }, _limit.Token);
        await using var watch = changes.Where(change => change.Kind is AkkaKvChangeKind.Put or AkkaKvChangeKind.Delete).GetAsyncEnumerator();

        Assert.True(await watch.MoveNextAsync());
        Assert.Equal(("watched/1", "value"), (watch.Current.Key, watch.Current.Value));

        await Kv.DeleteAsync("watched/1");
        // A change can be delivered more than once.
        while (watch.Current.Kind == AkkaKvChangeKind.Put) Assert.True(await watch.MoveNextAsync());
        Assert.Equal("watched/1", watch.Current.Key);
    }

    [Fact]
    public async Task Feed_consumer_should_receive_existing_and_new_keys()
    {
        await Kv.PutAsync("product/old", "value");
        await Kv.DeclareAsync(new AkkaKvDeclarations().Feed("product/", TimeSpan.FromHours(24)));
        var received = Channel.CreateBounded<string>(100);
        var consumer = new AkkaKvFeedProcessor<string>(Kv, "copy", "product/", async (batch, stop) =>
        {
            foreach (var change in batch.Changes.Where(change => change.Kind == AkkaKvChangeKind.Put))
                await received.Writer.WriteAsync(change.Key, stop);
        });
        var running = consumer.RunAsync(_limit.Token);

        Assert.Equal("product/old", await received.Reader.ReadAsync(_limit.Token));
        await Kv.PutAsync("product/new", "value");
        Assert.True(await received.Reader.ReadAllAsync(_limit.Token).ContainsAsync("product/new"));

        await _limit.CancelAsync();
        await running.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext);
        Assert.Null(running.Exception);
    }

    [Fact]
    public async Task Index_should_find_the_keys_from_before_and_after_its_declaration()
    {
        await Kv.PutAsync("order/1", new Order("ann"));
        await Kv.DeclareAsync(new AkkaKvDeclarations().Index("by-customer", "order/", "$.Customer"));
        await Kv.PutAsync("order/2", new Order("bob"));
        await Kv.PutAsync("order/3", new Order("ann"));

        Assert.Equal(["order/1", "order/3"], await Kv.QueryAsync<Order>("by-customer", "ann").Select(entry => entry.Key).ToListAsync());
    }

    [Fact]
    public async Task Retry_with_an_idempotency_key_should_not_be_applied_again()
    {
        await SendAsync(node: 0, HttpMethod.Put, "/kv/invoice", "unpaid", idempotencyKey: "create");
        await SendAsync(node: 1, HttpMethod.Put, "/kv/invoice", "paid", idempotencyKey: "pay");
        await SendAsync(node: 2, HttpMethod.Put, "/kv/invoice", "unpaid", idempotencyKey: "create");
        await SendAsync(node: 0, HttpMethod.Post, "/kv:update?key=sales", """{"counter":{"add":1}}""", idempotencyKey: "sale");
        await SendAsync(node: 1, HttpMethod.Post, "/kv:update?key=sales", """{"counter":{"add":1}}""", idempotencyKey: "sale");

        Assert.Equal("paid", await Kv.GetValueAsync<string>("invoice"));
        Assert.Equal(1, await Kv.GetCounterAsync("sales"));
    }

    [Fact]
    public async Task Restore_should_bring_back_the_deleted_keys_of_a_backup()
    {
        var values = await PutManyAsync("backed-up/");
        await cluster.RunAsync("backup", "create", cluster.PathOf("backups"));
        await DeletePrefixAsync("backed-up/");

        await cluster.RunAsync("backup", "restore", cluster.PathOf("backups"), "--prefix", "backed-up/");

        Assert.Equal(values, await Kv.GetManyAsync<string>(values.Keys));
    }

    [Fact]
    public async Task Import_should_bring_back_the_deleted_keys_of_an_export()
    {
        var values = await PutManyAsync("exported/");
        await cluster.RunAsync("export", cluster.PathOf("export.jsonl"), "--prefix", "exported/");
        await DeletePrefixAsync("exported/");

        await cluster.RunAsync("import", cluster.PathOf("export.jsonl"));

        Assert.Equal(values, await Kv.GetManyAsync<string>(values.Keys));
    }

    [Fact]
    public async Task Redis_client_should_run_commands_a_transaction_and_a_script()
    {
        await using var connection = await RedisNodes.ConnectAsync(cluster.RedisPort);
        var redis = connection.GetDatabase();
        await redis.StringSetAsync("visits", 1);
        await redis.ListRightPushAsync("queue", ["a", "b"]);

        var transaction = redis.CreateTransaction();
        var visits = transaction.StringIncrementAsync("visits");
        var popped = transaction.ListLeftPopAsync("queue");
        Assert.True(await transaction.ExecuteAsync());

        Assert.Equal((2, "a"), (await visits, (string?)await popped));
        Assert.Equal("b", (string?)await redis.ScriptEvaluateAsync("return redis.call('LPOP', KEYS[1])", ["queue"]));
    }

    [Fact]
    public async Task Persistent_actor_should_recover_from_its_snapshot_and_events()
    {
        const int Events = 6;
        var config = ConfigurationFactory.ParseString("akka { loglevel = OFF, stdout-loglevel = OFF }").WithFallback(AkkaKvPersistence.ConfigFor());
        using var system = ActorSystem.Create("application", BootstrapSetup.Create().WithConfig(config).And(new AkkaKvPersistenceSetup(Kv)));
        var failure = new TaskCompletionSource<Exception>(TaskCreationOptions.RunContinuationsAsynchronously);
        var props = Props.Create(() => new CountingActor("counting", false, failure));
        var actor = system.ActorOf(props);
        for (var count = 1; count <= Events; count++) Assert.Equal(count, await actor.Ask<long>(CountingActor.Request.Increment, _limit.Token));
        await actor.GracefulStop(Eventually.Limit);

        Assert.Equal(Events, await system.ActorOf(props).Ask<long>(CountingActor.Request.Read, _limit.Token));
        Assert.Null(failure.Task.IsCompleted ? await failure.Task : null);
    }

    public void Dispose() => _limit.Dispose();

    private async Task<IReadOnlyDictionary<string, string>> PutManyAsync(string prefix)
    {
        var values = Enumerable.Range(0, 50).ToDictionary(number => $"{prefix}{number}", number => $"value {number}");
        Assert.Equal(values.Count, await Kv.PutManyAsync(values));
        return values;
    }

    private async Task DeletePrefixAsync(string prefix)
    {
        await cluster.RunAsync("delete", "--prefix", prefix, "--yes");
        Assert.Empty(await Kv.ListKeysAsync(prefix).ToListAsync());
    }

    private async Task SendAsync(int node, HttpMethod method, string target, string body, string idempotencyKey)
    {
        using var http = new HttpClient { BaseAddress = cluster.AddressOf(node) };
        using var request = new HttpRequestMessage(method, target) { Content = new StringContent(body) };
        request.Headers.Add("Idempotency-Key", idempotencyKey);
        using var response = await http.SendAsync(request);
        Assert.True(response.StatusCode is HttpStatusCode.OK or HttpStatusCode.NoContent, await response.Content.ReadAsStringAsync());
    }

    private sealed record Order(string Customer);
}
