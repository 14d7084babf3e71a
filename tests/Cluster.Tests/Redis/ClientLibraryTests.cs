using AkkaKv.Cli.Tests;
using AkkaKv.Node.Tests;
using AkkaKv.Testing;
using StackExchange.Redis;

namespace AkkaKv.Cluster.Tests;

/// <summary>Unmodified Redis clients run the same eight checks.</summary>
[Collection(RedisNodes.Name)]
[Soak("redis")]
public sealed class ClientLibraryTests(RedisNodes nodes)
{
    private const string Checks = "strings\nhashes\nexpiry\npipeline\ntransaction\nscript\nscan\npubsub\n";

    private string Url => $"redis://127.0.0.1:{nodes.Cluster.RedisPortOf(1)}/1";

    [ProgramTheory(ClientScripts.Python)]
    [InlineData("2")]
    [InlineData("3")]
    public async Task Redis_py_should_work(string protocol) =>
        Assert.Equal(Checks, await Command.RunAsync(ClientScripts.Folder, ClientScripts.Python, "redis_py.py", Url, protocol));

    [ProgramTheory(ClientScripts.NodeJs)]
    [InlineData("2")]
    [InlineData("3")]
    public async Task Ioredis_should_work(string protocol) =>
        Assert.Equal(Checks, await Command.RunAsync(ClientScripts.Folder, ClientScripts.NodeJs, "ioredis.cjs", Url, protocol));

    [ProgramFact(ClientScripts.Python)]
    public async Task Django_cache_should_set_and_delete_many_keys() =>
        Assert.Equal("ok\n", await Command.RunAsync(ClientScripts.Folder, ClientScripts.Python, "django_cache.py", Url));

    [ProgramFact(ClientScripts.NodeJs)]
    public async Task Keyv_should_set_and_delete_many_keys() =>
        Assert.Equal("ok\n", await Command.RunAsync(ClientScripts.Folder, ClientScripts.NodeJs, "keyv.cjs", Url));

    [Theory]
    [InlineData(RedisProtocol.Resp2)]
    [InlineData(RedisProtocol.Resp3)]
    public async Task StackExchange_Redis_should_work(RedisProtocol protocol)
    {
        await using var connection = await RedisNodes.ConnectAsync(nodes.Cluster.RedisPortOf(1), $"defaultDatabase=1,protocol={protocol}");

        Assert.Equal(protocol, connection.GetServers().Single().Protocol);
        await CheckAsync(connection, $"dotnet{protocol}:");
    }

    [Fact]
    public async Task StackExchange_Redis_should_work_with_a_login_and_tls()
    {
        using var authority = new TestAuthority();
        var (certificate, key) = authority.Write("n0");
        await using var cluster = await InProcessCluster.StartAsync(1, $$"""
            {{RedisNodes.Hocon}}
            redis.tls { enabled = on, certificate-file = "{{certificate}}", key-file = "{{key}}" }
            """);
        using var folder = new TemporaryFolder();
        var password = folder.Write("password", "correct horse battery");
        string[][] commands =
        [
            ["add", "root", "--password-file", password], ["grant", "root", "admin", "--all"],
            ["add", "app", "--password-file", password], ["grant", "app", "write", "redis/0/"],
            ["grant", "app", "write", "redis/channels/"], ["mode", "enforced"],
        ];
        foreach (var command in commands) await cluster.JsonAsync(["user", .. command]);
        var options = ConfigurationOptions.Parse(
            $"localhost:{cluster.RedisPortOf(0)},ssl=true,user=app,password=correct horse battery,connectTimeout=60000,asyncTimeout=60000");
        options.TrustIssuer(authority.File);

        await using var connection = await ConnectionMultiplexer.ConnectAsync(options);

        await CheckAsync(connection, "secure:");
        var denied = await Assert.ThrowsAsync<RedisServerException>(() => connection.GetDatabase(1).StringGetAsync("key"));
        Assert.StartsWith("NOPERM", denied.Message, StringComparison.Ordinal);
        options.Password = "wrong";
        await Assert.ThrowsAsync<RedisConnectionException>(() => ConnectionMultiplexer.ConnectAsync(options));
    }

    private static async Task CheckAsync(ConnectionMultiplexer connection, string prefix)
    {
        Func<IDatabase, string, Task>[] checks =
            [StringsAsync, HashesAsync, ExpiryAsync, PipelineAsync, TransactionAsync, ScriptAsync, ScanAsync, PubSubAsync];
        foreach (var check in checks) await check(connection.GetDatabase(), prefix + check.Method.Name);
    }

    private static async Task StringsAsync(IDatabase redis, string key)
    {
        byte[] binary = [0, 255, 13, 10];
        Assert.True((await redis.StringGetAsync(key)).IsNull);
        Assert.True(await redis.StringSetAsync(key, binary));
        Assert.False(await redis.StringSetAsync(key, "other", when: When.NotExists));
        Assert.Equal(binary, (byte[]?)await redis.StringGetDeleteAsync(key));
        Assert.Equal((5, 5.5), (await redis.StringIncrementAsync(key, 5), await redis.StringIncrementAsync(key, 0.5)));
        Assert.Equal(["5.5", null], (await redis.StringGetAsync([key, key + ":missing"])).Select(value => (string?)value));
    }

    private static async Task HashesAsync(IDatabase redis, string key)
    {
        await redis.HashSetAsync(key, [new("name", "Zoë"), new("city", "Oslo")]);
        Assert.Equal(2, await redis.HashIncrementAsync(key, "visits", 2));
        Assert.Equal(["name: Zoë", "city: Oslo", "visits: 2"], (await redis.HashGetAllAsync(key)).Select(field => field.ToString()));
        var wrongType = await Assert.ThrowsAsync<RedisServerException>(() => redis.StringGetAsync(key));
        Assert.StartsWith("WRONGTYPE", wrongType.Message, StringComparison.Ordinal);
    }

    private static async Task ExpiryAsync(IDatabase redis, string key)
    {
        await redis.StringSetAsync(key, "v", TimeSpan.FromSeconds(1000));
        Assert.InRange((await redis.KeyTimeToLiveAsync(key))!.Value.TotalSeconds, 900, 1000);
        Assert.Equal((true, null), (await redis.KeyPersistAsync(key), await redis.KeyTimeToLiveAsync(key)));
        Assert.Equal((true, false), (await redis.KeyExpireAsync(key, DateTime.UnixEpoch.AddDays(1)), await redis.KeyExistsAsync(key)));
    }

    private static async Task PipelineAsync(IDatabase redis, string key) => Assert.Equal(
        Enumerable.Range(0, 100).Select(number => (number / 2) + 1L),
        await Task.WhenAll(Enumerable.Range(0, 100).Select(number => redis.StringIncrementAsync($"{key}:{number % 2}"))));

    private static async Task TransactionAsync(IDatabase redis, string key)
    {
        foreach (var commits in new[] { true, false })
        {
            var transaction = redis.CreateTransaction();
            transaction.AddCondition(Condition.KeyNotExists(key));
            _ = transaction.StringIncrementAsync(key);
            _ = transaction.KeyExpireAsync(key, TimeSpan.FromSeconds(1000));
            Assert.Equal(commits, await transaction.ExecuteAsync());
        }

        Assert.Equal("1", await redis.StringGetAsync(key));
    }

    private static async Task ScriptAsync(IDatabase redis, string key)
    {
        const string Script = "return redis.call('INCRBY', KEYS[1], ARGV[1])";
        Assert.Equal(3, (int)await redis.ScriptEvaluateAsync(Script, [key], [3]));
        Assert.Equal(7, (int)await redis.ScriptEvaluateAsync(Script, [key], [4]));
        var (name, expiry) = (key + ":lock", TimeSpan.FromSeconds(1000));
        Assert.Equal((true, false), (await redis.LockTakeAsync(name, "a", expiry), await redis.LockTakeAsync(name, "b", expiry)));
        Assert.Equal((true, false), (await redis.LockExtendAsync(name, "a", expiry), await redis.LockReleaseAsync(name, "b")));
        Assert.True(await redis.LockReleaseAsync(name, "a"));
    }

    private static async Task ScanAsync(IDatabase redis, string key)
    {
        var keys = Enumerable.Range(0, 25).Select(number => $"{key}:{number}").ToList();
        await redis.StringSetAsync([.. keys.Select(each => new KeyValuePair<RedisKey, RedisValue>(each, "v"))]);
        var found = await redis.Multiplexer.GetServers().Single().KeysAsync(redis.Database, key + ":*", pageSize: 10).ToListAsync();
        Assert.Equal(keys.Order(), found.Select(each => each.ToString()).Order());
    }

    private static async Task PubSubAsync(IDatabase redis, string name)
    {
        using var limit = new CancellationTokenSource(TimeSpan.FromSeconds(60));
        var messages = await redis.Multiplexer.GetSubscriber().SubscribeAsync(RedisChannel.Literal(name));
        Assert.Equal(1, await redis.PublishAsync(messages.Channel, "hello"));
        Assert.Equal("hello", (await messages.ReadAsync(limit.Token)).Message);
    }
}
