using System.Globalization;

namespace AkkaKv.Node.Tests;

/// <summary>Generates commands on collections, in the notation of <see cref="CommandGenerator"/>. None depends on time or chance.</summary>
internal sealed class CollectionGenerator(Random random, int kind, string keyPrefix)
{
    /// <summary>For each kind of key, its command that adds elements, its command that reads all, and its other commands.</summary>
    private static readonly Dictionary<string, string[]> Templates = new()
    {
        ["list"] =
        [
            "rpush {key} {member} / {member} {member} {member} {member} {member}", "lrange {key} 0 -1", "lpush {key} {member} / {member}",
            "lpushx {key} {member}", "rpushx {key} {member}", "lpop {key} / {count}", "rpop {key} / {count}", "llen {key}",
            "lindex {key} {index}", "lrange {key} {index} {index}", "lset {key} {index} {member}", "ltrim {key} {count} {index}",
            "lpos {key} {member} / rank {count}, count {count}, maxlen {index}", "lrem {key} {count} {member}",
            "linsert {key} before|after {member} {member}", "lmove {key} {key} left|right left|right", "rpoplpush {key} {key}",
            "lmpop 2 {key} {key} left|right / count {count}", "blpop|brpop {key} {key} 0.001", "brpoplpush {key} {key} 0.001",
            "blmove {key} {key} left|right left|right 0.001", "blmpop 0.001 1 {key} left|right / count {count}",
            "sort {key} alpha / desc, limit {count} {index}, store {key}, get #", "sort_ro {key} / by nosort, desc",
        ],
        ["set"] =
        [
            "sadd {key} {member} / {member} {member} {member} {member}", "smembers {key}", "srem {key} {member} / {member} {member}",
            "scard {key}", "sismember {key} {member}", "smismember {key} {member} / {member}", "srandmember {key} 0|1000",
            "spop {key} 0|-1|0|1000", "sscan {key} 0 count 1000 / match *1*", "smove {key} {key} {member}",
            "sunion|sinter|sdiff {key} / {key}", "sunionstore|sinterstore|sdiffstore {key} {key} / {key}",
            "sintercard 2 {key} {key} / limit {count}",
        ],
        ["hash"] =
        [
            "hset {key} {member} {member} / {member} {index} {member} {member} {member} {member}", "hgetall {key}",
            "hsetnx {key} {member} {member}", "hget|hexists|hstrlen {key} {member}", "hmget|hdel {key} {member} / {member}",
            "hkeys|hvals|hlen {key}", "hincrby|hincrbyfloat {key} {member} {index}", "hscan {key} 0 / match *1*, novalues",
            "hgetdel|hgetex {key} fields 2 {member} {member}",
        ],
        ["zset"] =
        [
            "zadd {key} {score} {member} / {score} {member} {score} {member}", "zrange {key} 0 -1 withscores",
            "zadd {key} nx|xx|gt|lt ch|incr|xx|gt {score} {member}", "zincrby {key} {score} {member}", "zrem {key} {member} / {member}",
            "zpopmin|zpopmax {key} / {count}", "zcard {key}", "zscore {key} {member}", "zmscore {key} {member} / {member}",
            "zrank|zrevrank {key} {member} / withscore", "zrandmember {key} 0|1000", "zscan {key} 0 / match *1*, noscores",
            "zrange|zrevrange {key} {index} {index} / rev, withscores, limit {count} {count}",
            "zrange {key} {bound} {bound} byscore / rev, withscores, limit {count} {count}",
            "zrangebyscore|zrevrangebyscore {key} {bound} {bound} / withscores, limit {count} {count}",
            "zcount|zremrangebyscore {key} {bound} {bound}", "zremrangebyrank {key} {index} {index}",
            "zrangestore {key} {key} {index} {index} / rev, byscore", "zmpop 2 {key} {key} min|max / count {count}",
            "bzpopmin|bzpopmax {key} {key} 0.001", "bzmpop 0.001 2 {key} {key} min|max / count {count}",
            "zunion|zinter|zdiff 2 {key} {key} / weights {score} {score}, aggregate sum|min|max, withscores",
            "zunionstore|zinterstore|zdiffstore {key} 2 {key} {key} / weights {score} {score}, aggregate sum|min|max",
            "zintercard 2 {key} {key} / limit {count}",
        ],
        // Ranges of members are defined only if all scores are equal.
        ["lex"] =
        [
            "zadd {key} 0 {member} / 0 {member} 0 {member}", "zrangebylex {key} - +", "zlexcount|zremrangebylex {key} {lex} {lex}",
            "zrangebylex|zrevrangebylex {key} {lex} {lex} / limit {count} {count}", "zrange {key} {lex} {lex} bylex / rev, withscores",
        ],
        ["stream"] =
        [
            "xadd {key} {next} {member} {member} / {member} {member}", "xrange {key} - +", "xlen {key}", "xdel {key} {id} / {id}",
            "xadd {key} maxlen|minid {index} {next} f v", "xadd {key} nomkstream {id} f v", "xtrim {key} maxlen = {index} / limit 1",
            "xtrim {key} minid {id}", "xrange|xrevrange {key} {edge} {edge} / count {count}",
            "xsetid {key} {id} / entriesadded 99, maxdeletedid {id}", "xread count {count} streams {key} {key} {id} $|+|0",
            "xgroup create {key} {group} 0|0|$ / mkstream", "xgroup create {key} {group} 0", "xgroup setid {key} {group} {id}",
            "xgroup destroy {key} other", "xgroup createconsumer|delconsumer {key} {group} {consumer}",
            "xreadgroup group {group} {consumer} count {count} streams {key} >|>|>|0", "xack {key} {group} {id} / {id}",
            "xreadgroup group {group} {consumer} streams {key} >", "xreadgroup group {group} {consumer} noack block 1 streams {key} >",
            "xpending {key} {group}", "xpending {key} {group} {edge} + {index} / {consumer}",
            "xclaim {key} {group} {consumer} 0|0|99999999 {id} {id} / force, justid, retrycount {count}, lastid {id}",
            "xautoclaim {key} {group} {consumer} 0|0|99999999 {edge} / count {count}, justid",
            "xinfo groups {key}", "xinfo consumers {key} {group}", "xinfo stream {key} / full",
        ],
    };

    private static readonly string[] AnyKind = ["type|exists|del|get {key}", "rename|renamenx {key} {key}", "copy {key} {key} / replace"];

    private readonly string _kind = Templates.Keys.ElementAt(kind % Templates.Count);
    private int _lastTime;

    /// <summary>Two keys hold collections, and the third a string.</summary>
    public IReadOnlyList<string> Keys { get; } = [keyPrefix + "a", keyPrefix + "b", keyPrefix + "text"];

    /// <summary>Returns random commands, followed by reads of everything.</summary>
    public IEnumerable<string[]> Commands(int count)
    {
        var templates = Templates[_kind];
        yield return ["set", Keys[2], "text"];
        for (var i = 0; i < count; i++)
        {
            var template = random.Next(40) switch { 0 => Pick(AnyKind), < 14 => templates[0], _ => Pick(templates) };
            var parts = template.Split(" / ");
            var options = parts.Length == 1 ? [] : random.GetItems(parts[1].Split(", "), random.Next(3));
            var words = string.Join(' ', [parts[0], .. options]).Split(' ').Select(Expand).ToList();
            // Without its count, a command can choose at random.
            if (random.Next(25) == 0 && words.Count > 3) words.RemoveAt(words.Count - 1);
            yield return [.. words];
        }

        foreach (var key in Keys) yield return templates[1].Replace("{key}", key, StringComparison.Ordinal).Split(' ');
    }

    private string Expand(string word) => word switch
    {
        "{key}" => Keys[random.Next(40) switch { 0 => 2, < 12 => 1, _ => 0 }],
        "{member}" => random.Next(15) == 0 ? Pick(["", "7", "-3", "\u00ff", new string('w', 300)]) : $"member-{random.Next(40)}",
        "{count}" => Number(-1, 5),
        "{index}" => Number(-25, 25),
        "{score}" => random.Next(6) == 0 ? Pick(["inf", "-inf", "0.1", "1e17", "1e-7", "-2.5", "nan", "1e400"]) : Number(-9, 9),
        "{bound}" => Pick(["", "("]) + Expand("{score}"),
        "{lex}" => random.Next(4) == 0 ? Pick(["-", "+", "x"]) : Pick(["[", "("]) + Expand("{member}"),
        "{next}" => random.Next(6) == 0 ? $"{_lastTime}-*" : $"{++_lastTime}-0",
        "{id}" => Number(Math.Max(0, _lastTime - 12), _lastTime + 2, hasExtremes: false) + Pick(["", "", "-0", "-1"]),
        "{edge}" => random.Next(3) == 0 ? Pick(["-", "+"]) : Pick(["", "("]) + Expand("{id}"),
        "{group}" => Pick(["group", "group", "group", "other"]),
        "{consumer}" => Pick(["first", "second"]),
        _ => Pick(word.Split('|')),
    };

    private string Number(int lowest, int highest, bool hasExtremes = true) => random.Next(40) switch
    {
        0 => "x",
        1 when hasExtremes => Pick(["9223372036854775807", "-9223372036854775808"]),
        _ => random.Next(lowest, highest + 1).ToString(CultureInfo.InvariantCulture),
    };

    private string Pick(string[] choices) => choices[random.Next(choices.Length)];
}
