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
        Assert.Equal(Sandbox.Keys.Run("HVALS job").Items[1].ToString(), outcome.Reply.Items[^1].Items[3].ToString());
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
}
