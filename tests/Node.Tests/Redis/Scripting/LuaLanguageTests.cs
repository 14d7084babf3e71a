namespace AkkaKv.Node.Tests;

/// <summary>The cases in which LuaCSharp alone differs from Lua 5.1. <see cref="ScriptComparisonTests"/> covers the rest.</summary>
public sealed class LuaLanguageTests
{
    private static readonly TestSandbox Sandbox = new();

    [Theory]
    [InlineData("return 0.1 + 0.2 .. ':' .. 1e15 .. ':' .. 10 / 2", "\"0.3:1e+15:5\"")]
    [InlineData("local t = {} for i = 9000, 1, -1 do t[i] = i end return #t", "9000")]
    [InlineData("return #setmetatable({1}, {__len = function() return 5 end})", "1")]
    [InlineData("return (function(...) do local a, b, c, d = 1, 2, 3, 4 end return select('#', ...) end)()", "0")]
    [InlineData("local o = setmetatable({}, {__add = type}) return (function(a, b, c) local x = a + a return b == nil end)(o)", "1")]
    [InlineData("local g pcall(function() local x = 7 g = function() return x end; (function() return nil + 1 end)() end) return g()", "7")]
    [InlineData("return setmetatable({}, {__index = function(...) return select('#', ...) end}).x", "2")]
    [InlineData("local n = -10 return n % 5 .. ':' .. setmetatable({}, {__mod = function(_, x) return x end}) % 3", "\"0:3\"")]
    [InlineData("return {0xff+1, '\\-\\x41'}", "[256, \"-x41\"]")]
    [InlineData("return {#'é', ('é'):byte(1, 2)}", "[2, 195, 169]")]
    public async Task Script_should_have_the_result_of_Lua_5_1(string script, string expected) =>
        Assert.Equal(expected, await Sandbox.TextAsync(script));

    [Fact]
    public async Task Method_should_be_found_by_an_index_function_that_grows_the_stack() => Assert.Equal(
        "5", await new TestSandbox().TextAsync("""
        local function deep(n) return n == 0 and 0 or 1 + deep(n - 1) end
        local o = setmetatable({n = 5}, {__index = function() deep(5000) return function(self) return self.n end end})
        return o:method()
        """));

    [Fact]
    public async Task Comparison_handler_with_variable_arguments_should_stay_within_the_stack()
    {
        var parameters = string.Join(", ", Enumerable.Range(0, 150).Select(index => $"p{index}"));
        Assert.Equal("1", await Sandbox.TextAsync($$"""
            local meta = {__lt = function({{parameters}}, ...) p0, p1 = p0[1], p1[1] return p0 < p1 and p149 == nil end}
            return setmetatable({1}, meta) < setmetatable({2}, meta)
            """));
    }

    [Theory]
    [InlineData("local a = 1\nreturn redis.call('incrby', 'k', 'x')", "^-ERR value is not an integer .* on @user_script:2.$")]
    [InlineData("local a, t = 1\nreturn (function() return t.x end)()", "user_script:2: attempt to index upvalue 't' \\(a nil value\\)")]
    [InlineData("local t = {}\n\n;(function() t[nil] = 1 end)()", "user_script:3: table index is nil")]
    public async Task Error_should_name_its_line(string script, string expected) =>
        Assert.Matches(expected, await Sandbox.TextAsync(script));

    [Fact]
    public async Task Empty_arrays_should_stay_arrays_on_request() => Assert.Equal("[\"{}\", \"[[],{}]\"]", await Sandbox.TextAsync("""
        local before = cjson.encode(cjson.decode('[]'))
        cjson.decode_array_with_array_mt(true)
        return {before, cjson.encode(cjson.decode('[[],{}]'))}
        """));
}
