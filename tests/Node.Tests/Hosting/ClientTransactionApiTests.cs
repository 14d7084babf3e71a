using AkkaKv.Protocol;
using AkkaKv.Testing;

namespace AkkaKv.Node.Tests;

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

        using var stop = new CancellationTokenSource();
        var additions = 0L;
        var writers = Task.WhenAll(Enumerable.Range(0, 4).Select(async _ =>
        {
            for (; !stop.IsCancellationRequested; Interlocked.Increment(ref additions)) await kv.AddAsync("s/hot");
        }));
        for (var i = 0; i < 5; i++) await kv.TransactAsync(async tx => tx.Put("s/hot", await tx.GetAsync<long>("s/hot") + 1));
        Assert.True(await kv.TransactAsync(tx => tx.GetAsync<long>("s/hot")) >= 5);
        await stop.CancelAsync();
        await writers;
        Assert.Equal(additions + 5, await kv.GetAsync<long>("s/hot"));
    }

    [Fact]
    public async Task In_memory_client_should_behave_like_a_cluster()
    {
        await using var kv = InMemoryAkkaKv.WithStrongPrefixes(["s/"]);
        await CheckAsync(kv);
    }

    [Fact]
    public async Task Unknown_outcome_should_not_rerun_the_callback()
    {
        await using var kv = InMemoryAkkaKv.WithStrongPrefixes(["s/"]);
        var timeout = await Assert.ThrowsAsync<AkkaKvTimeoutException>(() => kv.TransactAsync(async tx =>
        {
            tx.Put("s/a", await tx.GetAsync<long>("s/a") + 1);
            kv.FailNext(new RequestTimeout(0, 0), takesEffect: true);
        }));
        await kv.TransactAsync(timeout.Transaction!);
        Assert.Equal(1, await kv.GetAsync<long>("s/a"));
    }

    private static async Task CheckAsync(IAkkaKvClient kv)
    {
        Assert.IsType<Transacted>(await kv.SendAsync(new Transact([], [new Put("s/a", "8")])));
        var sums = await Task.WhenAll(Enumerable.Range(0, 8).Select(_ => kv.TransactAsync(async tx =>
        {
            tx.Put("s/a", await tx.GetAsync<long>("s/a") - 1);
            tx.Add("s/b");
            return await tx.GetAsync<long>("s/a") + await tx.GetAsync<long>("s/b");
        })));
        Assert.All(sums, sum => Assert.Equal(8, sum));

        // Only the exception of a run with current reads escapes.
        var thrown = await Assert.ThrowsAsync<InvalidOperationException>(() => kv.TransactAsync(async tx =>
        {
            var read = await tx.GetAsync<long>("s/a");
            if (read == 0) await kv.AddAsync("s/a");
            tx.Delete("s/b");
            throw new InvalidOperationException($"read {read}");
        }));
        Assert.Equal("read 1", thrown.Message);

        var lease = await kv.AcquireAsync("s/lock", TimeSpan.FromMinutes(1));
        await kv.TransactAsync(AddUnderLock);
        await lease.DisposeAsync();
        await Assert.ThrowsAsync<AkkaKvPreconditionException>(() => kv.TransactAsync(AddUnderLock));
        Assert.IsType<BadRequest>(await kv.SendAsync(new Transact([], [new Delete("s/b"), new Put("ordinary", "1")])));
        Assert.Equal(9, await kv.GetAsync<long>("s/b"));

        Task AddUnderLock(AkkaKvTransaction tx)
        {
            tx.Require(lease);
            tx.Add("s/b");
            return Task.CompletedTask;
        }
    }
}
