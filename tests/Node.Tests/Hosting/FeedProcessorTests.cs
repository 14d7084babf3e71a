using System.Collections.Concurrent;
using System.Net;
using Akka.Streams;
using Akka.Streams.Dsl;
using AkkaKv.Hosting;
using AkkaKv.Protocol;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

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

        await kv.PutAsync("item/new", 2);

        await Eventually.HoldsAsync(() => _copy.ContainsKey("item/new"), "the batch succeeds");
        await host.StopAsync();
        Assert.Equal((3, "item/new"), (failures, Assert.Single(_copy.Keys)));
    }

    [Fact]
    public async Task Worker_that_stops_during_its_first_batch_should_leave_a_token_for_the_next()
    {
        await using var cluster = await StartAsync(nodes: 1);
        await using var kv = Connect(cluster);
        await kv.PutAsync("item/1", 1);
        var isHandling = new TaskCompletionSource();
        await using (new Worker(new AkkaKvFeedProcessor<int>(kv, "copy", "item/", HangAsync, new AkkaKvFeedOptions { Ranges = 1 })))
            await Eventually.CompletesAsync(isHandling.Task, "the handler runs");
        await kv.DeleteAsync("item/1");

        await using var next = new Worker(new AkkaKvFeedProcessor<int>(kv, "copy", "item/", (batch, _) => ApplyAsync(batch), new() { Ranges = 1 }));

        await Eventually.HoldsAsync(() => _kinds.Contains(AkkaKvChangeKind.CaughtUp), "the listing is complete");
        Assert.Equal([AkkaKvChangeKind.Delete, AkkaKvChangeKind.CaughtUp], _kinds.Distinct());

        Task HangAsync(AkkaKvFeedBatch<int> batch, CancellationToken stop)
        {
            isHandling.TrySetResult();
            return new TaskCompletionSource().Task.WaitAsync(stop);
        }
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Range_should_pause_while_its_lock_is_unreachable_unless_it_may_continue(bool continues)
    {
        await using var cluster = await StartAsync(nodes: 1);
        await using var kv = Connect(cluster);
        var client = new LocklessClient(kv);
        var tokens = new ConcurrentDictionary<string, long>();
        var options = new AkkaKvFeedOptions { Ranges = 1, LeaseDuration = TimeSpan.FromSeconds(6), ContinuesWithoutLock = continues };
        await using var worker = new Worker(new AkkaKvFeedProcessor<int>(client, "copy", "item/", NoteAsync, options));
        await Eventually.HoldsAsync(async () => await ListingRangesAsync(cluster) == 0, "the range has a checkpoint");

        client.IsCutOff = true;
        await Eventually.HoldsAsync(() => client.HasLostLock, "the lock has expired");
        await kv.PutAsync("item/during", 1);
        if (continues) await Eventually.HoldsAsync(() => tokens.ContainsKey("item/during"), "the change arrives without the lock");
        var starts = _kinds.Count(kind => kind == AkkaKvChangeKind.CaughtUp);
        client.IsCutOff = false;
        await Eventually.HoldsAsync(() => _kinds.Count(kind => kind == AkkaKvChangeKind.CaughtUp) > starts, "the range is acquired again");
        await kv.PutAsync("item/after", 1);

        await Eventually.HoldsAsync(() => tokens.ContainsKey("item/during") && tokens.ContainsKey("item/after"), "both changes arrive");
        Assert.Equal(continues, tokens["item/during"] == tokens[""]);
        Assert.True(tokens["item/after"] > tokens[""]);

        // The empty key has the token of the first batch.
        Task NoteAsync(AkkaKvFeedBatch<int> batch, CancellationToken stop)
        {
            foreach (var key in batch.Changes.Select(change => change.Kind == AkkaKvChangeKind.Put ? change.Key : ""))
                tokens.TryAdd(key, batch.FencingToken);
            return ApplyAsync(batch);
        }
    }

    [Fact]
    public async Task Consumer_should_appear_in_the_metrics_and_not_change_its_prefix()
    {
        await using var cluster = await StartAsync(nodes: 1);
        await using var kv = Connect(cluster);
        await using (Start(kv)) await Eventually.HoldsAsync(async () => await ListingRangesAsync(cluster) == 0, "all ranges have a checkpoint");

        var metrics = (await cluster.Http.GetAsync("/metrics")).Text;
        Assert.Matches("akkakv_feed_consumer_lag_seconds{.*consumer=\"copy\",feed=\"item/\"", metrics);
        Assert.Matches("akkakv_feed_covered_seconds{.*feed=\"item/\".*} 3600", metrics);
        var other = new AkkaKvFeedProcessor<int>(kv, "copy", "item/other/", (batch, _) => ApplyAsync(batch), Options);
        var roster = new Get(ConsumerKeys.WorkersOf("copy"));
        var version = Assert.IsType<Found>(await kv.SendAsync(roster)).Version;

        var error = await Assert.ThrowsAsync<InvalidOperationException>(() => other.RunAsync(default).WaitAsync(Eventually.Limit));
        Assert.Contains("processes the prefix 'item/' in 4 ranges", error.Message, StringComparison.Ordinal);
        Assert.Equal(version, Assert.IsType<Found>(await kv.SendAsync(roster)).Version);
    }

    [Fact]
    public async Task Consumer_should_start_only_if_a_feed_covers_its_prefix()
    {
        await using var cluster = await StartAsync(nodes: 1);
        await using var kv = Connect(cluster);
        var uncovered = new AkkaKvFeedProcessor<int>(kv, "other", "other/", (batch, _) => ApplyAsync(batch), Options);

        await using var worker = new Worker(new AkkaKvFeedProcessor<int>(kv, "copy", "item/sub/", (batch, _) => ApplyAsync(batch), Options));
        var error = await Assert.ThrowsAsync<AkkaKvDeclarationException>(() => uncovered.RunAsync(default).WaitAsync(Eventually.Limit));

        Assert.Equal(["akkakv cluster feed other/ 24h", "akkakv cluster commit"], error.Commands);
        await Eventually.HoldsAsync(() => _kinds.Contains(AkkaKvChangeKind.CaughtUp), "the covered consumer has started");
    }

    [Fact]
    public async Task Consumer_without_rights_should_name_them_and_fail_its_host()
    {
        await using var cluster = await StartAsync(nodes: 1);
        await cluster[0].UseAsync(TestUsers.Policy(AccessMode.Enforced));
        var log = new LogLines(LogLevel.Error);
        using var loggers = new LoggerFactory([log.AsProvider()]);
        await using var kv = AkkaKvCluster.Connect(new AkkaKvOptions
        {
            Endpoints = [$"{cluster.Http.Address};User=ann;Password={TestUsers.Ann.Split(':', 2)[1]}"],
            Timeout = Eventually.Limit,
            LoggerFactory = loggers,
        });
        var builder = Host.CreateEmptyApplicationBuilder(null);
        builder.Services.AddSingleton(kv).AddAkkaKvFeedProcessor<int>("copy", "item/", (_, batch, _) => ApplyAsync(batch));

        await Assert.ThrowsAsync<AkkaKvAccessException>(() => builder.Build().RunAsync().WaitAsync(Eventually.Limit));

        Assert.Contains("The consumer 'copy' needs the read right to the prefix 'item/', and the write right to 'akkakv-consumers/copy/'.", log.Lines);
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
    public async Task Feed_should_not_stage_the_rule_of_its_consumers_a_second_time()
    {
        await using var cluster = await OneNode.StartAsync();
        await cluster.Http.PostAsync("/cluster/plan:rule?prefix=akkakv-consumers/&policy=strong", "");

        var plan = await cluster.Http.PostAsync("/cluster/plan:feed?prefix=item/&retention=3600", "");

        var edits = plan.Json.GetProperty("edits").EnumerateArray().Select(edit => edit.GetString()).ToList();
        Assert.Equal(2, edits.Count);
        Assert.Equal("keys that begin with 'akkakv-consumers/': strong", edits[0]);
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

    private static IAkkaKvClient Connect(TestCluster cluster, ILoggerFactory? loggers = null) => AkkaKvCluster.Connect(new AkkaKvOptions
    {
        Endpoints = [.. cluster.Nodes.Select(node => node.Http.Address.ToString())],
        Timeout = Eventually.Limit,
        LoggerFactory = loggers,
    });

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

    /// <summary>A client whose watches work while the keys of consumers have no majority.</summary>
    private sealed class LocklessClient(IAkkaKvClient inner) : IAkkaKvClient
    {
        private volatile bool _isCutOff;
        private volatile bool _hasLostLock;

        public bool IsCutOff { set => _isCutOff = value; }

        /// <summary>True once the worker has released a lock that it could not renew, or has checked whether it is reachable.</summary>
        public bool HasLostLock => _hasLostLock;

        public AkkaKvOptions Options => inner.Options;

        public Task<ClientReply> SendAsync(IClientRequest request, CancellationToken cancellationToken = default)
        {
            if (!_isCutOff) return inner.SendAsync(request, cancellationToken);
            if (request is Release || (request is Get get && get.Key.Span.EndsWith("/lock/0"u8))) _hasLostLock = true;
            return Task.FromResult<ClientReply>(new NotEnoughReplicas(Required: 2, Reachable: 1));
        }

        public IAsyncEnumerable<WatchBatch> WatchAsync(WatchKeys request, CancellationToken cancellationToken = default) =>
            inner.WatchAsync(request, cancellationToken);

        public ValueTask DisposeAsync() => ValueTask.CompletedTask;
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
