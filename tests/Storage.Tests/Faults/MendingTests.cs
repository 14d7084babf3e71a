using AkkaKv.Testing;

namespace AkkaKv.Storage.Tests;

/// <summary>
/// Repair of a corrupt block in the middle of a table: readable rows in its range are kept, the rest are dropped, and no older row
/// reappears.
/// </summary>
public sealed class MendingTests
{
    private const int Keys = 200;

    private static readonly StorageOptions Options =
        new() { BlockBytes = 256, Compression = BlockCompression.None, BlockCacheBytes = 0, LevelZeroTables = int.MaxValue };

    private readonly FaultInjectionFileSystem _files = new();

    [Fact]
    public async Task Corrupt_block_should_be_repaired_from_readable_and_fetched_rows()
    {
        await using var store = await DamagedAsync();
        var (lost, kept, range) = await RepairAsync(store);

        foreach (var key in lost) Assert.Null(store.Get(key));
        foreach (var key in kept) Assert.Equal("newer", store.Get(key));
        Assert.Empty(store.DamagedRanges());
        foreach (var key in lost) await store.PutAsync(key, "fetched");
        var expected = store.ScanAll();
        Assert.Equal(Keys, expected.Count);
        Assert.Equal(expected.AsEnumerable().Reverse(), store.ScanAll(direction: ScanDirection.Backward));

        await store.CompactAsync();
        Assert.Equal(expected, store.ScanAll());
        Assert.Empty(store.DamagedRanges());
        Assert.False(_files.FileExists(range.File), "the damaged table is still there");
    }

    /// <summary>[A,7] was in the corrupt block and [A,5] is in an older table. Neither [A,5] nor a purged value may reappear.</summary>
    [Fact]
    public async Task Older_row_under_a_dropped_block_should_not_come_back()
    {
        await using (var store = Rows.Open(_files, Options))
        {
            for (var key = 0; key < Keys; key++) await store.PutAsync(Key(key), "old, and to be superseded");
            await store.CompactAsync();
        }

        await using var damaged = await DamagedAsync();
        var (lost, _, _) = await RepairAsync(damaged);
        Assert.NotEmpty(lost);
        foreach (var key in lost) Assert.Null(damaged.Get(key));
        await damaged.CompactAsync();
        foreach (var key in lost) Assert.Null(damaged.Get(key));
    }

    [Fact]
    public async Task Repair_should_survive_reopening_before_any_compaction()
    {
        await using (var store = await DamagedAsync()) await RepairAsync(store);
        await using var again = Rows.Open(_files.Copy(), Options);
        Assert.All(again.ScanAll(), row => Assert.True(row.Item2 == "newer" || row.Item2.StartsWith("the value")));
        Assert.Empty(again.DamagedRanges());
    }

    [Fact]
    public async Task Rows_newer_than_the_bound_should_stay()
    {
        await using var store = Rows.Open(_files, Options);
        await store.PutAsync("a", "1");
        await store.PutAsync("b", "1");
        var upTo = store.SyncedSequence;
        await store.PutAsync("b", "2");
        await store.PutAsync("c", "2");
        await store.DropRangeAsync(Rows.Bytes("a"), Rows.Bytes("z"), upTo);
        Assert.Equal([("b", "2"), ("c", "2")], store.ScanAll());
        await store.CompactAsync();
        Assert.Equal([("b", "2"), ("c", "2")], store.ScanAll());
    }

    /// <summary>A table with one bad block, and newer rows of some of its keys in memory and in another table.</summary>
    private async Task<LsmStore> DamagedAsync()
    {
        var before = _files.ListFiles(Rows.Directory).ToHashSet();
        await using (var store = Rows.Open(_files, Options))
        {
            for (var key = 0; key < Keys; key++) await store.PutAsync(Key(key), $"the value of {key}, long enough to fill its block");
            await store.FlushAsync();
            var path = $"{Rows.Directory}/{_files.ListFiles(Rows.Directory).Where(name => name.EndsWith(".sst")).Order().Last(name => !before.Contains(name))}";
            for (var key = 0; key < Keys; key += 2) await store.PutAsync(Key(key), "newer");
            await store.FlushAsync();
            var bytes = _files.Peek(path);
            bytes[bytes.Length / 3] ^= 1;
            _files.Overwrite(path, bytes);
        }

        return Rows.Open(_files, Options);
    }

    private static async Task<(List<string> Lost, List<string> Kept, DamagedRange Range)> RepairAsync(LsmStore store)
    {
        Assert.Throws<CorruptionException>(() => store.ScanAll());
        var range = Assert.Single(store.DamagedRanges());
        var readable = store.ReadableKeys(range.From, range.Until).Select(Rows.Text).ToList();
        var within = Enumerable.Range(0, Keys).Select(Key)
            .Where(key => string.CompareOrdinal(key, Rows.Text(range.From)) >= 0 && string.CompareOrdinal(key, Rows.Text(range.Until)) < 0).ToList();
        var lost = within.Except(readable).ToList();
        Assert.Equal(within.Where(key => int.Parse(key[4..]) % 2 == 0), readable);
        Assert.NotEmpty(lost);

        var upTo = store.SyncedSequence;
        foreach (var key in readable) await store.PutAsync(key, store.Get(key)!);
        await store.DropRangeAsync(range.From, range.Until, upTo);
        return (lost, readable, range);
    }

    private static string Key(int key) => $"key-{key:D3}";
}
