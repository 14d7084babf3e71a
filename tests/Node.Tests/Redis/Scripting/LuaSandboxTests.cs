namespace AkkaKv.Node.Tests;

public sealed class LuaSandboxTests
{
    private static readonly TestSandbox Sandbox = new();

    private static readonly TestSandbox ShortTimeLimit =
        new(TestSandbox.Settings with { TimeLimit = TimeSpan.FromMilliseconds(30), MemoryLimitBytes = 1 << 30 });

    [Theory]
    [InlineData("while true do end")]
    [InlineData("repeat until false")]
    [InlineData("for i = 1, math.huge do end")]
    [InlineData("::again:: goto again")]
    [InlineData("for _ in type, 1 do end")]
    [InlineData("while true do pcall(function() while true do end end) end")]
    [InlineData("while true do pcall(error) end")]
    [InlineData("local function f() while true do end end return xpcall(f, f)")]
    [InlineData("return xpcall(error, function() while true do end end)")]
    [InlineData("return coroutine.resume(coroutine.create(function() while true do end end))")]
    [InlineData("local f = coroutine.wrap(function() while true do coroutine.yield() end end) while true do f() end")]
    [InlineData("return setmetatable({}, {__index = function() while true do end end}).x")]
    [InlineData("return tostring(setmetatable({}, {__tostring = function() while true do end end}))")]
    [InlineData("table.sort({1, 2}, function() while true do end end)")]
    [InlineData("return ('a'):gsub('a', function() while true do end end)")]
    [InlineData("return loadstring('while true do end')()")]
    [InlineData("redis.pcall('incr', 'k') while true do end")]
    [InlineData("return ('a'):rep(40):find(('a*'):rep(40) .. 'b')")]
    [InlineData("return ('a'):rep(40):find(('a?'):rep(40) .. ('a'):rep(40) .. 'b')")]
    [InlineData("return ('a'):rep(1e6):find('.-.-.-b')")]
    [InlineData("return ('('):rep(1e6):find('%b()')")]
    [InlineData("return ('a'):rep(4e6):find(('a'):rep(2e6) .. 'b', 1, true)")]
    [InlineData("return ('a'):rep(1e6):find('[' .. ('b'):rep(1e6) .. ']')")]
    [InlineData("return ('a'):rep(1e6):gsub('()', ('%1'):rep(1e6))")]
    [InlineData("table.insert({}, -2^50, 1)")]
    [InlineData("local t, s = {}, ('a'):rep(4e6) while true do t[s] = 1 end")]
    public async Task Endless_script_should_be_stopped(string script)
    {
        var outcome = await ShortTimeLimit.RunAsync(script);

        Assert.StartsWith("Error ERR Script exceeded the time limit", outcome.Reply.ToString(), StringComparison.Ordinal);
        Assert.True(outcome.IsStopped);
    }

    [Theory]
    [InlineData("local s = ('1'):rep(3e6) redis.call('ping') return s + s + s")]
    [InlineData("local s = ('1'):rep(3e6) return coroutine.wrap(function() redis.call('ping') return s + s + s end)()")]
    [InlineData("return coroutine.wrap(function() local s = ('1'):rep(3e6) redis.call('ping') return s + s + s end)()")]
    public async Task Script_with_a_huge_string_should_be_stopped_at_its_next_instruction(string source)
    {
        var (command, clock) = (CommandArguments.Of("EVAL", source, "0"), new SteppingClock());
        Assert.True(Script.TryCreate(command[1].Span, out var script, out _));

        var outcome = await new TestSandbox(time: clock).Workers.RunAsync(sandbox => sandbox.Run(script, command, _ =>
        {
            // The check at the end of the command passes, and the one after it fails.
            clock.Step = TestSandbox.Settings.TimeLimit * 0.75;
            return RespValue.Ok;
        }));

        Assert.StartsWith("Error ERR Script exceeded the time limit", outcome.Reply.ToString(), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("local s = 'a' while true do s = s .. s end")]
    [InlineData("local s = ('a'):rep(1e6) return s..s..s..s..s..s..s..s..s..s..s..s..s..s..s..s..s..s..s..s..s..s..s..s..s..s..s..s..s..s")]
    [InlineData("return ('a'):rep(2^31)")]
    [InlineData("return ('a'):rep(1e6):rep(1e300)")]
    [InlineData("return pcall(string.rep, 'a', 1e9)")]
    [InlineData("local t = {} for i = 1, 1000 do t[i] = '' end return table.concat(t, ('a'):rep(1e6))")]
    [InlineData("local t, s = {}, ('a'):rep(1e6) for i = 1, 1000 do t[i] = s end return string.format(('%s'):rep(1000), unpack(t))")]
    [InlineData("return ('a'):rep(1e4):gsub('.', ('b'):rep(1e5))")]
    [InlineData("return ('a'):rep(2e6):match('.' .. ('('):rep(32) .. '.*' .. (')'):rep(32))")]
    [InlineData("local t = {} for i = 1, math.huge do t[i] = i end")]
    [InlineData("local t = {} for i = 1, math.huge do t[i + 0.5] = i end")]
    [InlineData("local t while true do t = {t} end")]
    [InlineData("local f while true do local g = f f = function() return g end end")]
    [InlineData("local t = {} for i = 2, 23 do t[2^i + 1] = 1 end")]
    [InlineData("local t = {} for i = 2, 23 do rawset(t, 2^i + 1, 1) end")]
    [InlineData("local t = {} for i = 23, 4, -1 do t[2^i + 1] = 1 end for i = 3, 23 do t[2^i] = 1 end")]
    [InlineData("local t = {} while true do t[#t + 1] = coroutine.create(function() end) end")]
    [InlineData("local t = {} for i = 1, 60 do t = {t, t} end return t")]
    [InlineData("local t = {} t[1], t[2] = t, t return t")]
    [InlineData("local t = {} t.map = {[t] = t} return t")]
    [InlineData("local t, s = {}, ('a'):rep(1e6) for i = 1, 1000 do t[i] = s end return t")]
    [InlineData("local t = {('a'):rep(99)} for i = 1, 60 do t = {t, t} end return cjson.encode(t)")]
    [InlineData("local t = {('a'):rep(999)} for i = 2, 16 do t[i] = t end return cmsgpack.pack(t)")]
    [InlineData("return cjson.decode('[' .. ('{\"a\":1},'):rep(2e5) .. '1]')")]
    [InlineData("return cmsgpack.unpack('\\221\\255\\255\\255\\255' .. ('\\144'):rep(1e6))")]
    [InlineData("redis.call('set', 'big', ('a'):rep(1e6)) local t = {} while true do t[#t + 1] = redis.call('get', 'big') end")]
    [Soak("redis")]
    public async Task Script_that_needs_too_much_memory_should_be_stopped_before_it_gets_it(string script)
    {
        var outcome = await Sandbox.RunAsync(script);

        Assert.StartsWith("Error ERR Script exceeded the memory limit", outcome.Reply.ToString(), StringComparison.Ordinal);
        Assert.True(outcome.IsStopped);
        // The total includes garbage, and the measurements of live memory.
        Assert.InRange(Sandbox.AllocatedBytes, 0, 4 * TestSandbox.Settings.MemoryLimitBytes);
    }

    [Theory]
    [InlineData("local t = {} t[2^31], t[2^53], t[-2^40], t[1e300] = 1, 2, 3, 4 return #t", "^0$")]
    [InlineData("local t = {} for i = 0, 1000 do t[2^-i], t[-2^i] = 1, 1 end return table.maxn(t)", "^1$")]
    [InlineData("return unpack({}, 1, 1e9)", "too many results to unpack")]
    [InlineData("return ('a'):rep(1e5):byte(1, -1)", "string slice too long")]
    [InlineData("return string.format('%999999999d', 1)", "width or precision too long")]
    [InlineData("return #string.format('%99.99f', 1e308)", "^409$")]
    [InlineData("return (''):rep(1e300)", "^\"\"$")]
    [InlineData("return table.concat({}, '', 1, 2^53)", "invalid value")]
    [InlineData("return struct.pack('c2147483647', 'a')", "string too short")]
    [InlineData("return struct.unpack('b', 'a', 2^40)", "data string too short")]
    [InlineData("return cmsgpack.unpack(('\\1'):rep(1e5))", "too many return values")]
    [InlineData("local t = {3, 1, 2, 5, 4} table.sort(t, function() t[1] = nil return true end) return #t", "^5$")]
    public async Task Extreme_argument_should_get_an_ordinary_reply(string script, string expected) =>
        Assert.Matches(expected, await Sandbox.TextAsync(script));

    [Theory]
    [InlineData("local function f() return 1 + f() end return f()", "stack overflow")]
    [InlineData("local function f() return f() end return pcall(f)", "stack overflow")]
    [InlineData("local function f() local ok, e = pcall(f) error(e, 0) end f()", "C stack overflow")]
    [InlineData("return select(2, xpcall(error, error))", "error in error handling")]
    [InlineData("local function f() return coroutine.wrap(f)() end f()", "C stack overflow")]
    [InlineData("local function f() ('a'):gsub('a', f) end f()", "C stack overflow")]
    [InlineData("local function f() table.sort({1, 2}, f) end f()", "C stack overflow")]
    [InlineData("return setmetatable({}, {__index = function(t, k) return t[k] end}).x", "C stack overflow")]
    [InlineData("return setmetatable({}, {__concat = function(a, b) return a .. b end}) .. 1", "C stack overflow")]
    [InlineData("return tostring(setmetatable({}, {__tostring = tostring}))", "C stack overflow")]
    [InlineData("local t = {} setmetatable(t, {__call = t}) t()", "attempt to call")]
    [InlineData("local t = {} setmetatable(t, {__newindex = t}).x = 1", "loop in settable")]
    [InlineData("local t = {} for i = 1, 7000 do t[i] = pcall end return select(-1, pcall(unpack(t)))", "C stack overflow")]
    [InlineData("return ('a'):rep(1e5):find(('a?'):rep(1e5))", "pattern too complex")]
    [InlineData("return cjson.decode(('['):rep(1e5))", "too many nested")]
    [InlineData("cjson.decode_max_depth(1e9) return cjson.decode(('{\"a\":'):rep(1e5))", "too many nested")]
    [InlineData("cjson.encode_max_depth(1e9) local t = {} t.a = t return cjson.encode(t)", "excessive nesting")]
    [InlineData("return cmsgpack.unpack(('\\145'):rep(1e5))", "too many nested")]
    [InlineData("local t = {} t[1] = t return t", "reached lua stack limit")]
    public async Task Deep_recursion_should_end_with_an_error(string script, string expected) =>
        Assert.Contains(expected, await Sandbox.TextAsync(script), StringComparison.Ordinal);

    [Theory]
    [InlineData("return ", "(")]
    [InlineData("return ", "{")]
    [InlineData("return ", "not ")]
    [InlineData("return ", "'a'..")]
    [InlineData("return ", "2^")]
    [InlineData("return ", "a[")]
    [InlineData("return ", "f(")]
    [InlineData("", "do ")]
    [InlineData("", "if a then ")]
    [InlineData("", "return function() ")]
    [InlineData("", "a,")]
    public async Task Deeply_nested_source_should_not_compile(string start, string repeated) =>
        Assert.Matches("too many syntax levels", await Sandbox.TextAsync(start + string.Concat(Enumerable.Repeat(repeated, 20_000))));

    [Theory]
    [InlineData("cjson.decode(('['):rep(1001))")]
    [InlineData("local t = {} t[1] = t cjson.encode(t)")]
    [InlineData("cmsgpack.unpack(('\\129'):rep(2000))")]
    [InlineData("('a'):rep(2000):find(('a*'):rep(2000))")]
    [InlineData("assert(loadstring(('return function() '):rep(300)))")]
    public void Deepest_recursion_should_need_at_most_a_quarter_of_the_stack(string innermost)
    {
        var source = $"local function f(n) if n == 0 then {innermost} end; ('a'):gsub('a', function() f(n - 1) end) end f(199)";
        var (command, reply) = (CommandArguments.Of("EVAL", source, "0"), "");
        Assert.True(Script.TryCreate(command[1].Span, out var script, out _));
        var sandbox = new LuaSandbox(TestSandbox.Settings, TimeProvider.System);
        var thread = new Thread(() => reply = sandbox.Run(script, command, _ => null).Reply.ToString(), LuaSandbox.StackBytes / 4);

        thread.Start();
        thread.Join();

        Assert.Matches("too many nested|excessive nesting|too complex|too many syntax levels", reply);
    }

    [Fact]
    public async Task Script_should_see_only_the_listed_globals() => Assert.Equal(
        "\"ARGV KEYS _G _VERSION assert bit cjson cmsgpack collectgarbage coroutine error gcinfo getmetatable ipairs loadstring math next "
        + "pairs pcall rawequal rawget rawset redis select server setmetatable string struct table tonumber tostring type unpack xpcall\"",
        await Sandbox.TextAsync("local t = {} for name in pairs(_G) do t[#t + 1] = name end table.sort(t) return table.concat(t, ' ')"));

    [Fact]
    public async Task Bytecode_should_be_neither_produced_nor_loaded()
    {
        Assert.Equal("[1, 1]", await Sandbox.TextAsync("return {string.dump == nil, loadstring('\\27Lua\\82\\0\\1\\4') == nil}"));
        Assert.StartsWith("-ERR Error compiling script", await Sandbox.TextAsync("\eLuaR\0"), StringComparison.Ordinal);
    }

    [Fact]
    public async Task Every_shared_table_should_be_read_only() => Assert.Equal("[]", await Sandbox.TextAsync("""
        local seen, writable = {[KEYS] = true, [ARGV] = true}, {}
        local function visit(t, path)
          if type(t) ~= 'table' or seen[t] then return end
          seen[t] = true
          for _, write in ipairs{
            function() t.x = 1 end, function() t[next(t) or 1] = nil end, function() rawset(t, 'x', 1) end,
            function() setmetatable(t, {}) end, function() table.insert(t, 1) end, function() table.remove(t) end,
            function() table.sort(t) end, function() setmetatable({}, {__newindex = t}).x = 1 end,
          } do
            if pcall(write) then writable[#writable + 1] = path end
          end
          visit(getmetatable(t), path .. ' metatable')
          for key, value in pairs(t) do visit(value, path .. '.' .. key) end
        end
        visit(_G, '_G')
        visit(getmetatable(''), 'string metatable')
        cjson.decode_array_with_array_mt(true)
        visit(getmetatable(cjson.decode('[]')), 'array metatable')
        return writable
        """));

    [Theory]
    [InlineData("ARGV[1] = 'secret' setmetatable(KEYS, {})", "return #ARGV == 0 and getmetatable(KEYS) == nil")]
    [InlineData("local _ENV = 1; (function() _ENV = 'secret' end)()", "local _ENV = 1 return (function() return _ENV end)() == 1")]
    [InlineData("redis.setresp(3)", "return redis.call('get', 'missing') == false")]
    [InlineData("cjson.encode_max_depth(1)", "return cjson.encode({{1}}) == '[[1]]'")]
    [InlineData("local a, b, c = 'secret', 'secret', 'secret' error()", "return (function(a, b, c) return c == nil end)()")]
    [InlineData("math.randomseed(1)", "local first = math.random() math.randomseed(1) return first ~= math.random()")]
    public async Task Script_should_leave_nothing_for_the_next_one(string first, string second)
    {
        await Sandbox.RunAsync(first);

        Assert.Equal("1", await Sandbox.TextAsync(second));
    }

    [Theory]
    [InlineData("pcall(f, n - 1)")]
    [InlineData("coroutine.wrap(function() f(n - 1) coroutine.yield() end)()")]
    [InlineData("local c = coroutine.wrap(function() coroutine.yield() return f(n - 1) end) c() c()")]
    public async Task Memory_of_a_script_should_be_released_when_it_ends(string nesting)
    {
        var command = CommandArguments.Of("EVAL", $$"""
            local big = setmetatable({('a'):rep(1e6)}, {})
            local function f(n) if n > 0 then {{nesting}} end return big end
            f(10)
            return redis.call('ping')
            """, "0");
        Assert.True(Script.TryCreate(command[1].Span, out var script, out _));
        var big = new WeakReference(null);

        var outcome = await Sandbox.Workers.RunAsync(sandbox => sandbox.Run(script, command, _ =>
        {
            big.Target = ScriptRun.Current.Metatables.Keys.Single();
            return RespValue.Ok;
        }));
        GC.Collect();

        Assert.Equal("Status OK", outcome.Reply.ToString());
        Assert.False(big.IsAlive);
    }

    /// <summary>Advances whenever it is read.</summary>
    private sealed class SteppingClock : TimeProvider
    {
        private long _ticks;

        public TimeSpan Step { get; set; }

        public override long TimestampFrequency => TimeSpan.TicksPerSecond;

        public override long GetTimestamp() => _ticks += Step.Ticks;
    }
}
