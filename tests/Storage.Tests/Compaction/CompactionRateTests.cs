using AkkaKv.Testing;

namespace AkkaKv.Storage.Tests;

public sealed class CompactionRateTests
{
    private const int Values = 9;
    private const int ValueBytes = 32 << 10;
    private const int BytesPerSecond = 64 << 10;

    /// <summary>
    /// The clock advances 250 ms each time the compaction thread reads it. An unthrottled compaction reads it at most three times per 64
    /// KiB; a throttled one keeps reading it until the second allotted to those bytes has passed.
    /// </summary>
    [Fact]
    public async Task Compaction_should_respect_its_rate_limit()
    {
        var clock = new AskedClock();
        var options = new StorageOptions
        {
            LevelZeroTables = int.MaxValue,
            CompactionBytesPerSecond = BytesPerSecond,
            BlockBytes = ValueBytes,
        };
        await using var store = LsmStore.Open(Rows.Directory, options, new FaultInjectionFileSystem(), clock);
        for (var i = 0; i < Values; i++)
            await store.PutAsync($"{i}", new string('x', ValueBytes));
        await store.FlushAsync();
        clock.Start();

        await store.CompactAsync();

        // Four 64 KiB chunks are throttled, with a burst allowance of 100 ms.
        Assert.InRange(clock.Elapsed, TimeSpan.FromSeconds(3.9), TimeSpan.FromSeconds(9));
        Assert.Equal(Values, store.ScanAll().Count);
    }

    private sealed class AskedClock : TimeProvider
    {
        private const long Step = TimeSpan.TicksPerSecond / 4;
        private long _now;
        private long _started;

        public TimeSpan Elapsed => TimeSpan.FromTicks(Volatile.Read(ref _now) - _started);

        public override long TimestampFrequency => TimeSpan.TicksPerSecond;

        public void Start() => _started = Volatile.Read(ref _now);

        public override long GetTimestamp() => Thread.CurrentThread.Name?.StartsWith("compaction") == true
            ? Interlocked.Add(ref _now, Step)
            : Volatile.Read(ref _now);
    }
}
