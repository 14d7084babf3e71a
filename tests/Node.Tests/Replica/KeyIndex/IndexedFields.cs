using System.Text;
using System.Text.Json.Nodes;
using AkkaKv.Protocol;
using Record = AkkaKv.Protocol.Record;

namespace AkkaKv.Node.Tests;

/// <summary>Writes values with a string field to an <see cref="IndexedStore"/>, and compares a field index with the rows.</summary>
internal static class IndexedFields
{
    public static FieldIndex ByUser { get; } = new(7, "by-user", [.. "key"u8], FieldPath.Parse("$.user"));

    /// <summary>A value whose field <c>user</c> is an array.</summary>
    public static Record ValueOf(IEnumerable<string> users, long? expiresAt = null) =>
        IndexedStore.RecordOf(isTombstone: false, expiresAt, $$"""{"user":[{{string.Join(',', users.Select(user => $"\"{user}\""))}}]}""");

    /// <summary>The entries as "user:key"; null if the index cannot serve queries.</summary>
    public static string[]? Entries(this IndexedStore store, FieldIndex index) =>
        store.Index.Read(IndexedStore.ScanOf() with { Index = index.Id })?.Keys.Select(TextOf).ToArray();

    /// <summary>The entries that the rows call for.</summary>
    public static string[] ExpectedEntries(this IndexedStore store, FieldIndex index) =>
    [
        .. from row in store.Store.Scan(default, RowKey.End)
           let key = Encoding.UTF8.GetString(RowKey.KeyOf(row.Key).Span)
           where key.StartsWith(Encoding.UTF8.GetString(index.Prefix.AsSpan()), StringComparison.Ordinal)
           from sibling in RecordCodec.Decode(row.Value).Siblings
           where !sibling.Value.IsEmpty
           from user in JsonNode.Parse(sibling.Value.Span)!["user"]!.AsArray().Select(user => (string)user!).Distinct()
           select $"{user}:{key}",
    ];

    /// <summary>Asserts that the index misses no entry now, and has exactly the right ones once it has settled.</summary>
    public static void Check(this IndexedStore store, FieldIndex index)
    {
        var expected = store.ExpectedEntries(index);
        if (store.Entries(index) is { } entries) Assert.Empty(expected.Except(entries));
        store.Settle();
        Assert.Equal(expected.Order(StringComparer.Ordinal), store.Entries(index)!.Order(StringComparer.Ordinal));
    }

    /// <summary>Adds the entries of rows to the index, as the first half of a bulk load.</summary>
    public static IDisposable BeginLoad(this IndexedStore store, BulkKeys bulk, Record record, params IEnumerable<string> keys)
    {
        foreach (var key in keys) bulk.Add(IndexedStore.RowKeyOf(key), KeyLifetime.Forever, RecordCodec.Encode(record));
        return store.Index.AddBulk(bulk);
    }

    private static string TextOf(ReadOnlyMemory<byte> entry)
    {
        var user = entry.ToArray().Skip(1).TakeWhile(code => code != 0).Select(code => (char)(code - 1));
        return $"{string.Concat(user)}:{Encoding.UTF8.GetString(IndexEntry.KeyOf(entry).Span)}";
    }
}
