using System.Globalization;

namespace AkkaKv.Node.Tests;

/// <summary>Generates scripts that end quickly and whose results Lua 5.1 defines.</summary>
internal sealed class ScriptGenerator(Random random)
{
    /// <summary>Mixes the constructs that <see cref="BytecodeRewriter"/> changes with jumps, calls and closures.</summary>
    public string Program() => $$"""
        local log, u, t = {}, 1, {1, 2}
        local function count(...) return select('#', ...) end
        local function pair(x, y) return x, y end
        local meta = {__add = function(_, x) return x end, __call = function(_, ...) return count(...) end}
        meta.__index = function(_, key) return key == 'm' and function(self, x) return x end or 3 end
        local o = setmetatable({}, meta)
        local function f(a, b, c, ...)
          a, b = a or 1, b or 2
          {{Block(3)}}
          return a, b, c == nil, ...
        end
        return { {f()}, {f(4, 5, 6, 7, 8)}, u, log }
        """;

    public string Pattern()
    {
        var pattern = Repeat(6, "a", "b", ".", "%d", "%A", "[ab]", "[^a-b1]", "[]%-]", "*", "+", "-", "?", "(", ")", "()", "(a*)", "(.)",
            "%1", "^", "$", "%bab", "%f[%w]", "%s");
        var text = Repeat(10, "a", "a", "b", "1", " ", "-", "]");
        return $$"""
            local s, p, all = '{{text}}', '{{pattern}}', {}
            pcall(function() for x in s:gmatch(p) do all[#all + 1] = x end end)
            return { all, {pcall(string.find, s, p, {{random.Next(-3, 6)}})}, {pcall(string.gsub, s, p, '<%0%1>')} }
            """;
    }

    public string Number()
    {
        var number = random.Next(3) switch
        {
            0 => random.Next(-99_999, 99_999) / Math.Pow(2, random.Next(12)),
            1 => random.Next(1, 9999) * Math.Pow(10, random.Next(-12, 24)),
            _ => (random.NextDouble() - 0.5) * Math.Pow(10, random.Next(-20, 20)),
        };
        var format = $"%{Pick("", "+", "-", "0", " ")}{Pick("", "9", "25")}.{random.Next(18)}{Pick("e", "f", "g")}";
        return $$"""
            local n = {{number.ToString("R", CultureInfo.InvariantCulture)}}
            return {n .. '', string.format('{{format}}', n), cjson.encode(n), cmsgpack.pack(n), tonumber(redis.call('echo', n)) == n}
            """;
    }

    private string Block(int depth) => string.Join(";\n", Enumerable.Range(0, random.Next(1, 5)).Select(_ => Statement(depth)));

    private string Statement(int depth) => random.Next(depth > 0 ? 12 : 6) switch
    {
        0 => $"{Pick("a", "b", "u")} = {Value(3)}",
        1 => $"log[#log + 1] = {Value(3)} .. ':' .. {Value(2)}",
        2 => $"t[{Value(2)} % 2 + 1], a = {Value(2)}, {Value(1)}",
        3 => $"local a, b = pair({Value(2)}, {Value(2)})",
        4 => $"log[#log + 1] = {{{Condition(2)}, {Value(1)}, ...}}",
        5 => $"local x, y, z = {Value(1)}, {Value(1)}, {Value(1)}",
        6 => $"if {Condition(2)} then {Block(depth - 1)} else {Block(depth - 1)} end",
        7 => $"for b = 1, {Value(1)} % 3 do {Block(depth - 1)}; if {Condition(1)} then break end end",
        8 => $"for _, a in ipairs({{{Value(1)}, ...}}) do {Block(depth - 1)} end",
        9 => $"do local n = 0 repeat n = n + 1; {Block(depth - 1)} until n > 1 or {Condition(1)} end",
        10 => $"do local g pcall(function(...) local a = {Value(1)} g = function() return a end; {Block(depth - 1)};"
            + " (function() error() end)() end, ...) b = g() end",
        _ => $"coroutine.wrap(function(...) {Block(depth - 1)}; coroutine.yield() end)({Value(1)})",
    };

    /// <summary>An expression whose value is a small integer.</summary>
    private string Value(int depth) => random.Next(depth > 0 ? 13 : 3) switch
    {
        0 => $"{random.Next(10)}",
        1 => Pick("a", "b", "u"),
        2 => Pick("#t", "t[1]", "count(...)", "o.x", "(... or 0)", "#{...}"),
        3 => $"({Value(depth - 1)} {Pick("+", "-", "*")} {Value(depth - 1)}) % 97",
        4 => $"#({Value(depth - 1)} .. {Value(depth - 1)} .. 'x')",
        5 => $"({Condition(depth - 1)} and {Value(depth - 1)} or {Value(depth - 1)})",
        6 => $"count({Value(depth - 1)}, {Pick("...", "pair()", "unpack(t)", "(...)")})",
        7 => $"(o + {Value(depth - 1)})",
        8 => $"o:m({Value(depth - 1)})",
        9 => $"o({Value(depth - 1)}, ...)",
        10 => $"(function(...) return pair({Value(depth - 1)}, ...) end)({Value(depth - 1)})",
        11 => $"({{[{random.Next(2, 40)}] = {Value(depth - 1)}, k = {Value(depth - 1)}}}).k",
        _ => $"math.max({Value(depth - 1)}, ...)",
    };

    private string Condition(int depth) => random.Next(depth > 0 ? 4 : 1) switch
    {
        0 or 1 => $"{Value(depth)} {Pick("<", "<=", "==", "~=", ">")} {Value(depth)}",
        2 => $"({Condition(depth - 1)} {Pick("and", "or")} {Condition(depth - 1)})",
        _ => $"not ({Condition(depth - 1)})",
    };

    private string Repeat(int limit, params string[] choices) => string.Concat(random.GetItems(choices, random.Next(limit + 1)));

    private string Pick(params string[] choices) => choices[random.Next(choices.Length)];
}
