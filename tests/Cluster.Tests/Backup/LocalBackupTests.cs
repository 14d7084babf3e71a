using System.Text;
using System.Text.Json;
using AkkaKv.Cluster.Tests;
using AkkaKv.Protocol;
using static AkkaKv.Cluster.Tests.CountingApplication;

namespace AkkaKv.Cli.Tests;

/// <summary>Each data center has one node. The commands run in west.</summary>
[Soak("backup")]
public sealed class LocalBackupTests : IDisposable
{
    private const string Accounts = "redis/5/";

    private readonly TemporaryFolder _folder = new();

    private static string Hocon => $"{CollectionSamples.Hocon}\ncluster {{ replicas = 1, write-quorum = 1, read-quorum = 1 }}";

    public void Dispose() => _folder.Dispose();

    [Fact]
    public async Task Outage_should_yield_a_partial_backup_that_restores_and_leaves_the_complete_chain_alone()
    {
        await using var cluster = await InProcessCluster.StartAsync(["west", "east"], Hocon);
        var collections = await FillAsync(cluster);
        var complete = await BackUpAsync(cluster, expectedMode: null);

        var transfers = Enumerable.Range(0, 4).Select(account => TransferUntilFailureAsync(cluster, account)).ToList();
        await Eventually.HoldsAsync(async () => (await cluster.Client.GetValueAsync<int>($"{Accounts}to3") ?? 0) > 10, "transfers are running");
        await cluster.StopNodeAsync(1);
        var acknowledged = await Task.WhenAll(transfers);
        await cluster.PutAsync(("during", "outage"));
        var created = await cluster.RunAsync("backup", "create", _folder.Path, "--timeout", "10s", "--strict");

        Assert.Equal(ExitCode.Failed, created.ExitCode);
        Assert.Contains("Created partial backup", created.Text, StringComparison.Ordinal);
        AssertStatesLimits(created);
        await cluster.SendAsync<Deleted>(new Delete("before"));
        var local = await BackUpAsync(cluster, "isolated");
        Assert.StartsWith("000002", local.GetProperty("parentId").GetString(), StringComparison.Ordinal);
        Assert.Equal(IdOf(complete), IdOf((await cluster.JsonAsync("status")).GetProperty("lastBackup")));
        AssertStatesLimits(await CliRun.Of("backup", "list", _folder.Path));
        AssertStatesLimits(await CliRun.Of("backup", "verify", _folder.Path));

        await using var target = await InProcessCluster.StartAsync(1, CollectionSamples.Hocon);
        Assert.Contains($"The last complete one is {IdOf(complete)}", Unwrapped(await target.RunAsync("backup", "restore", _folder.Path)));
        var restored = await target.RunAsync("backup", "restore", _folder.Path, "--id", IdOf(local));
        Assert.Equal(ExitCode.Partial, restored.ExitCode);
        AssertStatesLimits(restored);
        await target.SendAsync<Found>(new Get("during"));
        await target.SendAsync<NotFound>(new Get("before"));
        Assert.Equal(collections, await DescribeAsync(target));
        foreach (var (account, count) in acknowledged.Index())
        {
            var received = await target.Client.GetValueAsync<int>($"{Accounts}to{account}") ?? 0;
            Assert.InRange(received, count, count + 1);
            Assert.Equal(-received, await target.Client.GetValueAsync<int>($"{Accounts}from{account}") ?? 0);
        }

        await cluster.StartNodeAsync(1, Hocon);
        await cluster.UntilUpAsync(2);
        Assert.Equal(IdOf(complete), (await BackUpAsync(cluster, expectedMode: null)).GetProperty("parentId").GetString());
    }

    [Fact]
    public async Task Data_center_that_restarted_during_an_outage_should_yield_an_unconfirmed_backup()
    {
        await using var cluster = await InProcessCluster.StartAsync(["west", "east"], Hocon);
        var collections = await FillAsync(cluster);
        var transfers = Enumerable.Range(0, 4).Select(account => TransferUntilFailureAsync(cluster, account)).ToList();
        await Eventually.HoldsAsync(async () => (await cluster.Client.GetValueAsync<int>($"{Accounts}to3") ?? 0) > 10, "transfers are running");
        await cluster.StopNodeAsync(1);
        var acknowledged = await Task.WhenAll(transfers);
        await cluster.StopNodeAsync(0);
        await cluster.StartNodeAsync(0, Hocon);
        await cluster.PutAsync(("during", "outage"));

        var backup = await BackUpAsync(cluster, "unconfirmed");

        await using var target = await InProcessCluster.StartAsync(1, CollectionSamples.Hocon);
        await target.JsonAsync("backup", "restore", _folder.Path, "--id", IdOf(backup), "--allow-loss");
        await target.SendAsync<Found>(new Get("during"));
        Assert.Equal(collections, await DescribeAsync(target));
        foreach (var (account, count) in acknowledged.Index())
            Assert.InRange(await target.Client.GetValueAsync<int>($"{Accounts}to{account}") ?? 0, count, count + 1);
    }

    [Fact]
    public async Task Stopped_tiebreaker_should_not_prevent_a_complete_backup_unless_another_node_is_down_too()
    {
        await using var cluster = await InProcessCluster.StartAsync(
            ["west", "west", "east", "east", "central"], """cluster { replicas = 2, replicas-by-data-center = ["central=1"] }""");
        await cluster.PutAsync(("key", "value"));
        await cluster.StopNodeAsync(4);
        await cluster.UntilUpAsync(4);

        var complete = await BackUpAsync(cluster, expectedMode: null);
        await cluster.StopNodeAsync(3);
        var partial = await cluster.RunAsync("backup", "create", _folder.Path, "--timeout", "10s");

        Assert.Equal((1, 0), (complete.GetProperty("keys").GetInt32(), complete.GetProperty("warnings").GetArrayLength()));
        Assert.Equal(ExitCode.Partial, partial.ExitCode);
    }

    [Fact]
    public async Task Large_collections_should_be_included_in_every_mode()
    {
        await using var cluster = await InProcessCluster.StartAsync(["west", "east", "north"], Hocon);
        var collections = await FillAsync(cluster);
        var requested = await BackUpAsync(cluster, "unconfirmed", "--local");
        await cluster.StopNodeAsync(1);
        var withMajority = await BackUpAsync(cluster, "majority");
        await cluster.StopNodeAsync(2);
        var alone = await BackUpAsync(cluster, "unconfirmed");

        Assert.Empty(alone.GetProperty("local").GetProperty("omitted").EnumerateArray());
        Assert.All([requested, withMajority, alone], backup => Assert.False(backup.TryGetProperty("parentId", out _)));
        await using var target = await InProcessCluster.StartAsync(1, CollectionSamples.Hocon);
        await target.JsonAsync("backup", "restore", _folder.Path, "--id", IdOf(alone), "--allow-loss");
        await target.SendAsync<Found>(new Get("before"));
        Assert.Equal(collections, await DescribeAsync(target));
        await target.JsonAsync("backup", "restore", _folder.Path, "--id", IdOf(withMajority), "--overwrite", "--allow-loss");
        Assert.Equal(collections, await DescribeAsync(target));
        Assert.Equal(ExitCode.Failed, (await target.RunAsync("backup", "create", _folder["other"], "--local")).ExitCode);
    }

    [Fact]
    public async Task Collection_that_changes_during_an_unconfirmed_backup_should_be_left_out_and_named()
    {
        await using var cluster = await InProcessCluster.StartAsync(["west", "east"], Hocon);
        await FillAsync(cluster);
        await BackUpAsync(cluster, "unconfirmed", "--local");
        await using var redis = await RedisNodes.ConnectAsync(cluster.RedisPortOf(0), "allowAdmin=true");
        await using var proxy = new RecordingProxy(cluster.Address);
        // The backup sees the list under its new name, and has read its old name before the rename.
        var latePartition = PartitionOf("paged:list") == 15 ? 11UL : 15UL;
        var renamed = Enumerable.Range(0, 1_000).Select(number => $"renamed:{number}").First(name => PartitionOf(name) == latePartition);
        proxy.Before = async request =>
        {
            if (request.Query["first"] != $"{latePartition << 60}" || request.Path != "/cluster/backup:changes") return;
            var token = TokenOf("paged:list").Value;
            await Eventually.HoldsAsync(() => proxy.ExportedRanges.Any(range => range.First <= token && token <= range.Last), "the old name is read");
            await redis.GetDatabase().KeyRenameAsync("paged:list", renamed);
        };

        var created = await CliRun.Of("backup", "create", _folder.Path, "--local", "--json", "--server", await proxy.StartAsync());

        var omitted = OmittedIn(created.Json);
        Assert.Equal(["redis/0/paged:list", $"redis/0/{renamed}"], omitted);
        await using var target = await InProcessCluster.StartAsync(1, CollectionSamples.Hocon);
        var restored = await target.JsonAsync("backup", "restore", _folder.Path, "--id", IdOf(created.Json), "--allow-loss");
        Assert.Equal(omitted, OmittedIn(restored));
        Assert.Contains(renamed, restored.GetProperty("warnings")[0].GetString(), StringComparison.Ordinal);
        Assert.Equal(await DescribeAsync(cluster, "[sp]*"), await DescribeAsync(target, "[spr]*"));

        var next = await BackUpAsync(cluster, "unconfirmed", "--local");
        Assert.Empty(OmittedIn(next));
        await target.JsonAsync("backup", "restore", _folder.Path, "--id", IdOf(next), "--overwrite", "--allow-loss");
        Assert.Equal(await DescribeAsync(cluster), await DescribeAsync(target));

        static Token TokenOf(string key) => Token.Of(Encoding.UTF8.GetBytes($"redis/0/{key}"));

        static ulong PartitionOf(string key) => TokenOf(key).Value >> 60;

        static List<string> OmittedIn(JsonElement output) =>
            [.. output.GetProperty("local").GetProperty("omitted").EnumerateArray().Select(one => one.GetProperty("key").GetString()!)];
    }

    [Fact]
    public async Task Persistent_actors_should_recover_and_continue_after_a_restore()
    {
        const string Journal = "akka-persistence/journal/";
        await using var cluster = await InProcessCluster.StartAsync(["west", "east"], Hocon);
        await CountAsync(cluster.Client, increments: 6, id: "whole");
        await CountAsync(cluster.Client, increments: 3, id: "gap");
        await CountAsync(cluster.Client, increments: 5, untilDeleted: Journal + "deleting/1", id: "deleting");
        // To a backup, a deleted row is the same as one that has not arrived.
        await cluster.JsonAsync("delete", Journal + "gap/2");
        await cluster.StopNodeAsync(1);
        var backup = await cluster.JsonAsync("backup", "create", _folder.Path, "--timeout", "10s", "--local");

        await using var target = await InProcessCluster.StartAsync(1);
        var restored = await target.RunAsync("backup", "restore", _folder.Path, "--id", IdOf(backup));

        Assert.True(restored.ExitCode == ExitCode.Partial, restored.Error);
        Assert.Contains("Ended before a gap: 1 actor ('gap')", restored.Text, StringComparison.Ordinal);
        Assert.DoesNotContain("Gaps are normal", restored.Text, StringComparison.Ordinal);
        Assert.Contains("persistent actors may lack acknowledged events", Unwrapped(restored), StringComparison.Ordinal);
        foreach (var (id, recovered) in new[] { ("whole", 6), ("gap", 1), ("deleting", 5) })
        {
            Assert.Equal(recovered + 4, await CountAsync(target.Client, increments: 4, id: id));
            Assert.Equal(recovered + 5, await CountAsync(target.Client, increments: 1, id: id));
        }
    }

    private static string IdOf(JsonElement backup) => backup.GetProperty("id").GetString()!;

    private static string Unwrapped(CliRun run) => string.Join(' ', run.Error.Split([' ', '\n'], StringSplitOptions.RemoveEmptyEntries));

    private static void AssertStatesLimits(CliRun run) =>
        Assert.Matches(@"only the writes that had reached data center west\..*a lag of \d+ s.*transactions are complete", Unwrapped(run));

    private static async Task<List<string>> FillAsync(InProcessCluster cluster)
    {
        await cluster.PutAsync(("before", "outage"));
        await using var redis = await RedisNodes.ConnectAsync(cluster.RedisPortOf(0), "allowAdmin=true");
        await CollectionSamples.WriteSmallAndPagedAsync(redis.GetDatabase());
        return await DescribeAsync(cluster);
    }

    private static async Task<List<string>> DescribeAsync(InProcessCluster cluster, string pattern = "*")
    {
        await using var redis = await RedisNodes.ConnectAsync(cluster.RedisPortOf(0), "allowAdmin=true");
        return await CollectionSamples.DescribeAsync(redis.GetDatabase(), pattern);
    }

    /// <summary>Returns the number of acknowledged transfers.</summary>
    private static async Task<int> TransferUntilFailureAsync(InProcessCluster cluster, int account)
    {
        var transfer = new Transact([], [new Add($"{Accounts}from{account}", -1), new Add($"{Accounts}to{account}", 1)]);
        var count = 0;
        while (await cluster.Client.SendAsync(transfer) is Transacted) count++;
        return count;
    }

    private async Task<JsonElement> BackUpAsync(InProcessCluster cluster, string? expectedMode, params string[] options)
    {
        var backup = await cluster.JsonAsync(["backup", "create", _folder.Path, "--timeout", "10s", "--allow-partial", .. options]);
        Assert.Equal(expectedMode, backup.TryGetProperty("local", out var local) ? local.GetProperty("mode").GetString() : null);
        return backup;
    }
}
