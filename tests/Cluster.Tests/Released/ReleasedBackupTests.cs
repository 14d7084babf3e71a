using System.Security.Cryptography;
using System.Text;
using AkkaKv.Cli;
using AkkaKv.Protocol;
using StackExchange.Redis;

namespace AkkaKv.Cluster.Tests;

/// <summary>Restores the full and incremental backups that releases made of their golden data directories. These files never change.</summary>
[Trait("Category", "Slow")]
public sealed class ReleasedBackupTests
{
    private const string Text = "text/plain; charset=utf-8";

    private static readonly string Backups = Path.Combine(Command.Repository, "tests", "Cluster.Tests", "testdata", "backup-4e8907b");

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Released_backup_should_restore_every_key_rule_and_user(bool isIncremental)
    {
        using var folder = new Cli.Tests.TemporaryFolder();
        Node.Tests.TempDirectory.Copy(Backups, folder.Path);
        var ids = Directory.GetFiles(folder["manifests"]).Select(file => Path.GetFileName(file)).Order(StringComparer.Ordinal).ToList();
        await using var cluster = await InProcessCluster.StartAsync(1, RedisNodes.Hocon);

        await cluster.JsonAsync("backup", "restore", folder.Path, "--id", ids[isIncremental ? 1 : 0]);

        Assert.Equal(Expected(isIncremental), await cluster.RowsAsync());
        Assert.Equal(isIncremental ? 43 : 41, await cluster.Client.AddAsync("strong/counter"));
        await cluster.PutAsync(("cart/1", "plum"));
        Assert.Equal(3, (await cluster.SendAsync<Found>(new Get("cart/1"))).Versions.Length);
        await using (var redis = await RedisNodes.ConnectAsync(cluster.RedisPortOf(0)))
            Assert.Equal("binary name", (string?)await redis.GetDatabase().HashGetAsync("profile", new byte[] { 255 }));

        (cluster.Environment["AKKAKV_USER"], cluster.Environment["AKKAKV_PASSWORD"]) = ("root", "golden-root");
        await cluster.JsonAsync("user", "mode", "permissive");
        await cluster.JsonAsync("user", "mode", "enforced");
        (cluster.Environment["AKKAKV_USER"], cluster.Environment["AKKAKV_PASSWORD"]) = ("reader", "golden-reader");
        Assert.Equal("name-1", (await cluster.JsonAsync("get", "user/1")).GetProperty("value").GetString());
        Assert.NotEqual(ExitCode.Success, (await cluster.RunAsync("get", "page")).ExitCode);
    }

    [Theory]
    [InlineData("e99ae6e8", false)]
    [InlineData("e99ae6e8", true)]
    [InlineData("5ec2adf9", false)]
    [InlineData("5ec2adf9", true)]
    [InlineData("5b5f64d9", false)]
    [InlineData("5b5f64d9", true)]
    [InlineData("c5c9e561", false)]
    [InlineData("c5c9e561", true)]
    public async Task Encrypted_backup_should_restore_collections_and_transactions(string release, bool isIncremental)
    {
        using var folder = new Cli.Tests.TemporaryFolder();
        var target = folder["backups"];
        Node.Tests.TempDirectory.Copy(Path.Combine(Backups, "..", $"backup-{release}"), target);
        var ids = Directory.GetFiles(Path.Combine(target, "manifests")).Select(file => Path.GetFileName(file)).Order(StringComparer.Ordinal).ToList();
        await using var cluster = await InProcessCluster.StartAsync(1, RedisNodes.Hocon);

        await cluster.JsonAsync("backup", "restore", target, "--id", ids[isIncremental ? 1 : 0], "--key-file", folder.Write("key", new string('1', 64)));

        for (var user = 0; user < 100; user++)
            Assert.Equal(user < 50 || isIncremental ? $"name-{user}" : null, await cluster.Client.GetValueAsync<string>($"user/{user}"));
        Assert.Equal(isIncremental ? null : "x", await cluster.Client.GetValueAsync<string>("deleted"));
        await cluster.SendAsync<Transacted>(new Transact([], [new Add("strong/from", -1), new Add("strong/to", 1)]));
        var moved = isIncremental ? 43 : 41;
        Assert.Equal((-moved, moved), (await cluster.Client.GetValueAsync<int>("strong/from") ?? 0, await cluster.Client.GetValueAsync<int>("strong/to") ?? 0));

        await using var connection = await RedisNodes.ConnectAsync(cluster.RedisPortOf(0));
        var redis = connection.GetDatabase();
        foreach (var (name, size) in new[] { ("small", 1), ("paged", isIncremental ? 800 : 700) })
        {
            RedisValue[] members = [.. Enumerable.Range(1, size).Select(n => (RedisValue)$"member-{n}")];
            Assert.Equal(members, await redis.ListRangeAsync($"{name}:list"));
            Assert.Equal(members.Order(), (await redis.SetMembersAsync($"{name}:set")).Order());
            Assert.Equal(members, await redis.SortedSetRangeByRankAsync($"{name}:zset"));
            Assert.Equal(members, await redis.HashKeysAsync($"{name}:hash"));
            Assert.Equal(members, (await redis.StreamRangeAsync($"{name}:stream")).Select(entry => entry["f"]));
            Assert.Equal(1, await redis.StreamAcknowledgeAsync($"{name}:stream", "workers", "1-1"));
        }

        if (release == "c5c9e561") await CheckDataOfVersion050Async(cluster.Client, isIncremental);
    }

    private static async Task CheckDataOfVersion050Async(IAkkaKvClient kv, bool isIncremental)
    {
        foreach (var prefix in (string[])["merged", "strong"])
        {
            await kv.IncrementAsync($"{prefix}/counter");
            Assert.Equal(isIncremental ? 43 : 41, await kv.GetCounterAsync($"{prefix}/counter"));
            Assert.Equal(isIncremental ? "a c" : "a b", string.Join(' ', (await kv.GetSetAsync($"{prefix}/set")).Order()));
            var fields = (await kv.GetMapAsync<int>($"{prefix}/map")).Select(field => $"{field.Key}={field.Value}");
            Assert.Equal(isIncremental ? "apple=4" : "apple=3 pear=1", string.Join(' ', fields.Order()));
        }

        var declarations = new AkkaKvDeclarations().Feed("item/", TimeSpan.FromDays(365)).Index("by-v", "item/", "$.v");
        await kv.DeclareAsync(declarations, new AkkaKvDeclarationOptions { CheckOnly = true });
        var matches = await kv.QueryAsync<object>("by-v", 10).Select(entry => entry.Key).ToListAsync();
        Assert.Equal(["item/a", isIncremental ? "item/c" : "item/b"], matches);
    }

    /// <summary>The rows in the notation of <see cref="InProcessCluster.RowsAsync"/>, which decodes values as Latin-1.</summary>
    private static Dictionary<string, string> Expected(bool isIncremental)
    {
        var hash = $$"""{"name":"Zoë","visits":"{{(isIncremental ? 42 : 41)}}","data":{"base64":"AAEC"},"$base64:/w==":"binary name"}""";
        var rows = new Dictionary<string, string>
        {
            ["cart/1"] = $"apple {Text} | pear {Text}",
            ["changed"] = $"{(isIncremental ? "after" : "before")} {Text}",
            ["page"] = "<p> text/html",
            ["redis/0/profile"] = $"{Encoding.Latin1.GetString(Encoding.UTF8.GetBytes(hash))} application/vnd.akkakv.hash+json",
            ["siblings"] = $"one {Text} | two {Text}",
            ["strong/counter"] = isIncremental ? "42" : "40",
            ["strong/document"] = $"{(isIncremental ? "second" : "first")} {Text}",
        };
        if (isIncremental) rows["session"] = $"token {Text} 4951921234012";
        else rows["deleted"] = rows["strong/deleted"] = $"x {Text}";
        for (var user = 0; user < (isIncremental ? 100 : 50); user++) rows[$"user/{user}"] = $"name-{user} {Text}";

        var half = Enumerable.Range(0, 256).SelectMany(seed => SHA256.HashData([(byte)seed])).ToList();
        var blob = $"{Encoding.Latin1.GetString([.. half, .. Enumerable.Reverse(half)])} application/octet-stream";
        for (var key = 0; key < 560; key++) rows[$"blob/{key}"] = blob;
        return rows;
    }
}
