using System.Globalization;
using System.Text;
using AkkaKv.Node;
using StackExchange.Redis;
using Element = System.ReadOnlyMemory<byte>[];

namespace AkkaKv.Cli;

/// <summary>Reads one list, set, sorted set, stream or large hash in steps, as the elements of a <see cref="CollectionPart"/>.</summary>
/// <remarks>An element that exists throughout is returned. Otherwise it throws <see cref="FormatException"/>.</remarks>
internal sealed class RedisCollectionReader(IDatabase database, RedisKey key, Func<HashEntry[], Task<long[]>> fieldTimesToLiveAsync)
{
    private const int Step = 1_000;

    public IAsyncEnumerable<List<Element>> ReadAsync(CollectionType type) => type switch
    {
        CollectionType.List => ReadListAsync(),
        CollectionType.Stream => ReadStreamAsync(),
        _ => ScanAsync(type),
    };

    private static RedisResult[] ItemsOf(RedisResult reply) => (RedisResult[]?)reply ?? [];

    private static ReadOnlyMemory<byte> BytesOf(RedisResult reply) => (byte[]?)reply;

    private static ReadOnlyMemory<byte> Text(FormattableString text) => Encoding.UTF8.GetBytes(text.ToString(CultureInfo.InvariantCulture));

    private static ReadOnlyMemory<byte> FieldOf(Dictionary<string, RedisResult> info, string name, FormattableString otherwise) =>
        info.GetValueOrDefault(name) is { IsNull: false } value ? BytesOf(value) : Text(otherwise);

    /// <summary>A list is read by position, so each step repeats the last element of the previous one to detect a shift.</summary>
    private async IAsyncEnumerable<List<Element>> ReadListAsync()
    {
        var (start, last) = (0L, RedisValue.Null);
        while (true)
        {
            var values = await database.ListRangeAsync(key, start, start + Step);
            if (start > 0 && values.FirstOrDefault() != last) throw new FormatException("the list changed while it was read");
            yield return [.. values.Skip(start > 0 ? 1 : 0).Select(value => new ReadOnlyMemory<byte>[] { value })];
            if (values.Length <= Step) yield break;
            (start, last) = (start + Step, values[^1]);
        }
    }

    private async IAsyncEnumerable<List<Element>> ScanAsync(CollectionType type)
    {
        var (command, cursor) = (type switch { CollectionType.Set => "SSCAN", CollectionType.Hash => "HSCAN", _ => "ZSCAN" }, "0");
        do
        {
            var reply = await database.ExecuteAsync(command, key, cursor, "COUNT", Step);
            var items = ItemsOf(reply[1]).Chunk(type == CollectionType.Set ? 1 : 2);
            var elements = items.Select(Element (item) =>
                type == CollectionType.SortedSet ? [BytesOf(item[0]), Text($"{(double)item[1]}")] : [.. item.Select(BytesOf)]).ToList();
            HashEntry[] fields = type == CollectionType.Hash ? [.. elements.Select(field => new HashEntry(field[0], field[1]))] : [];
            if (fields.Length > 0 && (await fieldTimesToLiveAsync(fields)).Any(time => time >= 0))
                throw new FormatException(RedisKeyReader.FieldExpiry);
            yield return elements;
            cursor = reply[0].ToString();
        }
        while (cursor != "0");
    }

    /// <summary>The groups' positions are read first. An entry that is delivered meanwhile is thus delivered again, and not lost.</summary>
    private async IAsyncEnumerable<List<Element>> ReadStreamAsync()
    {
        var groups = ItemsOf(await database.ExecuteAsync("XINFO", "GROUPS", key)).Select(group => group.ToDictionary()).ToList();
        await foreach (var entries in ByIdAsync(first => database.ExecuteAsync("XRANGE", key, first, "+", "COUNT", Step)))
            yield return [.. entries.Select(Element (entry) => [Text($"entry"), BytesOf(entry[0]), .. ItemsOf(entry[1]).Select(BytesOf)])];
        foreach (var group in groups)
        {
            var (name, now) = ((byte[])group["name"]!, DateTimeOffset.UtcNow.ToUnixTimeMilliseconds());
            yield return [[Text($"group"), name, BytesOf(group["last-delivered-id"]), FieldOf(group, "entries-read", $"-1")]];
            var consumers = ItemsOf(await database.ExecuteAsync("XINFO", "CONSUMERS", key, name)).Select(one => one.ToDictionary());
            yield return [.. consumers.Select(Element (one) =>
                [Text($"consumer"), name, BytesOf(one["name"]), Ago(one["idle"]), Ago(one.GetValueOrDefault("inactive") ?? one["idle"])])];
            await foreach (var pending in ByIdAsync(first => database.ExecuteAsync("XPENDING", key, name, first, "+", Step)))
            {
                yield return [.. pending.Select(Element (one) =>
                    [Text($"pending"), name, BytesOf(one[0]), BytesOf(one[1]), Ago(one[2]), BytesOf(one[3])])];
            }

            ReadOnlyMemory<byte> Ago(RedisResult idle) => Text($"{((long)idle < 0 ? -1 : now - (long)idle)}");
        }

        var info = (await database.ExecuteAsync("XINFO", "STREAM", key)).ToDictionary();
        var (deleted, added) = (FieldOf(info, "max-deleted-entry-id", $"0"), FieldOf(info, "entries-added", $"0"));
        yield return [[Text($"state"), BytesOf(info["last-generated-id"]), deleted, added]];
    }

    /// <summary>Pages through items that start with an ID. Exclusive ranges need Redis 6.2, so it skips a repeated item.</summary>
    private static async IAsyncEnumerable<IEnumerable<RedisResult>> ByIdAsync(Func<string, Task<RedisResult>> read)
    {
        for (var first = "-"; ;)
        {
            var items = ItemsOf(await read(first));
            yield return items.Skip(items is [var same, ..] && same[0].ToString() == first ? 1 : 0);
            if (items.Length < Step) yield break;
            first = items[^1][0].ToString();
        }
    }
}
