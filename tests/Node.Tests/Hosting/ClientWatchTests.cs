using AkkaKv.Protocol;
using AkkaKv.Testing;
using Microsoft.Extensions.Time.Testing;

namespace AkkaKv.Node.Tests;

/// <summary>Watches through every kind of .NET client.</summary>
[Collection(SharedCluster.Name)]
public sealed class ClientWatchTests(SharedCluster shared)
{
    private readonly string _prefix = $"{Guid.NewGuid():N}/";

    public static TheoryData<string> RemoteClients => ["lanes", "HTTP", "Akka"];

    public static TheoryData<string> Clients => ["lanes", "HTTP", "Akka", "embedded", "in-memory"];

    [Theory]
    [MemberData(nameof(Clients))]
    public async Task Watch_of_a_key_should_return_its_state_and_then_each_new_state(string kind)
    {
        await using var kv = Connect(kind, shared.Cluster);
        await using var entries = kv.WatchAsync<int[]>(_prefix).GetAsyncEnumerator();
        Assert.False((await entries.NextAsync()).Exists);

        await kv.PutAsync($"{_prefix}other", 0);
        var large = Enumerable.Range(0, 50_000).ToArray();
        var written = await kv.PutAsync(_prefix, large);
        var entry = await entries.NextAsync();
        Assert.Equal(large, entry.Value);
        Assert.Equal(written.ETag, entry.ETag);
        await kv.DeleteAsync(_prefix, new AkkaKvWriteOptions { Context = entry.Context });
        Assert.False((await entries.NextAsync()).Exists);
    }

    [Theory]
    [MemberData(nameof(Clients))]
    public async Task Watch_of_a_prefix_should_list_report_changes_and_resume_from_a_token(string kind)
    {
        await using var kv = Connect(kind, shared.Cluster);
        // A replica that commits late repeats its key, which can leave the next change with the token of the listing.
        var everywhere = new AkkaKvWriteOptions { Consistency = Consistency.All };
        await Task.WhenAll(Enumerable.Range(0, 300).Select(number => kv.PutAsync($"{_prefix}{number}", number, everywhere)));
        using var atFirst = await ConfirmedWatch.OpenAsync(shared.Cluster[0], _prefix);
        using var atSecond = await ConfirmedWatch.OpenAsync(shared.Cluster[1], _prefix);
        using var atThird = await ConfirmedWatch.OpenAsync(shared.Cluster[2], _prefix);
        string token;
        await using (var changes = kv.WatchPrefixAsync<int>(_prefix, new() { IncludesExisting = true }).GetAsyncEnumerator())
        {
            var listing = await changes.UntilAsync(change => change.Kind == AkkaKvChangeKind.CaughtUp);
            Assert.Equal(Enumerable.Range(0, 300), listing[..^1].Select(change => change.Value).Distinct().Order());
            await kv.PutAsync($"{_prefix}text", "not a number");
            var invalid = (await changes.UntilAsync(change => change.Key == $"{_prefix}text"))[^1];
            Assert.Throws<AkkaKvException>(() => invalid.Value);
            token = invalid.ResumeToken;
        }

        await kv.DeleteAsync($"{_prefix}7");
        await using var resumed = kv.WatchPrefixAsync<int>(_prefix, new() { ResumeToken = token }).GetAsyncEnumerator();
        var missed = await resumed.UntilAsync(change => change.Kind == AkkaKvChangeKind.Delete);
        Assert.Equal($"{_prefix}7", missed[^1].Key);
        Assert.DoesNotContain(missed, change => change.Kind == AkkaKvChangeKind.Reset);
    }

    [Theory]
    [InlineData("lanes")]
    [InlineData("HTTP")]
    [InlineData("in-memory")]
    public async Task Watch_should_end_when_it_is_invalid_or_canceled_or_its_client_is_disposed(string kind)
    {
        var kv = Connect(kind, shared.Cluster);
        await using var invalid = kv.WatchPrefixAsync<int>(_prefix, new() { ResumeToken = "nonsense" }).GetAsyncEnumerator();
        Assert.IsType<BadRequest>((await Assert.ThrowsAsync<AkkaKvException>(invalid.NextAsync)).Failure);

        using var stop = new CancellationTokenSource();
        await using var canceled = kv.WatchAsync<int>(_prefix, stop.Token).GetAsyncEnumerator();
        await using var orphaned = kv.WatchAsync<int>(_prefix).GetAsyncEnumerator();
        await Task.WhenAll(canceled.NextAsync(), orphaned.NextAsync());
        var (first, second) = (canceled.NextAsync(), orphaned.NextAsync());
        await stop.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => first);
        await kv.DisposeAsync();
        Assert.Equal(NotReady.ClientDisposed, (await Assert.ThrowsAsync<AkkaKvException>(() => second)).Failure);
    }

    /// <summary>Together, the batches are several times larger than a lane's queue.</summary>
    [Fact]
    public async Task Large_value_should_reach_many_watchers_on_one_lane_while_another_watcher_does_not_read()
    {
        await using var kv = Connect("Akka", shared.Cluster);
        var watches = Enumerable.Range(0, 41).Select(_ => kv.WatchAsync<byte[]>(_prefix).GetAsyncEnumerator()).ToList();
        await Task.WhenAll(watches.Select(watch => watch.NextAsync()));
        await kv.PutAsync(_prefix, new byte[1024 * 1024]);
        Assert.All(await Task.WhenAll(watches.Skip(1).Select(watch => watch.NextAsync())), entry => Assert.Equal(1024 * 1024, entry.Value!.Length));
        foreach (var watch in watches) await watch.DisposeAsync();
    }

    [Theory]
    [MemberData(nameof(RemoteClients))]
    [Trait("Category", "Slow")]
    public async Task Watch_should_free_its_place_when_it_is_disposed_and_end_when_its_right_is_revoked(string kind)
    {
        await using var cluster = await OneNode.StartAsync("akkakv.watch.max-watches = 1");
        var policy = TestUsers.Policy(AccessMode.Enforced);
        await cluster[0].UseAsync(policy);
        await using var ann = Connect(kind, cluster, "ann");
        await using var root = Connect("embedded", cluster);
        await using (var denied = ann.WatchPrefixAsync<int>("").GetAsyncEnumerator())
            await Assert.ThrowsAsync<AkkaKvAccessException>(denied.NextAsync);
        await using (var first = ann.WatchAsync<int>("app/a").GetAsyncEnumerator()) await first.NextAsync();
        await using var second = ann.WatchAsync<int>("app/a").GetAsyncEnumerator();
        await second.NextAsync();

        await cluster[0].UseAsync(policy with { Users = [policy.Users[0] with { Grants = [] }, policy.Users[1]] });
        await root.PutAsync("app/a", 1);
        Assert.IsType<Forbidden>((await Assert.ThrowsAsync<AkkaKvAccessException>(second.NextAsync)).Failure);
    }

    /// <summary>The test cannot tell which node serves a watch, so it stops each in turn.</summary>
    [Fact]
    [Soak("nodes")]
    public async Task Watch_should_resume_at_another_node_when_its_node_stops()
    {
        await using var cluster = new TestCluster(hocon: "akkakv.http.drain-time = 0s");
        // Another socket could take an ephemeral port while its node is stopped.
        foreach (var node in cluster.Nodes) node.Hocon += $"\nakkakv.http.port = {LoopbackPorts.Reserve()}";
        await cluster.StartAllAsync();
        IAkkaKvClient[] clients = [Connect("lanes", cluster), Connect("HTTP", cluster), Connect("Akka", cluster)];
        var keys = clients.Select(kv => kv.WatchAsync<int>("a/0").GetAsyncEnumerator()).ToList();
        var prefixes = clients.Select(kv => kv.WatchPrefixAsync<int>("a/").GetAsyncEnumerator()).ToList();
        await Task.WhenAll([.. keys.Select(watch => watch.NextAsync()), .. prefixes.Select(Task (watch) => watch.NextAsync())]);
        for (var round = 1; round <= 3; round++)
        {
            var node = cluster[round - 1];
            await node.StopAsync();
            await clients[0].PutAsync("a/0", round);
            await Task.WhenAll(keys.Select(watch => watch.UntilAsync(entry => entry.Exists && entry.Value == round)));
            await Task.WhenAll(prefixes.Select(watch => watch.UntilAsync(change => change.Entry.Exists && change.Value == round)));
            if (round == 3) break;
            await node.StartAsync();
            await cluster.ConnectedAsync();
        }

        foreach (var disposable in (IAsyncDisposable[])[.. keys, .. prefixes, .. clients]) await disposable.DisposeAsync();
    }

    [Fact]
    public async Task In_memory_watch_should_report_expiry_and_the_writes_of_a_healed_partition()
    {
        var time = new FakeTimeProvider();
        await using var kv = new InMemoryAkkaKv(new AkkaKvOptions { TimeProvider = time });
        await kv.PutAsync("a", 1, new AkkaKvWriteOptions { TimeToLive = TimeSpan.FromDays(400) });
        await using var entries = kv.WatchAsync<int>("a").GetAsyncEnumerator();
        Assert.Equal(1, (await entries.NextAsync()).Value);
        var next = entries.NextAsync();
        time.Advance(TimeSpan.FromDays(400));
        Assert.False((await next).Exists);

        next = entries.NextAsync();
        await using (var minority = kv.Partition()) await minority.PutAsync("a", 2);
        Assert.Equal(2, (await next).Value);
    }

    [Fact]
    public async Task In_memory_watch_should_report_the_expiry_of_a_sibling()
    {
        var time = new FakeTimeProvider();
        await using var kv = new InMemoryAkkaKv(new AkkaKvOptions { TimeProvider = time });
        await using (var minority = kv.Partition())
        {
            await minority.PutAsync("a", 1);
            await kv.PutAsync("a", 2, new AkkaKvWriteOptions { TimeToLive = TimeSpan.FromMinutes(1) });
        }

        await using var entries = kv.WatchAsync<int>("a").GetAsyncEnumerator();
        Assert.Equal([1, 2], (await entries.NextAsync()).Siblings.Order());
        time.Advance(TimeSpan.FromMinutes(1));
        Assert.Equal([1], (await entries.NextAsync()).Siblings);
    }

    private static IAkkaKvClient Connect(string kind, TestCluster cluster, string? user = null) => kind switch
    {
        "in-memory" => new InMemoryAkkaKv(),
        "embedded" => new NodeClient(cluster[0].Running.Parts),
        "Akka" => AkkaKvClient.Connect(
            [.. cluster.Nodes.Select(node => $"127.0.0.1:{node.Port}")],
            new AkkaKvClientOptions { User = user, Password = user is null ? null : TestUsers.Password, Timeout = Eventually.Limit }),
        _ => AkkaKvCluster.Connect(new AkkaKvOptions
        {
            Endpoints = [.. cluster.Nodes.Select(node => node.Http.Address.Authority)],
            User = user,
            Password = user is null ? null : TestUsers.Password,
            Timeout = Eventually.Limit,
            DisableDirectConnections = kind == "HTTP",
        }),
    };
}
