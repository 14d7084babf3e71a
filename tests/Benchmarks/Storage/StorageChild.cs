using System.Diagnostics;
using System.Text.Json;

namespace AkkaKv.Benchmarks;

/// <summary>Runs one workload and prints each measurement as a line of JSON. The same code runs for every system.</summary>
internal sealed class StorageChild(ChildRequest request)
{
    private const int WarmUpRows = 200_000;
    private const int PacedRowsPerSecond = 10_000;
    private const int PacedBatchRows = 100;

    private readonly BenchmarkData _data = new(request.Rows, request.ValueBytes);

    public static async Task<int> RunAsync(ChildRequest request)
    {
        var child = new StorageChild(request);
        await (request.Work switch
        {
            Workloads.RandomFill => child.FillAsync(isRandom: true),
            Workloads.SequentialFill => child.FillAsync(isRandom: false),
            Workloads.SyncedOne => child.SyncedWritesAsync(writers: 1),
            Workloads.SyncedMany => child.SyncedWritesAsync(writers: 64),
            Workloads.ReadInCache => child.ReadAsync(isPresent: true, isCached: true, isWriting: false),
            Workloads.ReadOutOfCache => child.ReadAsync(isPresent: true, isCached: false, isWriting: false),
            Workloads.MissingRead => child.ReadAsync(isPresent: false, isCached: true, isWriting: false),
            Workloads.ReadWhileWriting => child.ReadAsync(isPresent: true, isCached: true, isWriting: true),
            Workloads.Scan => child.ScanAsync(),
            Workloads.WriteUntilKilled => child.WriteUntilKilledAsync(),
            Workloads.OpenAfterKill => child.OpenAsync(),
            _ => throw new ArgumentException($"Unknown workload '{request.Work}'."),
        });
        return 0;
    }

    private IPeer Open(string? directory = null) => Peers.Open(
        request.System, new PeerOptions(directory ?? request.Directory, request.CacheBytes, BenchmarkData.KeyBytes + request.ValueBytes));

    /// <summary>Writes every key once in synced batches from one writer, then flushes and waits for compaction to finish.</summary>
    private async Task FillAsync(bool isRandom)
    {
        await WarmUpAsync();
        using var meter = new ProcessMeter();
        await using (var peer = Open())
        {
            var started = Stopwatch.GetTimestamp();
            await WriteRowsAsync(peer, 0, _data.Rows, isRandom, request.BatchRows);
            PrintRate(request.Work, _data.Rows, started);
            Print("allocated per row", (double)meter.AllocatedBytes / _data.Rows, "B", false);
            Print("longest GC pause", meter.LongestPause.TotalMilliseconds, "ms", false);

            started = Stopwatch.GetTimestamp();
            await peer.FlushAsync();
            await ProcessMeter.SettleAsync(Quiet());
            Print("time until compaction is idle", (Stopwatch.GetElapsedTime(started) - Quiet()).TotalSeconds, "s", false);
        }

        Print("write amplification", (double)meter.WrittenBytes / _data.UserBytes, "x", false);
        Print("bytes on disk", ProcessMeter.DirectoryBytes(request.Directory) / 1e6, "MB", false);
        Print("peak memory", ProcessMeter.PeakMemoryBytes / 1e6, "MB", false);
    }

    private async Task SyncedWritesAsync(int writers)
    {
        await WarmUpAsync();
        using var meter = new ProcessMeter();
        await using var peer = Open();
        var latencies = LatencyHistogram.Create();
        var written = 0L;
        var started = Stopwatch.GetTimestamp();

        // Each writer starts on a dedicated thread. It stays there if the engine's calls block, and otherwise continues wherever its task
        // completes.
        await Task.WhenAll(Enumerable.Range(0, writers).Select(writer =>
            Task.Factory.StartNew(() => WriteAsync(writer), TaskCreationOptions.LongRunning).Unwrap()));
        PrintRate(request.Work, written, started);
        Print("p99", latencies.MillisecondsAt(0.99), "ms", false);
        Print("allocated per row", (double)meter.AllocatedBytes / written, "B", false);

        async Task WriteAsync(int writer)
        {
            var batch = peer.NewBatch();
            var (key, value) = (new byte[BenchmarkData.KeyBytes], new byte[request.ValueBytes]);
            var random = new Random(writer);
            while (Stopwatch.GetElapsedTime(started) < request.Duration)
            {
                var begun = Stopwatch.GetTimestamp();
                Fill(batch, random.Next(_data.Rows), key, value);
                await batch.WriteSyncedAsync().ConfigureAwait(false);
                latencies.RecordLatency(Stopwatch.GetElapsedTime(begun));
                Interlocked.Increment(ref written);
            }
        }
    }

    private async Task ReadAsync(bool isPresent, bool isCached, bool isWriting)
    {
        await using var peer = Open();
        if (isCached)
            peer.ScanAll();
        await ReadForAsync(peer, isPresent, request.Duration / 4);

        using var meter = new ProcessMeter();
        using var stop = new CancellationTokenSource();
        var writing = isWriting ? Task.Run(() => WritePacedAsync(peer, stop.Token), CancellationToken.None) : Task.FromResult(0L);
        var started = Stopwatch.GetTimestamp();
        var reads = await ReadForAsync(peer, isPresent, request.Duration);
        PrintRate(request.Work, reads, started);
        await stop.CancelAsync();
        var written = await writing;

        Print("allocated per read", (double)meter.AllocatedBytes / reads, "B", false);
        Print("longest GC pause", meter.LongestPause.TotalMilliseconds, "ms", false);
        Print("peak memory", ProcessMeter.PeakMemoryBytes / 1e6, "MB", false);
        if (isWriting)
            Print("concurrent writes", written / request.Seconds, "rows/s", true);
    }

    private async Task<long> ReadForAsync(IPeer peer, bool isPresent, TimeSpan duration)
    {
        var started = Stopwatch.GetTimestamp();
        var counts = await Task.WhenAll(Enumerable.Range(0, request.Threads).Select(thread =>
            Task.Factory.StartNew(() => Read(thread), TaskCreationOptions.LongRunning)));
        return counts.Sum();

        long Read(int thread)
        {
            var (key, expected) = (new byte[BenchmarkData.KeyBytes], new byte[request.ValueBytes]);
            var random = new Random(thread + 1);
            var reads = 0L;
            while (Stopwatch.GetElapsedTime(started) < duration)
            {
                for (var i = 0; i < 64; i++, reads++)
                    ReadOne(peer, random.Next(_data.Rows), isPresent, key, expected, isCompared: i == 0);
            }

            return reads;
        }
    }

    private void ReadOne(IPeer peer, int row, bool isPresent, byte[] key, byte[] expected, bool isCompared)
    {
        if (isPresent)
            BenchmarkData.Key(row, key);
        else
            BenchmarkData.MissingKey(row, key);

        var value = peer.Get(key);
        if (value.HasValue != isPresent || (isPresent && value!.Value.Length != request.ValueBytes))
            throw new InvalidDataException($"row {row} does not match the written value");
        if (!isCompared || !isPresent)
            return;

        _data.Value(row, expected);
        if (!value!.Value.Span.SequenceEqual(expected))
            throw new InvalidDataException($"row {row} does not match the written value");
    }

    /// <summary>Writes at a fixed rate, so that an engine with faster writes is not penalized with slower reads.</summary>
    private async Task<long> WritePacedAsync(IPeer peer, CancellationToken stop)
    {
        var batch = peer.NewBatch();
        var (key, value) = (new byte[BenchmarkData.KeyBytes], new byte[request.ValueBytes]);
        var random = new Random(99);
        using var timer = new PeriodicTimer(TimeSpan.FromSeconds((double)PacedBatchRows / PacedRowsPerSecond));
        var written = 0L;
        while (!stop.IsCancellationRequested)
        {
            for (var i = 0; i < PacedBatchRows; i++, written++)
                Fill(batch, random.Next(_data.Rows), key, value);
            await batch.WriteSyncedAsync();
            await timer.WaitForNextTickAsync(CancellationToken.None);
        }

        return written;
    }

    private async Task ScanAsync()
    {
        await using var peer = Open();
        peer.ScanAll();
        var scans = 0;
        var started = Stopwatch.GetTimestamp();
        for (; scans == 0 || Stopwatch.GetElapsedTime(started) < request.Duration; scans++)
        {
            if (peer.ScanAll() is var (rows, bytes) && (rows != _data.Rows || bytes != _data.UserBytes))
                throw new InvalidDataException($"a scan returned {rows} rows and {bytes} bytes");
        }

        PrintRate(request.Work, (long)scans * _data.Rows, started);
    }

    /// <summary>Rewrites a tenth of the rows, reports that, and waits to be killed.</summary>
    private async Task WriteUntilKilledAsync()
    {
        await using var peer = Open();
        await WriteRowsAsync(peer, 0, Math.Max(1, _data.Rows / 10), isRandom: true, request.BatchRows);
        Console.WriteLine(StorageSuite.ReadyToBeKilled);
        await Task.Delay(Timeout.Infinite);
    }

    private async Task OpenAsync()
    {
        var started = Stopwatch.GetTimestamp();
        await using var peer = Open();
        ReadOne(
            peer, _data.Shuffled(0), isPresent: true, new byte[BenchmarkData.KeyBytes], new byte[request.ValueBytes], isCompared: true);
        Print(null, Stopwatch.GetElapsedTime(started).TotalMilliseconds, "ms", false);
    }

    /// <summary>Warms up the JIT in a separate directory before anything is measured.</summary>
    private async Task WarmUpAsync()
    {
        var directory = request.Directory + "-warm";
        await using (var peer = Open(directory))
        {
            await WriteRowsAsync(peer, 0, Math.Min(WarmUpRows, _data.Rows), isRandom: true, request.BatchRows);
            await peer.FlushAsync();
        }

        Directory.Delete(directory, recursive: true);
    }

    private async Task WriteRowsAsync(IPeer peer, int from, int until, bool isRandom, int batchRows)
    {
        var batch = peer.NewBatch();
        var (key, value) = (new byte[BenchmarkData.KeyBytes], new byte[request.ValueBytes]);
        for (var place = from; place < until;)
        {
            for (var end = Math.Min(until, place + batchRows); place < end; place++)
                Fill(batch, isRandom ? _data.Shuffled(place) : place, key, value);
            await batch.WriteSyncedAsync();
        }
    }

    private void Fill(IPeerBatch batch, int row, byte[] key, byte[] value)
    {
        BenchmarkData.Key(row, key);
        _data.Value(row, value);
        batch.Put(key, value);
    }

    private TimeSpan Quiet() => TimeSpan.FromSeconds(Math.Min(1, request.Seconds));

    private static void PrintRate(string workload, long count, long started) =>
        PrintFigure(new Figure(workload, count / Stopwatch.GetElapsedTime(started).TotalSeconds, "rows/s", MoreIsBetter: true));

    private void Print(string? aspect, double value, string unit, bool moreIsBetter) =>
        PrintFigure(new Figure(aspect is null ? request.Work : $"{request.Work}: {aspect}", value, unit, moreIsBetter));

    private static void PrintFigure(Figure figure) => Console.WriteLine(JsonSerializer.Serialize(figure));
}
