using System.Globalization;

namespace AkkaKv.Node.Tests;

/// <summary>
/// Generates commands on a few keys from templates, and damages some of them. Each character of a word stands for one byte. No reply
/// depends on timing, because an expiry time is either in the past or hours away from the present and from every other relative time.
/// </summary>
internal sealed class CommandGenerator(Random random, string keyPrefix)
{
    /// <summary>Absolute expiry times start here, in the year 2286, which is later than every relative one.</summary>
    public const long FirstAbsoluteTime = 9_999_999_990_000;

    /// <summary>A word in braces is a placeholder. Up to three of the options after the slash are appended, in any order.</summary>
    private static readonly string[] SingleKeyTemplates =
    [
        "get {key}", "set {key} {value}", "set {key} {integer}", "set {key} {float}", "setnx {key} {value}", "getset {key} {value}",
        "set {key} {value} / nx, xx, get, keepttl, ifeq {value}, ex {time}, px {time}, exat {time}, pxat {time}",
        "getex {key} / persist, ex {time}, px {time}, exat {time}, pxat {time}",
        "setex {key} {time} {value}", "psetex {key} {time} {value}", "getdel {key}", "delifeq {key} {value}",
        "append {key} {value}", "strlen {key}", "setrange {key} {index} {value}",
        "getrange {key} {index} {index}", "substr {key} {index} {index}",
        "incr {key}", "decr {key}", "incrby {key} {integer}", "decrby {key} {integer}", "incrbyfloat {key} {float}",
        "getbit {key} {offset}", "setbit {key} {offset} {bit}", "bitcount {key}", "bitcount {key} {index} {index} / bit, byte",
        "bitpos {key} {bit} / {index}", "bitpos {key} {bit} {index} {index} / bit, byte", "bitfield_ro {key} / get {type} {offset}",
        "bitfield {key} / get {type} {offset}, set {type} {offset} {integer}, incrby {type} {offset} {integer}, overflow {overflow}",
        "bitfield {key} overflow {overflow} set {type} {offset} {integer} incrby {type} {offset} {integer}",
        "expire {key} {time} / nx, xx, gt, lt", "pexpire {key} {time} / nx, xx, gt, lt",
        "expireat {key} {time} / nx, xx, gt, lt", "pexpireat {key} {time} / nx, xx, gt, lt",
        "ttl {key}", "pttl {key}", "expiretime {key}", "pexpiretime {key}", "persist {key}", "type {key}",
        "hset {key} {field} {value} / {field} {integer}, {field} {float}", "hmset {key} {field} {value} / {field} {value}",
        "hsetnx {key} {field} {value}", "hget {key} {field}", "hmget {key} {field} / {field}", "hdel {key} {field} / {field}",
        "hgetall {key}", "hkeys {key}", "hvals {key}", "hlen {key}", "hexists {key} {field}", "hstrlen {key} {field}",
        "hincrby {key} {field} {integer}", "hincrbyfloat {key} {field} {float}",
        "hrandfield {key}", "hrandfield {key} {index} / withvalues", "hscan {key} {index} / match {pattern}, count {index}, novalues",
        "hgetdel {key} fields 2 {field} {field}", "hgetex {key} fields 2 {field} {field}",
        "hsetex {key} {condition} fields 2 {field} {value} {field} {value}",
    ];

    private static readonly string[] MultiKeyTemplates =
    [
        "del {key} / {key}", "unlink {key} / {key}", "exists {key} / {key}", "touch {key} / {key}", "mget {key} / {key}",
        "mset {key} {value} / {key} {value}", "msetnx {key} {value} / {key} {value}", "rename {key} {key}", "renamenx {key} {key}",
        "lcs {key} {key} / len, idx, withmatchlen, minmatchlen {index}",
        "copy {key} {key} / replace", "bitop {operation} {key} {key} / {key}",
        "msetex 1 {key} {value} / nx, xx, keepttl, ex {time}, pxat {time}",
    ];

    private static readonly string[] EdgeIntegers =
    [
        "0", "-1", "127", "128", "-129", "255", "256", "4294967296", "-4294967297", "9223372036854775807", "9223372036854775806",
        "-9223372036854775807", "-9223372036854775808", "9223372036854775808", "", "-", "-0", "+1", "01", " 1", "1 ", "1.0", "x",
    ];

    private static readonly string[] EdgeFloats =
    [
        "inf", "-Infinity", "nan", "1e400", "1.1e4932", "-1.1e4932", "1e4933", "4e-4951", "1e-4951", "0x1.8p-3", "0X.aP70", "0x", "1e", ".",
        "-.5", "+5.", "-0.0", "0.000000000000000005", "0.000000000000000015", "18446744073709551617", "1\0", "1,5", " 1.5",
    ];

    private static readonly string[] Values =
        ["", "a", "text", "next", "\0\0", "\u00ff\u00ff", "\u00c3\u00a9", "\"\\\r\n", "\u0001", "{\"a\":\"1\"}", "$base64:YQ=="];

    private readonly HashSet<int> _usedHours = [];

    public IReadOnlyList<string> Keys { get; } = [keyPrefix + "a", keyPrefix + "b", keyPrefix + "\u00ff"];

    public string[] SingleKeyCommand() => Generate(Pick(SingleKeyTemplates), key: null);

    /// <summary>A command of any kind, or a transaction on one key.</summary>
    public IEnumerable<string[]> Commands()
    {
        var key = Pick(Keys);
        return random.Next(10) switch
        {
            0 or 1 => [Generate(Pick(MultiKeyTemplates), key: null)],
            2 => [["multi"], .. Enumerable.Range(0, random.Next(5)).Select(_ => Generate(Pick(SingleKeyTemplates), key)), ["exec"]],
            3 => [["multi"], .. Enumerable.Range(0, random.Next(5)).Select(_ => Generate(Pick([.. SingleKeyTemplates, .. MultiKeyTemplates]), key: null)), ["exec"]],
            _ => [SingleKeyCommand()],
        };
    }

    /// <summary>Commands that reveal the whole state of the keys.</summary>
    public IEnumerable<string[]> FinalReads() => Keys.SelectMany(key => new string[][] { ["get", key], ["hgetall", key], ["pttl", key] });

    private static string Text(long number) => number.ToString(CultureInfo.InvariantCulture);

    private string[] Generate(string template, string? key)
    {
        var parts = template.Split(" / ");
        var options = parts.Length == 1 ? [] : random.GetItems(parts[1].Split(", "), random.Next(4));
        key ??= random.Next(5) == 0 ? Pick(Keys) : UsualKey(template);
        var words = string.Join(' ', [parts[0], .. options]).Split(' ')
            .Select((word, index) => index == 1 && word == "{key}" ? key : Expand(word)).ToList();
        if (random.Next(8) == 0) Damage(words, mayInsert: SingleKeyTemplates.Contains(template));
        for (var index = 2; index < words.Count; index++) words[index] = MakeTimeSafe(words, index);
        // Valkey does not bound a negative count, and would produce billions of fields.
        if (template.StartsWith("hrandfield", StringComparison.Ordinal) && words is [_, _, "-4294967297" or "-9223372036854775807", ..])
            words[2] = "-100";
        return [.. words];
    }

    /// <summary>One key tends to hold a hash and another a number, so that most commands get past the type checks.</summary>
    private string UsualKey(string template) =>
        template.StartsWith('h') ? Keys[0]
        : template[..3] is "inc" or "dec" || template.EndsWith("{float}", StringComparison.Ordinal) ? Keys[1]
        : Keys[2];

    private string Expand(string word) => word switch
    {
        "{key}" => Pick(Keys),
        "{value}" => random.Next(4) > 0 ? Pick(Values) : string.Concat(Enumerable.Range(0, random.Next(20)).Select(_ => AnyByte())),
        "{field}" => random.Next(2) == 0 ? Pick(Values) : Pick(["a", "b"]),
        "{integer}" => random.Next(2) == 0 ? Pick(EdgeIntegers) : Text(random.Next(-300, 300)),
        "{float}" => random.Next(4) == 0 ? Pick(EdgeFloats) : AnyFloat(),
        "{index}" => random.Next(6) == 0 ? Pick(EdgeIntegers) : Text(random.Next(-12, 20)),
        "{offset}" => Pick(["", "", "", "#"]) + (random.Next(10) == 0 ? Pick(EdgeIntegers) : Text(random.Next(random.Next(80)))),
        "{time}" => random.Next(5) == 0 ? Pick(EdgeIntegers) : "100",
        "{bit}" => random.Next(10) == 0 ? Pick(EdgeIntegers) : Text(random.Next(2)),
        "{type}" => Pick(["i", "u"]) + (random.Next(2) == 0 ? Pick(["1", "8", "63", "64"]) : Text(random.Next(66))),
        "{overflow}" => Pick(["wrap", "sat", "fail"]),
        "{pattern}" => Pick(["*", "a", "?", "*t", "[a-b]", "[^a]*", "\\\"*", ""]),
        "{condition}" => Pick(["fnx", "fxx", "keepttl"]),
        "{operation}" => Pick(["and", "or", "xor", "not"]),
        _ => random.Next(2) == 0 ? word : word.ToUpperInvariant(),
    };

    /// <summary>Removes or inserts an argument. The name and the first key stay.</summary>
    private void Damage(List<string> words, bool mayInsert)
    {
        if (mayInsert && random.Next(2) == 0) words.Insert(random.Next(2, words.Count + 1), Pick([.. EdgeIntegers, "nx", "ex", "get"]));
        else if (words.Count > 2) words.RemoveAt(mayInsert ? random.Next(2, words.Count) : words.Count - 1);
    }

    /// <summary>Replaces a valid positive expiry time, wherever it has ended up.</summary>
    private string MakeTimeSafe(List<string> words, int index)
    {
        var marker = (index == 2 ? words[0] : words[index - 1]).ToUpperInvariant();
        var (unitMilliseconds, isRelative) = marker switch
        {
            "EX" or "EXPIRE" or "SETEX" => (1000, true),
            "PX" or "PEXPIRE" or "PSETEX" => (1, true),
            "EXAT" or "EXPIREAT" => (1000, false),
            "PXAT" or "PEXPIREAT" => (1, false),
            _ => (0, false),
        };
        if (unitMilliseconds == 0 || !long.TryParse(words[index], out var time) || time <= 0 || Text(time) != words[index])
            return words[index];
        if (time > long.MaxValue / 2 && (isRelative || unitMilliseconds > 1)) return words[index];
        if (!isRelative) return random.Next(6) == 0 ? "1" : Text((FirstAbsoluteTime + (random.Next(8) * 500)) / unitMilliseconds);

        int hours;
        do hours = random.Next(1, 1_000_000);
        while (!_usedHours.Add(hours));
        return Text(hours * TimeSpan.MillisecondsPerHour / unitMilliseconds);
    }

    private char AnyByte() => (char)random.Next(256);

    private string AnyFloat() => $"{random.NextInt64(-99, 99) << random.Next(57)}.{random.Next()}e{random.Next(-25, 5)}";

    private string Pick(IReadOnlyList<string> choices) => choices[random.Next(choices.Count)];
}
