using System.Buffers.Binary;
using AkkaKv.Storage;

namespace AkkaKv.Benchmarks;

/// <summary>Measures what routine work costs in a store with as many tables as a terabyte needs, but with little data.</summary>
/// <remarks>Memtables and tables have a thousandth of a node's sizes, so the bookkeeping is a far larger share of a merge.</remarks>
internal sealed class TableCountSuite(string directory, CancellationToken stop)
{
    public const string Usage = """
        counts [TABLES...]
          TABLES     The numbers of tables to compare, each up to 32768 (default 2500 and 25000). A hint index gets 400 times as many hints.
        """;

    private const string Table = "Many tables";
    private const int HintsPerTable = 400;
    private const int ShardBits = 15;
    private const int RowsPerTable = 4;
    private const int RowsPerFlush = 256;
    private const int ValueBytes = 200;
    private const int Gets = 200_000;

    /// <summary>Enough for one merge in every partition.</summary>
    private const int Flushes = 64;

    private static readonly StorageOptions Scaled = new()
    {
        MemtableLimitBytes = 1 << 20,
        TableTargetBytes = 64 << 10,
        LevelZeroTables = 8,
        SlowdownTables = 20,
        StopTables = 32,
        Sharding = new ShardingOptions { MinimumTableBytes = 1 << 10 },
    };

    private readonly Random _random = new(1);

    public static Task<int> RunAsync(string[] args)
    {
        int[] counts = args is [] ? [2_500, 25_000] : [.. args.Select(count => OptionValue.Number(count))];
        if (counts.Max() > 1 << ShardBits) throw new ArgumentException($"Too many tables.\n{Usage}");
        var report = new Report(new ReportHead([Table], [.. counts.Select(NameOf)], 1, counts));
        var folder = SuiteRun.FolderIn(Path.GetTempPath());
        return SuiteRun.RunAsync(report, folder, null, async stop =>
        {
            foreach (var count in counts)
            {
                var suite = new TableCountSuite(Path.Combine(folder, NameOf(count)), stop);
                foreach (var figure in await suite.MeasureAsync(count)) report.Add(Table, NameOf(count), figure);
                foreach (var figure in HintCounts.Measure(count * HintsPerTable)) report.Add(Table, NameOf(count), figure);
            }
        });

        static string NameOf(int count) => $"{count} tables";
    }

    private async Task<Figure[]> MeasureAsync(int tables)
    {
        var keys = await FillAsync(tables);
        await using var store = LsmStore.Open(directory, Scaled, LocalFileSystem.Instance);

        // The first pass compiles the code and loads the tables' metadata.
        ReadRows(store, keys);
        await WriteRowsAsync(store);

        var (mergesBefore, allocatedBefore) = (store.Statistics.Compaction.Merges, GC.GetTotalAllocatedBytes());
        var startedAt = Environment.CpuUsage.TotalTime;
        await WriteRowsAsync(store);
        var writtenAt = Environment.CpuUsage.TotalTime;
        var merges = store.Statistics.Compaction.Merges - mergesBefore;
        var allocated = GC.GetTotalAllocatedBytes() - allocatedBefore;
        var cacheBefore = store.Statistics.Cache;
        ReadRows(store, keys);
        var cache = store.Statistics.Cache;
        return
        [
            new("merges", merges, "merges", MoreIsBetter: false),
            new("CPU per merge", (writtenAt - startedAt).TotalMilliseconds / merges, "ms", MoreIsBetter: false),
            new("allocated per merge", allocated / 1e6 / merges, "MB", MoreIsBetter: false),
            new("CPU per get", (Environment.CpuUsage.TotalTime - writtenAt).TotalMicroseconds / Gets, "µs", MoreIsBetter: false),
            new("blocks read per get", (double)(cache.Misses - cacheBefore.Misses) / Gets, "blocks", MoreIsBetter: false),
            new("files opened per get", (double)(cache.FileOpens - cacheBefore.FileOpens) / Gets, "files", MoreIsBetter: false),
        ];
    }

    /// <summary>Writes a few rows to evenly spaced shards, and has a compaction give each shard a table. Returns their keys.</summary>
    private async Task<List<byte[]>> FillAsync(int tables)
    {
        var options = new StorageOptions { Sharding = new ShardingOptions { Partitions = 1 << ShardBits, MinimumTableBytes = 1 } };
        await using var store = LsmStore.Open(directory, options, LocalFileSystem.Instance);
        List<byte[]> keys = [];
        for (var row = 0; row < tables * RowsPerTable; row++)
        {
            var shard = ((long)(row / RowsPerTable) << ShardBits) / tables;
            var key = new byte[sizeof(long)];
            BinaryPrimitives.WriteInt64BigEndian(key, (shard << (64 - ShardBits)) | _random.NextInt64(1L << (64 - ShardBits)));
            keys.Add(key);
        }

        foreach (var chunk in keys.Chunk(RowsPerFlush)) await CommitAsync(store, chunk);
        await store.FlushAsync();
        await store.CompactAsync();
        return keys;
    }

    private async Task WriteRowsAsync(LsmStore store)
    {
        for (var flush = 0; flush < Flushes; flush++)
        {
            await CommitAsync(store, Enumerable.Range(0, RowsPerFlush).Select(_ => RandomBytes(sizeof(long))));
            await store.FlushAsync();
            while (store.Statistics.Compaction.IsActive) await Task.Delay(10, stop);
        }
    }

    private void ReadRows(LsmStore store, List<byte[]> keys)
    {
        for (var count = 0; count < Gets; count++)
        {
            if (store.Get(keys[_random.Next(keys.Count)]) is null) throw new InvalidOperationException("A row is missing.");
        }
    }

    private Task<ulong> CommitAsync(LsmStore store, IEnumerable<byte[]> keys)
    {
        var batch = new WriteBatch();
        foreach (var key in keys) batch.Put(key, RandomBytes(ValueBytes));
        return store.CommitAsync(batch);
    }

    private byte[] RandomBytes(int count)
    {
        var bytes = new byte[count];
        _random.NextBytes(bytes);
        return bytes;
    }
}
