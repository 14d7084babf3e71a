using System.Collections.Concurrent;
using System.Net;
using Akka.Streams;
using Akka.Streams.Dsl;
using AkkaKv.Hosting;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace AkkaKv.Node.Tests;

[Trait("Category", "Slow")]
public sealed class FeedProcessorTests
{
    private const int Keys = 300;

    private static readonly AkkaKvFeedOptions Options = new() { Ranges = 4, LeaseDuration = TimeSpan.FromSeconds(5) };

    private readonly ConcurrentDictionary<string, int> _copy = new();
    private readonly ConcurrentQueue<AkkaKvChangeKind> _kinds = new();

    [Fact]
    public async Task Workers_should_share_the_ranges_and_resume_after_all_nodes_have_restarted()
    {
        await using var cluster = await StartAsync(nodes: 3);
        await using var kv = Connect(cluster);
        await Task.WhenAll(Enumerable.Range(0, Keys).Select(number => kv.PutAsync($"item/{number}", 1)));
        var workerOfRange = new int[Options.Ranges];
        await using (Start(kv, batch => workerOfRange[batch.Range] = 1))
        await using (Start(kv, batch => workerOfRange[batch.Range] = 2))
        {
            await Eventually.HoldsAsync(
                () => _copy.Count == Keys && workerOfRange.Order().SequenceEqual([1, 1, 2, 2]), "each worker has two ranges");
            await Eventually.HoldsAsync(async () => await ListingRangesAsync(cluster) == 0, "all ranges have a checkpoint");
        }

        await kv.DeleteAsync("item/0");
        await kv.PutAsync("item/1", 2);
        await cluster.StopAllAsync();
        await cluster.StartAllAsync();
        _kinds.Clear();
        await using var restarted = Connect(cluster);
        await using var worker = Start(restarted);

        await Eventually.HoldsAsync(
            () => !_copy.ContainsKey("item/0") && _copy["item/1"] == 2 && _kinds.Count(kind => kind == AkkaKvChangeKind.CaughtUp) >= 4,
            "the changes arrive");
        Assert.DoesNotContain(AkkaKvChangeKind.Reset, _kinds);
        Assert.InRange(_kinds.Count, 6, Keys / 2);
    }

    [Fact]
    public async Task Failing_batch_should_be_retried_by_a_hosted_processor()
    {
        await using var cluster = await StartAsync(nodes: 1);
        await using var kv = Connect(cluster);
        await kv.PutAsync("item/old", 1);
        var failures = 0;
        var builder = Host.CreateEmptyApplicationBuilder(null);
        builder.Services.AddSingleton(kv).AddAkkaKvFeedProcessor<int>("copy", "item/", (_, batch, _) =>
        {
            if (batch.Changes.Any(change => change.Kind == AkkaKvChangeKind.Put) && ++failures <= 2) throw new IOException("The target is down.");
            return ApplyAsync(batch);
        }, new AkkaKvFeedOptions { Ranges = 1, StartsFromNow = true });
        using var host = builder.Build();
        await host.StartAsync();
        await Eventually.HoldsAsync(() => _kinds.Contains(AkkaKvChangeKind.CaughtUp), "the consumer has started");

        await kv.PutAsync("item/new", 2);

        await Eventually.HoldsAsync(() => _copy.ContainsKey("item/new"), "the batch succeeds");
        await host.StopAsync();
        Assert.Equal((3, "item/new"), (failures, Assert.Single(_copy.Keys)));
    }

    [Fact]
    public async Task Worker_that_stops_during_its_first_batch_should_leave_a_reset_for_the_next()
    {
        await using var cluster = await StartAsync(nodes: 1);
        await using var kv = Connect(cluster);
        await kv.PutAsync("item/1", 1);
        var isHandling = new TaskCompletionSource();
        await using (new Worker(new AkkaKvFeedProcessor<int>(kv, "copy", "item/", HangAsync, new AkkaKvFeedOptions { Ranges = 1 })))
            await Eventually.CompletesAsync(isHandling.Task, "the handler runs");

        await using var next = new Worker(new AkkaKvFeedProcessor<int>(kv, "copy", "item/", (batch, _) => ApplyAsync(batch), new() { Ranges = 1 }));

        await Eventually.HoldsAsync(() => _kinds.Contains(AkkaKvChangeKind.CaughtUp), "the listing is complete");
        Assert.Equal([AkkaKvChangeKind.Reset, AkkaKvChangeKind.Put, AkkaKvChangeKind.CaughtUp], _kinds);

        Task HangAsync(AkkaKvFeedBatch<int> batch, CancellationToken stop)
        {
            isHandling.TrySetResult();
            return new TaskCompletionSource().Task.WaitAsync(stop);
        }
    }

    [Fact]
    public async Task Consumer_should_not_change_its_prefix()
    {
        await using var cluster = await StartAsync(nodes: 1);
        await using var kv = Connect(cluster);
        await using (Start(kv)) await Eventually.HoldsAsync(async () => await ListingRangesAsync(cluster) == 0, "all ranges have a checkpoint");

        var other = new AkkaKvFeedProcessor<int>(kv, "copy", "other/", (batch, _) => ApplyAsync(batch), Options);

        var error = await Assert.ThrowsAsync<InvalidOperationException>(() => other.RunAsync(default).WaitAsync(Eventually.Limit));
        Assert.Contains("processes the prefix 'item/' in 4 ranges", error.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Feed_should_be_changed_and_dropped()
    {
        await using var cluster = await StartAsync(nodes: 1);
        await using var kv = Connect(cluster);
        await kv.PutAsync("item/1", 1);

        await CommitAsync(cluster, "prefix=item/&retention=60&maxBytes=2000000");
        var feed = (await TestCluster.StatusAsync(cluster[0])).GetProperty("feeds")[0];
        Assert.Equal((60, 2_000_000), (feed.GetProperty("retentionSeconds").GetInt32(), feed.GetProperty("limitBytes").GetInt32()));
        Assert.InRange(feed.GetProperty("bytes").GetInt32(), 1, 200);
        Assert.Equal(HttpStatusCode.Conflict, (await cluster.Http.PostAsync("/cluster/plan:feed?prefix=a&retention=0", "")).Status);
        Assert.Equal(HttpStatusCode.BadRequest, (await cluster.Http.PostAsync("/cluster/plan:feed?prefix=a&retention=1h", "")).Status);

        await CommitAsync(cluster, "prefix=item/&retention=none");
        Assert.False((await TestCluster.StatusAsync(cluster[0])).TryGetProperty("feeds", out _));
        await Eventually.HoldsAsync(() => !cluster[0].Running.Parts.Disk.Changes.NeedsSweep, "the log is deleted");
    }

    [Fact]
    public async Task Source_should_emit_decoded_changes()
    {
        await using var cluster = await StartAsync(nodes: 1);
        await using var kv = Connect(cluster);
        await kv.PutAsync("item/1", 7);
        var materializer = cluster[0].Running.Parts.Lifecycle.System!.Materializer();

        var changes = await AkkaKvSource.WatchPrefix<int>(kv, "item/", new() { IncludesExisting = true }).Take(2)
            .RunWith(Sink.Seq<AkkaKvChange<int>>(), materializer).WaitAsync(Eventually.Limit);
        var entry = await AkkaKvSource.Watch<int>(kv, "item/1").RunWith(Sink.First<AkkaKvEntry<int>>(), materializer).WaitAsync(Eventually.Limit);

        Assert.Equal((7, AkkaKvChangeKind.CaughtUp, 7), (changes[0].Value, changes[1].Kind, entry.Value));
    }

    private static async Task<TestCluster> StartAsync(int nodes)
    {
        var cluster = await (nodes == 1 ? OneNode.StartAsync() : TestCluster.StartAsync(nodes));
        await CommitAsync(cluster, "prefix=item/&retention=3600");
        await Eventually.HoldsAsync(
            () => cluster.Nodes.All(node => node.Running.Parts.Context.Ring!.Conflicts.IsStrong("akkakv-consumers/"u8)),
            "the consumers' keys are strong");
        return cluster;
    }

    private static async Task CommitAsync(TestCluster cluster, string feed)
    {
        Assert.Equal(HttpStatusCode.OK, (await cluster.Http.PostAsync($"/cluster/plan:feed?{feed}", "")).Status);
        Assert.Equal(HttpStatusCode.OK, (await cluster.Http.PostAsync("/cluster/commit", "")).Status);
    }

    private static IAkkaKvClient Connect(TestCluster cluster) => AkkaKvCluster.Connect(
        new AkkaKvOptions { Endpoints = [.. cluster.Nodes.Select(node => node.Http.Address.ToString())], Timeout = Eventually.Limit });

    private static async Task<int?> ListingRangesAsync(TestCluster cluster) =>
        (await TestCluster.StatusAsync(cluster[0])).GetProperty("feeds")[0].GetProperty("consumers").EnumerateArray()
            .Select(consumer => (int?)consumer.GetProperty("listingRanges").GetInt32()).FirstOrDefault();

    private Worker Start(IAkkaKvClient kv, Action<AkkaKvFeedBatch<int>>? onBatch = null) => new(new AkkaKvFeedProcessor<int>(
        kv, "copy", "item/", (batch, _) =>
        {
            onBatch?.Invoke(batch);
            return ApplyAsync(batch);
        }, Options));

    private Task ApplyAsync(AkkaKvFeedBatch<int> batch)
    {
        foreach (var change in batch.Changes)
        {
            if (change.Kind == AkkaKvChangeKind.Put) _copy[change.Key] = change.Value;
            if (change.Kind == AkkaKvChangeKind.Delete) _copy.TryRemove(change.Key, out _);
            _kinds.Enqueue(change.Kind);
        }

        return Task.CompletedTask;
    }

    private sealed class Worker : IAsyncDisposable
    {
        private readonly CancellationTokenSource _stop = new();
        private readonly Task _run;

        public Worker(AkkaKvFeedProcessor<int> processor) => _run = Task.Run(() => processor.RunAsync(_stop.Token));

        public async ValueTask DisposeAsync()
        {
            await _stop.CancelAsync();
            await Assert.ThrowsAnyAsync<OperationCanceledException>(() => _run);
            _stop.Dispose();
        }
    }
}
