using System.Text;
using StackExchange.Redis;

namespace AkkaKv.Cluster.Tests;

/// <summary>Writes collections of every type, and describes them so that two servers or databases can be compared.</summary>
internal static class CollectionSamples
{
    public static readonly string[] Types = ["hash", "list", "set", "stream", "zset"];

    private static readonly byte[] Binary = [0, 0xff, (byte)'\n'];

    /// <summary>A hash is paged only when its JSON exceeds several pages.</summary>
    private static ReadOnlySpan<byte> Padding => "........................................"u8;

    /// <summary>Pages are tiny, so that a few dozen elements need several levels.</summary>
    public static string Hocon => RedisNodes.Hocon + ", trials.collection-page-bytes = 256";

    /// <summary>Writes the keys <c>NAME:TYPE</c>. The list expires, and the stream has groups, a pending entry and a deleted one.</summary>
    public static async Task WriteAsync(IDatabase redis, string name, int size)
    {
        RedisValue[] members = [.. new RedisValue[] { Binary, "" }.Concat(Enumerable.Range(0, size).Select(n => (RedisValue)$"Zoë \"{n}\"")).Take(size)];
        await redis.ListRightPushAsync($"{name}:list", members);
        await redis.KeyExpireAsync($"{name}:list", TimeSpan.FromHours(2));
        await redis.SetAddAsync($"{name}:set", members);
        await redis.SortedSetAddAsync($"{name}:zset", [.. members.Select((member, n) => new SortedSetEntry(member, -1.0 / n))]);
        await redis.HashSetAsync($"{name}:hash", [.. members.Select(member => new HashEntry(member, (byte[])[.. (byte[])member!, .. Padding]))]);
        var stream = $"{name}:stream";
        await Task.WhenAll(members.Append("deleted").Select((member, n) => redis.ExecuteAsync("XADD", stream, $"{n + 1}-1", "f", member)));
        await redis.StreamCreateConsumerGroupAsync(stream, "g", "0");
        await redis.StreamReadGroupAsync(stream, "g", "c", ">", count: size);
        await redis.StreamDeleteAsync(stream, [$"{size + 1}-1"]);
        if (size > 1) await redis.StreamCreateConsumerGroupAsync(stream, Binary, "2-1");
    }

    public static async Task WriteSmallAndPagedAsync(IDatabase redis, int size = 60)
    {
        await WriteAsync(redis, "small", 1);
        await WriteAsync(redis, "paged", size);
    }

    /// <summary>One line for each key, with its time to live in hours, followed by one for each element.</summary>
    public static async Task<List<string>> DescribeAsync(IDatabase redis, string pattern = "*")
    {
        var lines = new List<string>();
        foreach (var key in ((string[])(await redis.ExecuteAsync("KEYS", pattern))!).Order(StringComparer.Ordinal))
        {
            var type = await redis.KeyTypeAsync(key);
            lines.Add($"{key} {type} {(await redis.KeyTimeToLiveAsync(key))?.TotalHours:F0}");
            lines.AddRange(type switch
            {
                RedisType.List => (await redis.ListRangeAsync(key)).Select(Text),
                RedisType.Set => (await redis.SetMembersAsync(key)).Select(Text).Order(StringComparer.Ordinal),
                RedisType.SortedSet => (await redis.SortedSetRangeByRankWithScoresAsync(key)).Select(one => $"{Text(one.Element)} {one.Score}"),
                RedisType.Hash => (await redis.HashGetAllAsync(key)).Select(one => $"{Text(one.Name)} {Text(one.Value)}").Order(StringComparer.Ordinal),
                RedisType.Stream => await DescribeStreamAsync(redis, key),
                _ => [Text(await redis.StringGetAsync(key))],
            });
        }

        return lines;
    }

    private static async Task<IEnumerable<string>> DescribeStreamAsync(IDatabase redis, string key)
    {
        var info = (await redis.ExecuteAsync("XINFO", "STREAM", key)).ToDictionary();
        List<string> lines = [$"{info["length"]} {info["last-generated-id"]} {info["max-deleted-entry-id"]} {info["entries-added"]}"];
        lines.AddRange((await redis.StreamRangeAsync(key)).Select(entry => $"{entry.Id} {Text(entry["f"])}"));
        foreach (var group in ((RedisResult[])(await redis.ExecuteAsync("XINFO", "GROUPS", key))!).Select(group => group.ToDictionary()))
        {
            var name = (RedisValue)group["name"];
            lines.Add($"{Text(name)} {group["consumers"]} {group["last-delivered-id"]} {group["entries-read"]}");
            var pending = await redis.StreamPendingMessagesAsync(key, name, 10_000, RedisValue.Null);
            lines.AddRange(pending.Select(one => $"{one.MessageId} {one.ConsumerName} {one.DeliveryCount} {one.IdleTimeInMilliseconds / 3_600_000}"));
        }

        return lines;
    }

    private static string Text(RedisValue value) => Encoding.Latin1.GetString((byte[])value!);
}
