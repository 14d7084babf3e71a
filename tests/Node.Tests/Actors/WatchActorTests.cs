using System.Net;
using System.Text;
using AkkaKv.Protocol;

namespace AkkaKv.Node.Tests;

/// <summary>Watches on running nodes, through the node's own subscription API.</summary>
[Trait("Category", "Slow")]
public sealed class WatchActorTests
{
    private static readonly WatchKeys Prefix = new("w/") { IsPrefix = true };

    [Fact]
    [Soak("nodes")]
    public async Task Watch_should_see_the_keys_of_all_loops_and_resume_after_its_node_died()
    {
        await using var cluster = await TestCluster.StartAsync(hocon: """
            akkakv { loops = 2, cluster.consistency.strong = ["w/strong"] }
            akka.coordinated-shutdown.run-by-actor-system-terminate = off
            """);
        List<string> keys = [.. Enumerable.Range(0, 20).SelectMany(number => (string[])[$"w/{number}", $"w/strong{number}"])];
        using var first = await ConfirmedWatch.OpenAsync(cluster[0], "w/");
        await WriteAsync(cluster[1], keys, "1");
        var token = await ReadUntilAsync(first, keys, "1");

        await cluster[0].DieAsync();
        await WriteAsync(cluster[1], keys, "2");
        using var confirmed = await ConfirmedWatch.OpenAsync(cluster[2], "w/", members: 2);
        using var second = cluster[2].Running.Parts.Watches.Open(Prefix with { ResumeToken = token });

        await ReadUntilAsync(second, keys, "2");
        Assert.IsType<NotReady>(await ReadUntilFailureAsync(first));
    }

    [Fact]
    [Soak("nodes")]
    public async Task Watch_of_a_prefix_should_end_if_heartbeats_show_that_a_peer_reaches_the_missing_owners()
    {
        await using var cluster = await TestCluster.StartAsync(
            5, "akkakv { cluster.expect = 5, trials.cut-links = on, watch.progress-interval = 1s }");
        using var watch = await ConfirmedWatch.OpenAsync(cluster[0], "w/", members: 5);

        foreach (var (node, others) in new[] { (0, "n4,n5"), (3, "n1"), (4, "n1") })
            Assert.Equal(HttpStatusCode.OK, (await cluster[node].Http.PostAsync($"/cluster/links:cut?node={others}", "")).Status);

        Assert.Contains("majority of the owners", (await ReadUntilFailureAsync(watch)).Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Node_should_serve_10000_watchers(bool isOnePrefix)
    {
        // A watch of a key fails if its first read waits for longer than either limit.
        await using var cluster = await OneNode.StartAsync("akkakv { request.timeout = 60s, watch.progress-interval = 60s }");
        var watches = cluster[0].Running.Parts.Watches;
        var subscriptions = Enumerable.Range(0, 10_000).Select(number => watches.Open(isOnePrefix ? Prefix : new WatchKeys($"w/{number}"))).ToList();
        await Task.WhenAll(subscriptions.Select(NextAsync));
        await Eventually.HoldsAsync(() => watches.Count == 10_000, "all watches are counted");
        var received = Task.WhenAll((isOnePrefix ? subscriptions : [subscriptions[7]]).Select(watch => ReadUntilAsync(watch, ["w/7"], "1")));

        await WriteAsync(cluster[0], ["w/7"], "1");

        await received;
        foreach (var subscription in subscriptions) subscription.Dispose();
        await Eventually.HoldsAsync(() => watches.Count == 0, "all watches have ended");
    }

    [Fact]
    public async Task Canceled_read_should_end_the_watch()
    {
        await using var cluster = await OneNode.StartAsync("akkakv.watch.max-watches = 1");
        var watches = cluster[0].Running.Parts.Watches;
        using var stop = new CancellationTokenSource();
        using var first = watches.Open(Prefix);
        await NextAsync(first);
        using var rejected = watches.Open(Prefix);
        Assert.Equal(new TooManyWatches(1), await rejected.ReadAsync(default));

        var read = first.ReadAsync(stop.Token).AsTask();
        await stop.CancelAsync();

        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => read);
        using var next = watches.Open(Prefix);
        Assert.IsType<WatchCaughtUp>(Assert.Single((await NextAsync(next)).Events));
    }

    private static async Task<WatchBatch> NextAsync(IWatchSubscription watch) =>
        Assert.IsType<WatchBatch>(await Eventually.CompletesAsync(watch.ReadAsync(default).AsTask(), "a batch arrives"));

    private static async Task<RequestFailure> ReadUntilFailureAsync(IWatchSubscription watch)
    {
        using var limit = new CancellationTokenSource(Eventually.Limit);
        while (true)
        {
            if (await watch.ReadAsync(limit.Token) is RequestFailure failure) return failure;
        }
    }

    /// <summary>Reads until all keys have the value, and returns the last token.</summary>
    private static async Task<string> ReadUntilAsync(IWatchSubscription watch, IEnumerable<string> keys, string value)
    {
        using var limit = new CancellationTokenSource(Eventually.Limit);
        var missing = keys.ToHashSet();
        while (true)
        {
            var batch = Assert.IsType<WatchBatch>(await watch.ReadAsync(limit.Token));
            Assert.Empty(batch.Events.OfType<WatchReset>());
            missing.ExceptWith(batch.Events.OfType<KeyChanged>()
                .Where(changed => changed.Row.Versions.Any(version => Encoding.UTF8.GetString(version.Value.Span) == value))
                .Select(changed => Encoding.UTF8.GetString(changed.Key.Span)));
            if (missing.Count == 0) return batch.ResumeToken;
        }
    }

    private static Task WriteAsync(TestNode node, IEnumerable<string> keys, string value) =>
        Task.WhenAll(keys.Select(key => node.Http.PutUntilWrittenAsync($"/kv/{key}", value)));
}
