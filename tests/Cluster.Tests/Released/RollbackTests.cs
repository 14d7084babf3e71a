using System.Text;
using AkkaKv.Cli;
using AkkaKv.Cli.Tests;
using AkkaKv.Protocol;
using StackExchange.Redis;

namespace AkkaKv.Cluster.Tests;

/// <summary>Upgrades a cluster from the latest release, uses that release's features, and rolls it back node by node without finalizing.</summary>
[Soak("upgrades")]
public sealed class RollbackTests
{
    private const string Settings = """
        akkakv.request.timeout = 30s
        akkakv.cluster { partitions = 16, consistency.strong = ["strong/"] }
        """;

    private const int Nodes = 3;
    private const int Keys = 8;

    /// <summary>Enough elements for a collection to have pages after the first round.</summary>
    private const int ElementsPerRound = 100;

    private static readonly TimeSpan Limit = TimeSpan.FromSeconds(90);

    /// <summary>The values of each live key, sorted and joined by a bar.</summary>
    private readonly Dictionary<string, string> _expected = [];
    private int _round;
    private long _fencingToken;

    [ReleaseFact]
    public async Task Latest_release_should_serve_everything_that_new_nodes_wrote()
    {
        var redisPorts = ProcessCluster.FreePorts(Nodes);
        await using var cluster = await ProcessCluster.StartReleasedAsync(
            ReleasedBuild.Latest, Settings, hoconOf: node => $"akkakv.redis.port = {redisPorts[node]}");
        Uri[] addresses = [.. Enumerable.Range(0, Nodes).Select(cluster.AddressOf)];
        await using var kv = AkkaKvCluster.Connect(new AkkaKvOptions { Endpoints = [.. addresses.Select(url => url.ToString())], Timeout = Limit });
        await WriteAndCompareAsync();
        await using var held = await kv.AcquireAsync("strong/held", TimeSpan.FromHours(1));
        await File.WriteAllTextAsync(cluster.PathOf("password"), "open sesame");
        await File.WriteAllTextAsync(cluster.PathOf("next-password"), "next password");
        await RunAsync("user", "add", "alice", "--password-file", cluster.PathOf("password"));
        string[] rotate = ["user", "password", "alice", "--keep-old", "--password-file", cluster.PathOf("next-password")];
        for (var node = 0; node < Nodes; node++)
        {
            await cluster.UpgradeAsync(node);
            await WriteAndCompareAsync();
        }

        // Make the new nodes write rings, streamed partitions, compacted tables and the record of a backup.
        await RunAsync(rotate);
        await RunAsync("user", "drop-old-password", "alice");
        await RunAsync("user", "add", "bob", "--no-password");
        await RunAsync("user", "remove", "bob");
        await RunAsync("user", "revoke-certificates", "alice");
        await ChangeRingAsync("replicas?count=2");
        await ChangeRingAsync("replicas?count=3");
        await RunAsync("compact");
        await RunAsync("backup", "create", cluster.PathOf("backups"));
        await WriteAndCompareAsync();

        for (var node = 0; node < Nodes; node++)
        {
            // The first node must also replay commit logs that were not closed.
            await (node == 0 ? cluster.KillAsync(node) : cluster.StopAsync(node));
            await cluster.UseReleaseAsync(node, ReleasedBuild.Latest);
            await cluster.StartAsync(node);
            await WriteAndCompareAsync();

            // A node that set its data aside would fetch it from its peers, and the comparison alone would not notice.
            Assert.Empty(Directory.GetDirectories(cluster.PathOf($"n{node}"), "aside-*"));
        }

        Assert.Null(await kv.TryAcquireAsync("strong/held", Limit));
        Assert.Contains("alice", await RunAsync("user", "list"), StringComparison.Ordinal);
        var released = await ReleasedBuild.ProgramAsync(ReleasedBuild.Latest);
        await Command.RunAsync(Command.Repository, "dotnet", released, "backup", "verify", cluster.PathOf("backups"));

        await RunAsync("user", "mode", "permissive");
        var alice = new CliRun.Setting { Environment = { ["AKKAKV_USER"] = "alice", ["AKKAKV_PASSWORD"] = "next password" } };
        Assert.Contains("alice", (await CliRun.In(alice, ["whoami", "--timeout", "90s", .. cluster.ServerOptions])).Text, StringComparison.Ordinal);

        async Task WriteAndCompareAsync()
        {
            await cluster.UntilReadyAsync(0, 1, 2);
            await WriteAsync(kv);
            await TransactAsync(kv);
            await GrowAndCompareCollectionsAsync(redisPorts[_round % Nodes]);
            Assert.Equal(_expected, await ReadAsync(kv));
        }

        async Task<string> RunAsync(params string[] arguments)
        {
            var run = await CliRun.Of([.. arguments, "--timeout", "90s", .. cluster.ServerOptions]);
            Assert.True(run.ExitCode == ExitCode.Success, $"akkakv {string.Join(' ', arguments)}: {run.Text}{run.Error}");
            return run.Text;
        }

        async Task ChangeRingAsync(string edit)
        {
            using var http = new HttpClient { Timeout = Limit };
            foreach (var route in new[] { $"plan:{edit}", "commit" })
            {
                using var response = await http.PostAsync(cluster.HttpOf(0, $"/cluster/{route}"), null);
                Assert.True(response.IsSuccessStatusCode, await response.Content.ReadAsStringAsync());
            }

            await Eventually.HoldsAsync(Limit, () => RingMoves.AreDoneAsync(http, addresses), "the partitions have moved");
        }
    }

    /// <summary>Lists all keys except the held lock and the collections from all of their replicas.</summary>
    private static async Task<Dictionary<string, string>> ReadAsync(IAkkaKvClient kv)
    {
        var (rows, list) = (new Dictionary<string, string>(), new ListKeys { R = Consistency.All });
        do
        {
            KeyPage? page = null;
            await Eventually.HoldsAsync(Limit, async () => (page = await kv.SendAsync(list) as KeyPage) is not null, "all replicas list their keys");
            foreach (var (key, row) in page!.Rows)
                rows.Add(Text(key), string.Join('|', row.Versions.Select(version => Text(version.Value)).Order(StringComparer.Ordinal)));
            list = list with { From = page.Next };
        }
        while (!list.From.IsEmpty);
        rows.Remove("strong/held");
        foreach (var key in rows.Keys.Where(key => key.StartsWith("redis/", StringComparison.Ordinal)).ToList()) rows.Remove(key);
        return rows;

        static string Text(ReadOnlyMemory<byte> bytes) => Encoding.UTF8.GetString(bytes.Span);
    }

    private async Task TransactAsync(IAkkaKvClient kv)
    {
        var transfer = new Transact([], [new Put("strong/from", $"-{_round}"), new Put("strong/to", $"{_round}")]);
        Assert.IsType<Transacted>(await kv.SendAsync(transfer));
        _expected["strong/from"] = $"-{_round}";
        _expected["strong/to"] = $"{_round}";
    }

    /// <summary>Adds this round's elements to a collection of each type, and reads those of all rounds.</summary>
    private async Task GrowAndCompareCollectionsAsync(int port)
    {
        await using var connection = await RedisNodes.ConnectAsync(port);
        var redis = connection.GetDatabase();
        RedisValue[] all = [.. Enumerable.Range(0, _round * ElementsPerRound).Select(n => (RedisValue)$"{n:D5}{new string('.', 100)}")];
        var added = all[^ElementsPerRound..];
        await redis.ListRightPushAsync("list", added);
        await redis.SetAddAsync("set", added);
        await redis.SortedSetAddAsync("zset", [.. added.Select(member => new SortedSetEntry(member, _round))]);
        await redis.HashSetAsync("hash", [.. added.Select(field => new HashEntry(field, _round))]);
        await redis.StreamAddAsync("stream", "round", _round);

        Assert.Equal(all, await redis.ListRangeAsync("list"));
        Assert.Equal(all, (await redis.SetMembersAsync("set")).Order());
        Assert.Equal(all, await redis.SortedSetRangeByRankAsync("zset"));
        Assert.Equal(all, (await redis.HashKeysAsync("hash")).Order());
        Assert.Equal(Enumerable.Range(1, _round), (await redis.StreamRangeAsync("stream")).Select(entry => (int)entry["round"]));
    }

    /// <summary>Writes new keys of each kind, and changes or deletes some that the previous round wrote.</summary>
    private async Task WriteAsync(IAkkaKvClient kv)
    {
        var round = ++_round;
        for (var key = 0; key < Keys; key++)
        {
            await PutAsync($"new/{round}/{key}");
            await PutAsync($"overwritten/{key}");
            await PutAsync($"strong/value/{key}");
            Assert.Equal(round, await kv.AddAsync($"strong/counter/{key}"));
            _expected[$"strong/counter/{key}"] = $"{round}";
        }

        await kv.DeleteAsync($"new/{round - 1}/0");
        _expected.Remove($"new/{round - 1}/0");
        await PutAsync($"expiring/{round}", new AkkaKvWriteOptions { TimeToLive = TimeSpan.FromDays(1) });

        await PutAsync($"siblings/{round}");
        var read = new AkkaKvWriteOptions { Context = (await kv.GetEntryAsync<string>($"siblings/{round}")).Context };
        await kv.PutAsync($"siblings/{round}", "one", read);
        await kv.PutAsync($"siblings/{round}", "two", read);
        _expected[$"siblings/{round}"] = "one|two";
        if (round % 2 == 0)
        {
            var siblings = await kv.GetEntryAsync<string>($"siblings/{round - 1}");
            await PutAsync($"siblings/{round - 1}", new AkkaKvWriteOptions { Context = siblings.Context });
        }

        await using var lease = await kv.AcquireAsync("strong/lock", Limit);
        Assert.True(lease.FencingToken > _fencingToken, $"Token {lease.FencingToken} followed {_fencingToken}.");
        _fencingToken = lease.FencingToken;

        async Task PutAsync(string key, AkkaKvWriteOptions? options = null) =>
            await kv.PutAsync(key, _expected[key] = $"{key} in round {round}", options ?? new AkkaKvWriteOptions());
    }
}
