using System.Text;
using AkkaKv.Protocol;
using AkkaKv.Testing;
using static AkkaKv.Node.Tests.IndexedStore;
using Record = AkkaKv.Protocol.Record;

namespace AkkaKv.Node.Tests;

public sealed class ExpiryIndexTests
{
    private static readonly FieldIndex Index = ExpiryIndex.Of(new Feed(7, [.. "key"u8], TimeSpan.FromHours(1), Feed.DefaultLimitBytes));

    private readonly FaultInjectionFileSystem _files = new();

    [Fact]
    public async Task Entries_should_be_ordered_by_time_and_follow_every_write()
    {
        await using var store = Open(_files, fields: [Index]);
        store.Settle();
        await store.PutExpiringAsync(128_999, "key1", "key2", "key3", "key4", "other");
        await store.PutExpiringAsync(127_000, "key5");
        await store.PutAsync("key6");
        Assert.Equal(["127:key5", "128:key1", "128:key2", "128:key3", "128:key4"], EntriesOf(store));

        await store.PutExpiringAsync(5_000, "key4");
        await store.PutAsync("key1");
        await store.DeleteAsync("key2");
        await store.PurgeAsync("key3");

        Assert.Equal(["5:key4", "127:key5"], EntriesOf(store));
    }

    [Fact]
    public async Task Entry_should_outlast_its_value_until_the_record_is_purged()
    {
        await using var store = Open(_files, time: () => 1_000_000);
        await store.WriteAsync(RecordOf(isTombstone: false, expiresAt: 5_000, "value").WithoutValuesExpiredBy(6_000), "key");

        store.Index.Declare([Index]);
        store.Settle();
        Assert.Equal(["5:key"], EntriesOf(store));

        await store.PurgeAsync("key");
        Assert.Empty(EntriesOf(store));
    }

    [Fact]
    public async Task Each_sibling_should_have_an_entry()
    {
        await using var store = Open(_files, fields: [Index]);
        store.Settle();
        var first = RecordOf(isTombstone: false, expiresAt: 5_000);
        var dot = new Dot(new VersionActor(new ReplicaId(2), 1), 1);
        var second = Record.Write(null, VersionVector.Empty, first.Siblings[0] with { Dot = dot, ExpiresAtUnixMilliseconds = 9_000 });

        await store.WriteAsync(Record.Merge(first, second), "key");

        Assert.Equal(["5:key", "9:key"], EntriesOf(store));
    }

    [Theory]
    [InlineData(null, 5_000L)]
    [InlineData(5_000L, null)]
    [InlineData(5_000L, 5_999L)]
    [InlineData(5_999L, 6_000L)]
    public async Task Overwrite_that_does_not_read_the_old_record_should_move_its_entry(long? before, long? after)
    {
        await using var store = Open(_files, fields: [Index]);
        store.Settle();
        var old = RecordOf(isTombstone: false, before);
        await store.WriteAsync(old, "key");

        var round = new CommitRound(keepsLeaves: true, keepsKeys: true) { Indexes = [Index] };
        var row = round.GetOrAddRow(RowId.FromRowKey(RowKeyOf("key")), before: null, out _);
        round.ReplaceUnread(row, RowDigest.Of(RecordCodec.Encode(old), "key"u8), RecordCodec.Encode(RecordOf(isTombstone: false, after)));
        await store.Store.CommitAsync(round.Seal());

        Assert.Equal(after is null ? [] : [$"{after / 1_000}:key"], EntriesOf(store));
    }

    private static string[] EntriesOf(IndexedStore store)
    {
        store.Settle();
        var entries = store.Index.Read(ScanOf() with { Index = Index.Id })!.Keys;
        return [.. entries.Select(entry => $"{ExpiryIndex.TimeOf(entry.Span) / 1_000}:{Encoding.UTF8.GetString(IndexEntry.KeyOf(entry).Span)}")];
    }
}
