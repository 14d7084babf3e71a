using System.Buffers;
using AkkaKv.Node;

namespace AkkaKv.Cli;

/// <summary>Sends a backup's entries to the cluster in chunks, and checkpoints the position below which all are stored.</summary>
/// <remarks>
/// Chunks are sent concurrently but completed in order, so one token describes the progress. The memory holds one chunk that is being
/// filled and <see cref="ChunksInFlight"/> that are being sent.
/// </remarks>
/// <param name="chain">The backup.</param>
/// <param name="api">The cluster.</param>
/// <param name="id">The restore.</param>
/// <param name="prefix">Only keys with this prefix are sent.</param>
internal sealed class RestoreUpload(BackupChain chain, RestoreApi api, long id, byte[] prefix)
{
    /// <summary>Each owner writes a table for its share of a chunk, so small chunks would make many small tables.</summary>
    private const int ChunkBytes = 8 << 20;

    /// <summary>Bounds the duration of a chunk of small strong keys, which are written one by one.</summary>
    private const int ChunkEntries = 20_000;

    private const int ChunksInFlight = 3;

    private readonly Queue<(Task<RestoreChunkResponse> Stored, ArrayBufferWriter<byte> Entries, ulong LastToken)> _inFlight = new();
    private ulong _token;

    /// <summary>The share of the backup that has been read, from 0 to 1.</summary>
    public double Progress => (double)Volatile.Read(ref _token) / ulong.MaxValue;

    /// <summary>The keys that this run has restored.</summary>
    public long Keys { get; private set; }

    public long Expired { get; private set; }

    public long Locks { get; private set; }

    /// <summary>The size of the entries that the cluster has acknowledged.</summary>
    public long Bytes { get; private set; }

    /// <summary>Sends the entries from a token on, and completes once all are durable.</summary>
    public async Task RunAsync(ulong first, CancellationToken cancellation)
    {
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        try
        {
            var (chunk, entries) = (NewChunk(), 0);
            await foreach (var entry in chain.ReadAsync(first, ulong.MaxValue, stop.Token))
            {
                if (IsSelected(entry))
                {
                    if (entries == ChunkEntries || (entries > 0 && chunk.WrittenCount + entry.Encoded.Length > ChunkBytes))
                    {
                        var free = _inFlight.Count == ChunksInFlight ? await CompleteOldestAsync(stop.Token) : NewChunk();
                        Send(chunk, stop.Token);
                        (chunk, entries) = (free, 0);
                    }

                    chunk.Write(entry.Encoded.Span);
                    entries++;
                }

                Volatile.Write(ref _token, entry.Token);
            }

            if (_inFlight.Count == ChunksInFlight) await CompleteOldestAsync(stop.Token);
            if (entries > 0) Send(chunk, stop.Token);
            while (_inFlight.Count > 0) await CompleteOldestAsync(stop.Token);
            Volatile.Write(ref _token, ulong.MaxValue);
        }
        finally
        {
            await stop.CancelAsync();
            foreach (Task stored in _inFlight.Select(sent => sent.Stored))
                await stored.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    private static ArrayBufferWriter<byte> NewChunk() => new(ChunkBytes);

    private bool IsSelected(BackupEntry entry) => prefix.Length == 0 || entry.Rows.Any(row => row.Key.Span.StartsWith(prefix));

    private void Send(ArrayBufferWriter<byte> chunk, CancellationToken cancellation) =>
        _inFlight.Enqueue((api.WriteAsync(id, chunk.WrittenMemory, cancellation), chunk, _token));

    /// <summary>Waits for the oldest chunk, and returns its buffer for reuse.</summary>
    private async Task<ArrayBufferWriter<byte>> CompleteOldestAsync(CancellationToken cancellation)
    {
        var (stored, entries, lastToken) = _inFlight.Dequeue();
        var result = await stored;
        (Keys, Expired, Locks, Bytes) = (Keys + result.Keys, Expired + result.Expired, Locks + result.Locks, Bytes + entries.WrittenCount);
        if (lastToken < ulong.MaxValue) await api.CheckpointAsync(id, lastToken + 1, cancellation);
        entries.ResetWrittenCount();
        return entries;
    }
}
