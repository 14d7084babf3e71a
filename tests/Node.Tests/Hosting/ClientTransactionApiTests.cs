using AkkaKv.Protocol;
using AkkaKv.Testing;

namespace AkkaKv.Node.Tests;

[Soak("nodes")]
public sealed class ClientTransactionApiTests
{
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Callbacks_should_be_serializable_and_not_starve(bool usesHttp)
    {
        await using var cluster = await TestCluster.StartAsync(nodes: 3, """akkakv.cluster { replicas = 3, expect = 3, consistency.strong = ["s/"] }""");
        await using var kv = AkkaKvCluster.Connect(
            new AkkaKvOptions { Endpoints = [cluster.Http.Address.Authority], Timeout = Eventually.Limit, DisableDirectConnections = usesHttp });
        await CheckAsync(kv);
        await CheckUpdatesAsync(kv);
        await CheckBurstAsync(kv);

        using var stop = new CancellationTokenSource();
        var additions = 0L;
        var writers = Task.WhenAll(Enumerable.Range(0, 4).Select(async _ =>
        {
            for (; !stop.IsCancellationRequested; Interlocked.Increment(ref additions)) await kv.AddAsync("s/hot");
        }));
        for (var i = 0; i < 5; i++) await kv.TransactAsync(async tx => tx.Put("s/hot", (await tx.GetValueAsync<long>("s/hot") ?? 0) + 1));
        Assert.True(await kv.TransactAsync(tx => tx.GetValueAsync<long>("s/hot")) >= 5);
        await stop.CancelAsync();
        await writers;
        Assert.Equal(additions + 5, await kv.GetValueAsync<long>("s/hot") ?? 0);
    }

    [Fact]
    public async Task In_memory_client_should_behave_like_a_cluster()
    {
        await using var kv = InMemoryAkkaKv.WithStrongPrefixes(["s/"]);
        await CheckAsync(kv);
        await CheckUpdatesAsync(kv);
        await CheckBurstAsync(kv);
    }

    [Fact]
    public async Task Unknown_outcome_should_not_rerun_the_callback()
    {
        await using var kv = InMemoryAkkaKv.WithStrongPrefixes(["s/"]);
        var timeout = await Assert.ThrowsAsync<AkkaKvTimeoutException>(() => kv.TransactAsync(async tx =>
        {
            tx.Put("s/a", (await tx.GetValueAsync<long>("s/a") ?? 0) + 1);
            kv.FailNext(new RequestTimeout(0, 0), takesEffect: true);
        }));
        await kv.RetryAsync(timeout);
        Assert.Equal(1, await kv.GetValueAsync<long>("s/a"));
    }

    private static async Task CheckBurstAsync(IAkkaKvClient kv)
    {
        await kv.PutAsync("s/stock", 100);
        var sales = await Task.WhenAll(Enumerable.Range(0, 500).Select(order => kv.TransactAsync(async tx =>
        {
            var stock = await tx.GetValueAsync<int>("s/stock") ?? 0;
            await Task.Yield();
            if (stock == 0) return false;
            tx.Put("s/stock", stock - 1);
            tx.Put($"s/order/{order}", "tea");
            return true;
        })));

        Assert.Equal((100, 0), (sales.Count(isSold => isSold), await kv.GetValueAsync<int>("s/stock") ?? 0));
    }

    private static async Task CheckUpdatesAsync(IAkkaKvClient kv)
    {
        var hour = TimeSpan.FromHours(1);
        await kv.SendAsync(new Put("s/hash", """{"name":"Ann"}""") { ContentType = HashValue.ContentType, TimeToLive = hour });
        await kv.SendAsync(new Put("s/text", "a") { ContentType = "text/plain", TimeToLive = hour });
        var expiry = (await kv.GetEntryAsync<string>("s/hash")).ExpiresAt;
        Assert.NotNull(expiry);

        await kv.TransactAsync(async tx =>
        {
            await tx.UpdateAsync<Dictionary<string, string>>("s/hash", user => new(user!) { ["city"] = "Oslo" });
            await Task.WhenAll(tx.UpdateAsync<string>("s/text", text => text + "b", 5 * hour), tx.UpdateAsync<int>("s/new", n => n + 1));
            Assert.Equal("abc", await tx.UpdateAsync<string>("s/text", text => text + "c"));
            Assert.Equal((expiry, null), (await tx.GetExpiryAsync("s/hash"), await tx.GetExpiryAsync("s/new")));
            Assert.True(await tx.GetExpiryAsync("s/text") > expiry + hour);
        });

        var stored = (await kv.TransactAsync(new Transact([], [new Get("s/hash"), new Get("s/text"), new Get("s/new")]))).Results;
        Assert.Equal((HashValue.ContentType, "text/plain"), (stored[0].ContentType, stored[1].ContentType));
        Assert.Equal(expiry.Value.ToUnixTimeMilliseconds(), stored[0].ExpiresAtUnixMilliseconds);
        Assert.True(stored[1].ExpiresAtUnixMilliseconds > (expiry.Value + hour).ToUnixTimeMilliseconds());
        Assert.Null(stored[2].ExpiresAtUnixMilliseconds);
        Assert.Equal(["Ann", "Oslo"], (await kv.GetValueAsync<Dictionary<string, string>>("s/hash"))!.Values.Order(StringComparer.Ordinal));
    }

    private static async Task CheckAsync(IAkkaKvClient kv)
    {
        Assert.IsType<Transacted>(await kv.SendAsync(new Transact([], [new Put("s/a", "8")])));
        var sums = await Task.WhenAll(Enumerable.Range(0, 8).Select(_ => kv.TransactAsync(async tx =>
        {
            tx.Put("s/a", (await tx.GetValueAsync<long>("s/a") ?? 0) - 1);
            tx.Add("s/b");
            return (await tx.GetValueAsync<long>("s/a") ?? 0) + (await tx.GetValueAsync<long>("s/b") ?? 0);
        })));
        Assert.All(sums, sum => Assert.Equal(8, sum));

        // Only the exception of a run with current reads escapes.
        var thrown = await Assert.ThrowsAsync<InvalidOperationException>(() => kv.TransactAsync(async tx =>
        {
            var read = await tx.GetValueAsync<long>("s/a") ?? 0;
            if (read == 0) Assert.IsType<Added>(await kv.SendAsync(new Add("s/a", 1)));
            tx.Delete("s/b");
            throw new InvalidOperationException($"read {read}");
        }));
        Assert.Equal("read 1", thrown.Message);

        var lease = await kv.AcquireAsync("s/lock", TimeSpan.FromMinutes(1));
        await kv.TransactAsync(AddUnderLock);
        await lease.DisposeAsync();
        await Assert.ThrowsAsync<AkkaKvPreconditionException>(() => kv.TransactAsync(AddUnderLock));
        Assert.IsType<BadRequest>(await kv.SendAsync(new Transact([], [new Delete("s/b"), new Put("ordinary", "1")])));
        Assert.Equal(9, await kv.GetValueAsync<long>("s/b"));

        Task AddUnderLock(AkkaKvTransaction tx)
        {
            tx.Require(lease);
            tx.Add("s/b");
            return Task.CompletedTask;
        }
    }
}
