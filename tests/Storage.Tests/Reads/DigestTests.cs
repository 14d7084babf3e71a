using AkkaKv.Testing;

namespace AkkaKv.Storage.Tests;

/// <summary>Confirming a row by its digest, without reading it.</summary>
public sealed class DigestTests
{
    private static readonly StorageOptions Options = new()
    {
        RowDigester = Rows.DigestOf,
        Sharding = new ShardingOptions { Partitions = 4, MinimumTableBytes = 2_000 },
        CommitLogSpaceBytes = 0,
    };

    private readonly FaultInjectionFileSystem _files = new();

    [Fact]
    public async Task Large_rows_in_tables_should_be_confirmed_without_io_also_after_a_restart()
    {
        await using (var written = Rows.Open(_files, Options))
        {
            await written.PutAsync("large", Large(1));
            await written.PutAsync("small", "1");
            Assert.False(written.Holds("large", Large(1)));
            await written.FlushAsync();
            Assert.True(written.Holds("large", Large(1)));
        }

        await using var store = Rows.Open(_files, Options);
        _files.OnCall = call => call.Operation is IoOperation.Read or IoOperation.OpenRead ? IoFault.Fail : IoFault.None;

        Assert.True(store.Holds("large", Large(1)));
        Assert.False(store.Holds("large", Large(2)));
        Assert.False(store.Holds("small", "1"));
        Assert.False(store.Holds("missing", Large(1)));
    }

    [Fact]
    public Task Only_the_current_row_should_ever_be_confirmed() => Seeded.RunAsync(10, async seed =>
    {
        var random = new Random(seed);
        await using var store = Rows.Open(new FaultInjectionFileSystem(seed), Options with { BloomBitsPerKey = seed % 3 * 5 });
        var current = new Dictionary<string, string>();
        var written = new List<(string Key, string Value)>();
        var confirmed = 0;
        for (var step = 0; step < 150; step++)
        {
            var key = $"{(char)(random.Next(8) * 32)}key";
            var value = random.Next(5) == 0 ? $"{step}" : Large(step);
            var action = random.Next(16);
            if (action < 7)
            {
                await store.PutAsync(key, value);
                current[key] = value;
            }
            else if (action < 11)
            {
                await (action < 10 ? store.FlushAsync() : store.CompactAsync());
            }
            else if (action < 14)
            {
                await (action < 12 ? store.DeleteAsync(key) : store.DropRangeAsync(Rows.Bytes(key), Rows.Bytes($"{key}!")));
                current.Remove(key);
            }
            else if (await TryIngestAsync(store, key, value))
            {
                current[key] = value;
            }

            written.Add((key, value));
            foreach (var row in written.Where(row => store.Holds(row.Key, row.Value)))
            {
                Assert.True(current.GetValueOrDefault(row.Key) == row.Value, $"step {step}: an outdated row was confirmed");
                confirmed++;
            }
        }

        Assert.NotEqual(0, confirmed);
    });

    [Fact]
    public async Task Table_should_confirm_nothing_once_a_scan_has_found_a_damaged_value()
    {
        await WriteTableAsync();
        var table = TablePath();
        var bytes = _files.Peek(table);
        bytes[100] ^= 1;
        _files.Overwrite(table, bytes);
        await using var store = Rows.Open(_files, Options);
        Assert.True(store.Holds("key 0", Large(0)));

        Assert.Throws<CorruptionException>(() => store.ScanAll());

        Assert.False(store.Holds("key 0", Large(0)));
    }

    [Fact]
    public async Task Digests_should_give_way_to_indexes_and_filters()
    {
        var cache = new StorageCache(capacityBytes: 2_000, dataBlockBytes: 0);
        await using var store = Rows.Open(_files, Options with { Cache = cache, BlockBytes = 1 << 20, LevelZeroTables = int.MaxValue, Sharding = null });
        for (var row = 0; row < 100; row++)
            await store.PutAsync($"key {row}", Large(row));
        await store.FlushAsync();
        Assert.True(store.Holds("key 0", Large(0)));
        var required = cache.UsedBytes - (100 * sizeof(ulong));

        var batch = new WriteBatch();
        for (var row = 0; row < (cache.CapacityBytes - required - 400) * 8 / 10; row++)
            batch.Put($"small {row}", "");
        await store.CommitAsync(batch);
        await store.FlushAsync();
        var loads = store.Statistics.Cache.MetadataLoads;

        Assert.False(store.Holds("key 0", Large(0)));
        Assert.Equal((Large(0), ""), (store.Get("key 0"), store.Get("small 0")));
        Assert.Equal(loads, store.Statistics.Cache.MetadataLoads);
        Assert.InRange(cache.UsedBytes, 0, cache.CapacityBytes);
    }

    [Fact]
    public async Task Verifier_should_report_digests_that_match_no_row()
    {
        await WriteTableAsync();

        Assert.Empty(StoreVerifier.Verify(Rows.Directory, _files).Faults);
        Assert.Empty(StoreVerifier.Verify(Rows.Directory, _files, Rows.DigestOf, default).Faults);
        var fault = Assert.Single(StoreVerifier.Verify(Rows.Directory, _files, (key, _) => Rows.DigestOf(key, []), default).Faults);
        Assert.Equal((TablePath(), "10 of the stored digests match no row"), (fault.File, fault.What));
    }

    private static string Large(int version) => $"{version}".PadRight(DigestSet.MinimumValueBytes, 'x');

    private static async Task<bool> TryIngestAsync(LsmStore store, string key, string value)
    {
        using var ingestion = store.TryBeginIngestion([], []);
        if (ingestion?.Add(Rows.Bytes(key), Rows.Bytes(value)) != IngestionOutcome.Added)
            return false;

        ingestion.Finish();
        await ingestion.CommitAsync();
        return true;
    }

    private async Task WriteTableAsync()
    {
        await using var store = Rows.Open(_files, Options);
        for (var row = 0; row < 10; row++)
            await store.PutAsync($"key {row}", Large(row));
        await store.FlushAsync();
    }

    private string TablePath() => $"{Rows.Directory}/{_files.ListFiles(Rows.Directory).Single(name => name.EndsWith(".sst", StringComparison.Ordinal))}";
}
