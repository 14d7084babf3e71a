using System.Buffers;
using Microsoft.Extensions.Time.Testing;

namespace AkkaKv.Node.Tests;

public sealed class ScriptBudgetTests
{
    private static readonly ScriptSettings Settings = TestSandbox.Settings with { MemoryLimitBytes = 2 << 20 };
    private static readonly TestSandbox Sandbox = new(Settings);
    private static readonly CommandArguments Ping = CommandArguments.Of("PING");

    [Theory]
    [InlineData("for i = 1, 30000 do local key = 'bull:queue:' .. i .. ':dependencies' end")]
    [InlineData("local s = ('a'):rep(1e5) for i = 1, 50 do redis.call('set', 'k', s) redis.call('get', 'k') end")]
    [InlineData("pcall(function() for i = 1, 50 do cjson.decode(cjson.encode({('a'):rep(2e4)})) end end)")]
    [InlineData("local t, s = {}, ('a'):rep(1e5) t.t = t for i = 1, 50 do t[i] = s s:rep(2) end")]
    [InlineData("pcall(table.sort, {1, 2}, error) for i = 1, 50 do ('a'):rep(1e5) end")]
    [InlineData("local t = {} for i = 1, 7998 do t[i] = i end for i = 1, 5 do redis.call('hdel', 'h', unpack(t)) end")]
    public async Task Garbage_should_not_count_toward_the_memory_limit(string script) =>
        Assert.Equal("1", await Sandbox.TextAsync($"{script} return 1"));

    [Fact]
    public async Task Script_should_return_as_many_hashes_as_it_can_hold()
    {
        var outcome = await Sandbox.RunAsync("""
            redis.call('hset', 'job', 'name', 'send-message', 'options', '{"attempts":0}', 'priority', 0, 'delay', 0)
            local jobs = {}
            for i = 1, 4000 do jobs[i] = redis.call('hgetall', 'job') end
            return jobs
            """);

        Assert.Equal(4_000, outcome.Reply.Items.Length);
        Assert.Equal(Encode(Sandbox.Keys.Run("HGETALL job")), Encode(outcome.Reply.Items[^1]));
    }

    [Theory]
    [InlineData("return t")]
    [InlineData("return {1, t, {t}, 2}")]
    [InlineData("return {t[0] == nil, t[1.5] == nil, t.err == nil, t[#t + 1] == nil, type(t), t[1], t[#t]}")]
    [InlineData("local c = {} for i = #t, 1, -1 do c[#c + 1] = t[i] end return c")]
    [InlineData("local c = {} for i, s in ipairs(t) do c[i] = s t[i] = i end return {c, t}")]
    [InlineData("local c = {} for i, s in pairs(t) do c[i] = s end return c")]
    [InlineData("local c = {} for i = 1, 300 do c[i] = t[i % #t + 1] end return {c, t}")]
    [InlineData("return {unpack(t)}")]
    [InlineData("table.sort(t) table.insert(t, 'x') return t")]
    [InlineData("return cjson.encode({t})")]
    [InlineData("return cmsgpack.pack({t})")]
    [InlineData("return {getmetatable(t) == nil, rawget(t, 1)}")]
    [InlineData("return setmetatable({}, {__index = t})[1]")]
    [InlineData("return coroutine.wrap(function() return t[1] end)()")]
    public async Task Packed_reply_should_behave_like_an_ordinary_table(string use)
    {
        foreach (var count in new[] { 1, 16, 17, 40 })
        {
            var script = $$"""
                for i = 1, {{count}} do redis.call('hset', 'items', i, ('$1\r\n'):rep(i - 1)) end
                redis.call('set', 'filler', ('a'):rep(ARGV[1]))
                redis.call('get', 'filler')
                local t = redis.call('hvals', 'items')
                {{use}}
                """;
            var sandbox = new TestSandbox(Settings);

            var ordinary = await sandbox.RunAsync(script, "1");
            var packed = await sandbox.RunAsync(script, "100000");

            Assert.False(ordinary.Reply.IsError, ordinary.Reply.ToString());
            Assert.Equal(Encode(ordinary.Reply), Encode(packed.Reply));
        }
    }

    [Theory]
    [InlineData("t[1] = redis.call('hvals', 'big')", nameof(RedisLimit.None))]
    [InlineData("t[i] = redis.call('hvals', 'big')", nameof(RedisLimit.ScriptMemory))]
    [InlineData("t[i] = t[1] or redis.call('hvals', 'big')", nameof(RedisLimit.ReplyBytes))]
    public async Task Packed_replies_should_count_toward_the_limits_unless_they_are_garbage(string step, string limit)
    {
        var outcome = await Sandbox.RunAsync($$"""
            redis.call('hset', 'big', 'field', ('a'):rep(1e5))
            local t = {}
            for i = 1, 700 do {{step}} end
            return t
            """);

        Assert.Equal(limit, outcome.Reply.Limit.ToString());
    }

    [Theory]
    [InlineData("t[big()] = 1 f()")]
    [InlineData("local s = big() t[s] = 1 t[s] = nil s = nil f()")]
    [InlineData("ARGV[n] = big() f()")]
    [InlineData("t[n] = big():gmatch('a') f()")]
    [InlineData("t[n] = holder() f()")]
    [InlineData("t[n] = setmetatable({}, {big()}) f()")]
    [InlineData("tostring({big()}) f()")]
    [InlineData("t[n] = loadstring('return [[' .. big() .. ']]') f()")]
    [InlineData("coroutine.resume(coroutine.create(function() error({big()}) end)) f()")]
    [InlineData("xpcall(f, holder())")]
    [InlineData("string.gsub('ab', '.', function(c) return c == 'a' and big() or f() end)")]
    public async Task Indirectly_held_values_should_count_toward_the_memory_limit(string step)
    {
        var outcome = await Sandbox.RunAsync($$"""
            local t, n = {}, 0
            local function big() return ('a'):rep(5e4 + n) end
            local function holder() local s = big() return function() return s end end
            local function f() n = n + 1 if n < 40 then {{step}} end end
            f()
            """);

        Assert.Equal(RedisLimit.ScriptMemory, outcome.Reply.Limit);
    }

    [Theory]
    [InlineData("local n = 0 for i = 1, #ARGV do n = n + #ARGV[i] end return n")]
    [InlineData("local n = 0 for _, s in ipairs(ARGV) do n = n + #s end return n")]
    [InlineData("local n = 0 for i = 1, #ARGV do n = n + #unpack(ARGV, i, i) end return n")]
    public async Task Large_arguments_should_be_converted_one_at_a_time(string script) =>
        Assert.Equal("9000000", await Sandbox.TextAsync(script, [.. Enumerable.Repeat(new string('a', 10_000), 900)]));

    [Theory]
    [InlineData("return {ARGV[0] == nil, ARGV[1.5] == nil, ARGV['1'] == nil, ARGV[4] == nil, getmetatable(ARGV) == nil, ARGV[2]}")]
    [InlineData("ARGV.x = 1 ARGV[3] = ARGV.x return ARGV")]
    [InlineData("return {table.remove(ARGV, 1), #ARGV, next(ARGV)}")]
    public async Task Large_arguments_should_behave_like_an_ordinary_table(string script)
    {
        var sandbox = new TestSandbox();

        var large = await sandbox.TextAsync(script, "a", "b", new string('c', LazyArguments.MinimumBytes));

        Assert.Equal(await sandbox.TextAsync(script, "a", "b", "c"), large);
    }

    [Fact]
    public void Commands_should_earn_time_until_the_command_limit()
    {
        var time = new FakeTimeProvider();
        var budget = new ScriptBudget(Settings with { MemoryLimitBytes = long.MaxValue }, time);

        for (var count = 0; count < ScriptBudget.CommandLimit; count++) budget.RunCommand(_ => RespValue.Ok, Ping);
        time.Advance(Settings.TimeLimit + TimeSpan.FromSeconds(100));
        budget.Check();

        Assert.Throws<LuaError>(() => budget.RunCommand(_ => RespValue.Ok, Ping));
        Assert.Equal(RedisLimit.ScriptCommands, budget.ExceededLimit);
    }

    [Fact]
    public void Time_inside_commands_should_count_only_toward_the_total_limit()
    {
        var time = new FakeTimeProvider();
        var budget = new ScriptBudget(Settings, time);

        budget.RunCommand(Slow, Ping);

        Assert.Throws<LuaError>(() => budget.RunCommand(Slow, Ping));
        Assert.Contains("5 minutes", budget.StopReason, StringComparison.Ordinal);

        RespValue? Slow(CommandArguments command)
        {
            time.Advance(TimeSpan.FromMinutes(3));
            return RespValue.Ok;
        }
    }

    private static byte[] Encode(RespValue reply)
    {
        var output = new ArrayBufferWriter<byte>();
        RespWriter.Write(output, reply, protocol: 2);
        return output.WrittenSpan.ToArray();
    }
}
