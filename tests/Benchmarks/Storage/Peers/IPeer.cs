namespace AkkaKv.Benchmarks;

/// <summary>The common interface of the storage engines. Workloads must not depend on the implementation.</summary>
internal interface IPeer : IAsyncDisposable
{
    /// <summary>Creates a reusable batch for one writer.</summary>
    IPeerBatch NewBatch();

    /// <summary>The value, or null.</summary>
    ReadOnlyMemory<byte>? Get(byte[] key);

    /// <summary>Reads every row in order. Returns the row count and the total size of keys and values.</summary>
    (long Rows, long Bytes) ScanAll();

    /// <summary>Flushes memory to tables. Background compaction may continue afterward.</summary>
    Task FlushAsync();
}

/// <summary>Rows that are written with one call.</summary>
internal interface IPeerBatch
{
    void Put(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value);

    /// <summary>Completes when the rows survive a power loss, and empties the batch.</summary>
    ValueTask WriteSyncedAsync();
}

/// <summary>The options common to all engines.</summary>
/// <param name="Directory">The data directory.</param>
/// <param name="CacheBytes">The size of the block cache.</param>
/// <param name="RowBytes">Bytes of a key and its value, for systems that count rows instead of bytes.</param>
internal sealed record PeerOptions(string Directory, long CacheBytes, int RowBytes)
{
    public const int MemtableBytes = 64 << 20;
    public const int Memtables = 3;
    public const int BloomBitsPerKey = 10;
    public const int BlockBytes = 4 << 10;
    public const int RestartInterval = 16;
}

internal static class Peers
{
    public const string AkkaKv = "AkkaKv";

    public static IReadOnlyList<string> Names { get; } = [AkkaKv, "RocksDB"];

    public static IPeer Open(string name, PeerOptions options) => name switch
    {
        AkkaKv => new AkkaKvPeer(options),
        "RocksDB" => new RocksDbPeer(options),
        _ => throw new ArgumentException($"Unknown system '{name}'."),
    };

    public static string Describe(string name) => name == AkkaKv ? AkkaKvPeer.Options : RocksDbPeer.Options;
}
