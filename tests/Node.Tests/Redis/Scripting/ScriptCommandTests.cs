using System.Text;
using AkkaKv.Protocol;

namespace AkkaKv.Node.Tests;

[Collection(RedisCluster.Name)]
public sealed class ScriptCommandTests(RedisCluster cluster)
{
    private const string Unlock = "if redis.call('get', KEYS[1]) ~= ARGV[1] then return 0 end return redis.call('del', KEYS[1])";

    private readonly string _key = $"script:{Guid.NewGuid()}";

    [Fact]
    public async Task Only_the_owner_should_extend_and_release_a_lock()
    {
        const string Extend = """
            local owner, left = redis.call('get', KEYS[1]), redis.call('pttl', KEYS[1])
            return owner == ARGV[1] and redis.call('pexpire', KEYS[1], left + ARGV[2]) or 0
            """;
        using var client = await cluster.ConnectAsync();
        await client.CallAsync("SET", _key, "owner", "NX", "PX", 3_600_000);

        Assert.Equal("Integer 0", await client.TextAsync("EVAL", Extend, 1, _key, "other", 3_600_000));
        Assert.Equal("Integer 1", await client.TextAsync("EVAL", Extend, 1, _key, "owner", 3_600_000));
        Assert.InRange((await client.CallAsync("PTTL", _key)).Number, 3_600_001, 7_200_000);
        Assert.Equal("Integer 0", await client.TextAsync("EVAL", Unlock, 1, _key, "other"));
        Assert.Equal("Integer 1", await client.TextAsync("EVAL", Unlock, 1, _key, "owner"));
        Assert.Equal("Null", await client.TextAsync("GET", _key));
    }

    [Fact]
    public async Task Token_bucket_should_admit_exactly_its_capacity_through_all_nodes()
    {
        const string Take = """
            local time = redis.call('time')
            local now = time[1] * 1000 + math.floor(time[2] / 1000)
            local state = redis.call('hmget', KEYS[1], 'tokens', 'at')
            local refill = math.floor((now - (tonumber(state[2]) or now)) / 3600000)
            local tokens = math.min(ARGV[1], (tonumber(state[1]) or ARGV[1]) + math.max(refill, 0))
            if tokens < 1 then return 0 end
            redis.call('hset', KEYS[1], 'tokens', tokens - 1, 'at', now)
            redis.call('pexpireat', KEYS[1], now + 3600000)
            return tokens
            """;

        var replies = await Task.WhenAll(Enumerable.Range(0, 3).Select(async node =>
        {
            using var client = await cluster.ConnectAsync(node);
            for (var index = 0; index < 40; index++) await client.SendAsync("EVAL", Take, 1, _key, 100);
            return await client.ReadAsync(40);
        }));

        Assert.Equal(
            [.. Enumerable.Repeat("0", 20), .. Enumerable.Range(1, 100).Select(tokens => $"{tokens}")],
            replies.SelectMany(batch => batch).OrderBy(reply => reply.Number).Select(reply => ReplyText.Of(reply)));
    }

    [Theory]
    [InlineData("SCRIPT", "LOAD")]
    [InlineData("EVAL")]
    [Soak("redis")]
    public async Task Pipelined_EVALSHA_should_find_the_script_that_precedes_it(params string[] sender)
    {
        var script = $"return redis.call('incr', KEYS[1]) -- {_key}";
        using var client = await cluster.ConnectAsync();

        await client.SendRawAsync(
        [
            .. RespClient.Encode(sender is ["EVAL"] ? ["EVAL", script, 1, $"{_key}:other"] : [.. sender, script]),
            .. RespClient.Encode("SET", _key, 10),
            .. RespClient.Encode("EVALSHA", HashOf(script).ToUpperInvariant(), 1, _key),
            .. RespClient.Encode("GET", _key),
        ]);

        Assert.Equal(["OK", "11", "\"11\""], (await client.ReadAsync(4))[1..].Select(reply => ReplyText.Of(reply)));
    }

    [Fact]
    public async Task Script_should_be_known_to_one_node_until_it_is_flushed()
    {
        var (script, invalid) = ($"return '{_key}'", $"return '{_key}");
        using var client = await cluster.ConnectAsync(0);
        using var elsewhere = await cluster.ConnectAsync(1);

        Assert.Equal($"Bulk {HashOf(script)}", await client.TextAsync("SCRIPT", "LOAD", script));
        Assert.StartsWith("Error ERR Error compiling script", await client.TextAsync("SCRIPT", "LOAD", invalid), StringComparison.Ordinal);
        Assert.Equal("Array [Integer 1, Integer 0]", await client.TextAsync("SCRIPT", "EXISTS", HashOf(script), HashOf(invalid)));
        Assert.Equal($"Bulk {_key}", await client.TextAsync("EVALSHA_RO", HashOf(script), 0));
        Assert.Equal("Error NOSCRIPT No matching script. Please use EVAL.", await elsewhere.TextAsync("EVALSHA", HashOf(script), 0));
        Assert.Equal("Status OK", await client.TextAsync("SCRIPT", "FLUSH", "ASYNC"));
        Assert.StartsWith("Error NOSCRIPT", await client.TextAsync("EVALSHA", HashOf(script), 0), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("ERR value is not an integer or out of range", "EVAL", "return 1", "x")]
    [InlineData("ERR Number of keys can't be negative", "EVAL", "return 1", "-1")]
    [InlineData("ERR Number of keys can't be greater than number of args", "EVAL", "return 1", "2", "a")]
    [InlineData("ERR Write commands are not allowed from read-only scripts.", "EVAL_RO", "return redis.pcall('del', KEYS[1])", "1", "a")]
    [InlineData("ERR Can not execute a script with write flag using *_ro command.", "EVAL_RO", "#!lua\nreturn 1", "0")]
    [InlineData("ERR Unexpected engine in script shebang: #!js", "EVAL", "#!js\nreturn 1", "0")]
    [InlineData("ERR SCRIPT FLUSH only support SYNC|ASYNC option", "SCRIPT", "FLUSH", "NOW")]
    [InlineData("ERR wrong number of arguments for 'script|load' command", "SCRIPT", "LOAD")]
    [InlineData("NOTBUSY No scripts in execution right now.", "SCRIPT", "KILL")]
    public async Task Invalid_command_should_get_the_error_of_Redis(string expected, params string[] command)
    {
        using var client = await cluster.ConnectAsync();

        Assert.Equal($"Error {expected}", await client.TextAsync([.. command]));
    }

    [Fact]
    public async Task Oversized_script_should_be_rejected()
    {
        using var client = await cluster.ConnectAsync();

        Assert.Contains("size-limit", await client.TextAsync("EVAL", new string(' ', (128 << 10) + 1), 0), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("error('late')", "Error ERR user_script:1: late", "Bulk new")]
    [InlineData("redis.call('get', 'second') error('late')", "Error ERR user_script:1: late", "Bulk new")]
    [InlineData("pcall(redis.call, 'get', string.rep('k', 2000)) return 1", "Error ERR The key is 2000 bytes", "Bulk old")]
    [InlineData("redis.pcall('get', string.rep('k', 2000)) while true do end", "Error ERR The key is 2000 bytes", "Bulk old")]
    [InlineData("pcall(string.rep, 'a', 1e9) return 1", "Error ERR Script exceeded the memory limit", "Bulk old")]
    [InlineData("redis.call('geoadd', 'z', 1, 'm')", "Error ERR The command 'geoadd' is not supported", "Bulk old")]
    [InlineData("redis.pcall('pfadd', KEYS[1], 1) return 1", "Error ERR The command 'pfadd' is not supported", "Bulk old")]
    [InlineData("redis.call('json.set', KEYS[1], '$', 1)", "Error ERR Unknown Redis command", "Bulk old")]
    [InlineData("redis.call('dbsize')", "Error ERR This Redis command is not allowed from script. The script changed nothing.", "Bulk old")]
    [InlineData("redis.call('object', 'freq', KEYS[1])", "Error ERR The command 'object|freq' is not supported", "Bulk old")]
    [InlineData("redis.call('del', KEYS[1]) redis.call('hsetex', KEYS[1], 'ex', 9, 'fields', 1, 'f', 1)", "Error ERR expiry of", "Bulk old")]
    [InlineData("redis.call('setrange', KEYS[1], 2000000, 'x')", "Error ERR string exceeds maximum allowed size", "Bulk old")]
    [InlineData("redis.call('zad')", "Error ERR Unknown Redis command", "Bulk new")]
    [InlineData("redis.call('multi')", "Error ERR This Redis command is not allowed", "Bulk new")]
    public async Task Write_should_outlast_a_script_error_but_not_a_limit(string ending, string error, string value)
    {
        using var client = await cluster.ConnectAsync();
        await client.CallAsync("SET", _key, "old");

        var reply = await client.TextAsync("EVAL", $"redis.call('set', KEYS[1], 'new') {ending}", 1, _key);

        Assert.StartsWith(error, reply, StringComparison.Ordinal);
        Assert.Equal(value, await client.TextAsync("GET", _key));
    }

    [Fact]
    public async Task Script_that_ignores_an_unsupported_command_should_be_able_to_read_but_not_to_write()
    {
        const string Ignore = "redis.pcall('pfadd', KEYS[1], 1) ";
        using var client = await cluster.ConnectAsync();
        await client.CallAsync("SET", _key, "old");

        var write = await client.TextAsync("EVAL", Ignore + "return redis.call('set', KEYS[1], 'new')", 1, _key);
        var publish = await client.TextAsync("EVAL", Ignore + "return redis.call('publish', KEYS[1], 'new')", 1, _key);

        Assert.All([write, publish], reply => Assert.EndsWith("The script changed nothing.", reply, StringComparison.Ordinal));
        Assert.Equal("Bulk old", await client.TextAsync("EVAL", Ignore + "return redis.call('get', KEYS[1])", 1, _key));
    }

    [Fact]
    public async Task Script_should_use_any_one_key_whatever_it_declares()
    {
        using var client = await cluster.ConnectAsync();

        Assert.Equal("Integer 1", await client.TextAsync("EVAL", "return redis.call('incr', ARGV[1])", 0, _key));
        Assert.Equal("Integer 2", await client.TextAsync("EVAL", "return redis.call('incr', KEYS[2])", 2, "unused", _key));
        await client.CallAsync("MULTI");
        await client.CallAsync("INCR", _key);
        await client.CallAsync("EVAL", "return redis.call('incr', KEYS[1])", 1, _key);
        Assert.Equal("Array [Integer 3, Integer 4]", await client.TextAsync("EXEC"));
    }

    [Fact]
    public async Task Node_should_serve_others_until_an_endless_script_is_killed()
    {
        await using var own = await OneNode.StartAsync(RedisCluster.Hocon);
        using var stuck = await own[0].ConnectRedisAsync();
        using var client = await own[0].ConnectRedisAsync();

        await stuck.SendAsync("EVAL", "redis.call('set', KEYS[1], 1) while true do pcall(function() while true do end end) end", 1, _key);
        Assert.Equal("Integer 1", await client.TextAsync("EVAL", "return redis.call('incr', KEYS[1])", 1, "other"));
        await Eventually.HoldsAsync(async () => !(await client.CallAsync("SCRIPT", "KILL")).IsError, "the script to be killed");

        Assert.Equal("Error ERR Script killed by user with SCRIPT KILL...", (await stuck.ReadAsync()).ToString());
        Assert.Equal("Null", await client.TextAsync("GET", _key));
    }

    [Fact]
    public async Task Message_should_be_published_only_if_the_script_commits()
    {
        const string Publish = "redis.call('set', KEYS[1], 1) redis.call('publish', KEYS[1], ARGV[1]) return ('a'):rep(ARGV[2])";
        using var subscriber = await cluster.ConnectAsync();
        using var client = await cluster.ConnectAsync();
        await subscriber.CallAsync("SUBSCRIBE", _key);

        Assert.True((await client.CallAsync("EVAL", Publish, 1, _key, "discarded", 1e9)).IsError);
        Assert.Equal("Bulk a", await client.TextAsync("EVAL", Publish, 1, _key, "committed", 1));

        Assert.Equal("Bulk committed", (await subscriber.ReadAsync()).Items[2].ToString());
        Assert.Equal("Integer 0", await client.TextAsync("EVAL", "return redis.call('publish', ARGV[1], 'uncounted')", 0, _key));
        Assert.Equal("Bulk uncounted", (await subscriber.ReadAsync()).Items[2].ToString());
    }

    [Theory]
    [InlineData("geoadd", "Error ERR The command 'geoadd' is not supported. AkkaKv has no geospatial indexes.")]
    [InlineData("zad", "Error ERR Unknown Redis command")]
    public async Task Script_should_learn_whether_a_command_is_unsupported_or_unknown(string command, string error)
    {
        using var client = await cluster.ConnectAsync();

        var reply = await client.TextAsync("EVAL", "return redis.call(ARGV[1], KEYS[1], 1, 'a')", 1, _key, command);

        Assert.StartsWith(error, reply, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Script_should_have_only_the_rights_of_its_user()
    {
        await using var own = await OneNode.StartAsync(RedisCluster.Hocon);
        await own[0].EnforceAsync(TestPolicy.Enforced.Grant("app", AccessRight.Write, "redis/0/app:"));
        using var app = await own[0].LogInAsync("app");
        using var root = await own[0].LogInAsync("root");
        await root.CallAsync("SET", "secret", 1);

        Assert.Equal("Integer 1", await app.TextAsync("EVAL", "return redis.call('incr', KEYS[1])", 1, "app:n"));
        foreach (var command in new object[][]
        {
            ["EVAL", "return redis.call('get', KEYS[1])", 1, "secret"],
            ["EVAL", "return redis.pcall('get', 'secret')", 1, "app:n"],
            ["EVAL", "redis.call('select', 1) return redis.call('get', KEYS[1])", 1, "app:n"],
            ["EVAL", "redis.call('incr', KEYS[1]) redis.call('publish', 'news', 'x')", 1, "app:n"],
            ["SCRIPT", "FLUSH"],
            ["SCRIPT", "KILL"],
        })
        {
            Assert.StartsWith("Error NOPERM", await app.TextAsync(command), StringComparison.Ordinal);
        }
        Assert.Equal("Bulk 1", await app.TextAsync("GET", "app:n"));
        Assert.Equal("Status OK", await root.TextAsync("SCRIPT", "FLUSH"));
    }

    private static string HashOf(string script) => Script.HashOf(Encoding.UTF8.GetBytes(script));
}
