using System.Text;
using AkkaKv.Cluster.Tests;
using AkkaKv.Testing;
using StackExchange.Redis;

namespace AkkaKv.Cli.Tests;

/// <summary>Reading from a server whose keys change meanwhile.</summary>
[Soak("redis")]
public sealed class RedisSourceTests
{
    private const int LimitBytes = 20_000;

    private static readonly byte[] Key = "k"u8.ToArray();

    [ProgramTheory(ValkeyProcess.Program)]
    [InlineData("SET k old", "DEL k", "missing")]
    [InlineData("HSET k f v", "DEL k", "missing")]
    [InlineData("SET k old", "SET k new EX 1000", "new, expires")]
    [InlineData("SET k old EX 1000", "SET k new", "new")]
    [InlineData("SET k old", "DEL k;HSET k f v", """{"f":"v"}""")]
    [InlineData("HSET k f v", "SET k new", "new")]
    [InlineData("SET k old", "DEL k;RPUSH k item", "list")]
    [InlineData("SET k old", "SETRANGE k 19997 end", "20000 bytes")]
    [InlineData("SET k old", "SETRANGE k 19998 end", "the value has 20,001 bytes; the limit for a value is 20,000 bytes")]
    [InlineData("HSET k f v", "HEXPIRE k 1000 FIELDS 1 f", "the hash has fields with their own expiry, which is not supported")]
    public async Task Key_that_changes_after_it_was_measured_should_be_read_in_its_new_state(string before, string change, string expected)
    {
        await using var valkey = await ValkeyServer.StartAsync();
        await using var server = await ConnectAsync(valkey);
        var reader = new RedisKeyReader(server.Database(0), LimitBytes, TimeProvider.System);
        await valkey.CallAsync(before);

        var state = Assert.IsType<RedisKeyState.Measured>(await reader.MeasureAsync(Key));
        foreach (var command in change.Split(';')) await valkey.CallAsync(command);
        var fetched = await reader.FetchAsync(Key, state);

        Assert.Equal(expected, (fetched is RedisKeyState.Changed ? await reader.RetryAsync(Key) : fetched) switch
        {
            RedisKeyState.Fetched({ Value.Length: > 100 } version) => $"{version.Value.Length} bytes",
            RedisKeyState.Fetched(var version) => Encoding.UTF8.GetString(version.Value!) + (version.ExpiresAt is null ? "" : ", expires"),
            RedisKeyState.Skipped(var reason) => reason,
            RedisKeyState.Collection(var type) => Node.CollectionTypes.Name(type),
            RedisKeyState.Missing => "missing",
            var other => other.ToString(),
        });
    }

    [ProgramFact(ValkeyProcess.Program)]
    public async Task Hash_should_be_read_from_a_server_without_field_expiry()
    {
        await using var valkey = await ValkeyServer.StartAsync("--rename-command", "HPTTL", "");
        await using var server = await ConnectAsync(valkey);
        await valkey.CallAsync("HSET k f v");

        var state = await new RedisKeyReader(server.Database(0), LimitBytes, TimeProvider.System).RetryAsync(Key);

        Assert.Equal("""{"f":"v"}"""u8, Assert.IsType<RedisKeyState.Fetched>(state).Version.Value!);
    }

    [ProgramTheory(ValkeyProcess.Program)]
    [InlineData("--rename-command", "MEMORY", "")]
    [InlineData("--rename-command", "MEMORY", "", "--rename-command", "LOLWUT", "MEMORY")]
    [InlineData("--rename-command", "MEMORY", "", "--rename-command", "GET", "MEMORY")]
    [InlineData("--user", "default", "on", "nopass", "~*", "&*", "+@all", "-memory")]
    public async Task Hash_should_be_measured_without_MEMORY_USAGE(params string[] arguments)
    {
        await using var valkey = await ValkeyServer.StartAsync(arguments);
        await using var server = await ConnectAsync(valkey);
        var reader = new RedisKeyReader(server.Database(0), LimitBytes, TimeProvider.System);
        await valkey.CallAsync("HSET k f v");
        await valkey.CallAsync($"HSET large f {new string('v', LimitBytes)}");
        await valkey.CallAsync("HSET wide " + string.Join(' ', Enumerable.Range(0, 300).Select(field => $"{field} v")));

        var small = Assert.IsType<RedisKeyState.Fetched>(await reader.RetryAsync(Key));

        Assert.Equal("""{"f":"v"}"""u8, small.Version.Value!);
        Assert.IsType<RedisKeyState.Collection>(await reader.MeasureAsync("large"u8.ToArray()));
        Assert.All(
            await Task.WhenAll(reader.RetryAsync("wide"u8.ToArray()), reader.RetryAsync("wide"u8.ToArray())),
            state => Assert.IsType<RedisKeyState.Fetched>(state));
    }

    [ProgramFact(ValkeyProcess.Program)]
    public async Task Connection_should_refuse_to_write()
    {
        await using var valkey = await ValkeyServer.StartAsync();
        await using var server = await ConnectAsync(valkey);

        await Assert.ThrowsAsync<RedisCommandException>(() => server.Database(0).StringSetAsync("k", "v"));
    }

    [ProgramFact(ValkeyProcess.Program)]
    public async Task Keys_that_stay_should_be_read_once_while_the_others_are_deleted()
    {
        await using var valkey = await ValkeyServer.StartAsync();
        await valkey.Database().StringSetAsync([.. Keys("stays", 1000).Concat(Keys("goes", 30_000)).Select(Pair)]);
        await using var source = SourceOf(await ConnectAsync(valkey));
        var read = new List<string>();

        await foreach (var item in source.ReadAsync(CancellationToken.None))
        {
            // The server's hash table shrinks, which makes SCAN repeat keys.
            if (item.Line == 1) await valkey.Database().KeyDeleteAsync([.. Keys("goes", 30_000)]);
            if (item.Parse is { } parse) read.Add(Encoding.UTF8.GetString(parse().Row.Key));
        }

        Assert.Equal(
            Keys("redis/0/stays", 1000).Select(key => key.ToString()).Order(),
            read.Where(key => key.Contains("stays", StringComparison.Ordinal)).Order());

        static IEnumerable<RedisKey> Keys(string name, int count) => Enumerable.Range(0, count).Select(number => (RedisKey)$"{name}{number}");

        static KeyValuePair<RedisKey, RedisValue> Pair(RedisKey key) => new(key, "v");
    }

    [ProgramFact(ValkeyProcess.Program)]
    public async Task Restart_of_the_server_should_fail_the_import()
    {
        await using var valkey = await ValkeyServer.StartAsync();
        await valkey.CallAsync("SET k v");
        await using var source = SourceOf(await ConnectAsync(valkey));

        var exception = await Assert.ThrowsAsync<CliException>(async () =>
        {
            await foreach (var _ in source.ReadAsync(CancellationToken.None)) await valkey.RestartAsync();
        });

        Assert.Equal((ExitCode.Failed, "Redis"), (exception.ExitCode, exception.Error));
    }

    private static Task<RedisServer> ConnectAsync(ValkeyServer valkey) =>
        RedisServer.ConnectAsync(RedisAddress.Parse(valkey.Url, _ => null), Access.None, CancellationToken.None);

    private static RedisSource SourceOf(RedisServer server) => new(
        server, [0], new RedisTarget(), new SkippedKeyLog(TextWriter.Null, isJson: false), new ImportNotices(_ => { }), TimeProvider.System);
}
