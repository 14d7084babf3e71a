using System.Buffers;
using AkkaKv.Node;

namespace AkkaKv.Cli;

/// <summary>Sends a backup's entries to the cluster in chunks. Each instance runs once.</summary>
/// <remarks>
/// Chunks are sent concurrently but completed in order, so one token describes the progress. The memory holds one chunk that is being
/// filled and <see cref="ChunksInFlight"/> that are being sent.
/// </remarks>
/// <param name="chain">The backup.</param>
/// <param name="options">Selects the entries.</param>
/// <param name="send">Sends a chunk.</param>
/// <param name="onProgress">Called with the token below which all entries have been acknowledged.</param>
internal sealed class RestoreUpload(
    BackupChain chain, RestoreOptions options, Func<ReadOnlyMemory<byte>, CancellationToken, Task<RestoreChunkResponse>> send,
    Func<ulong, CancellationToken, Task> onProgress)
{
    /// <summary>Each owner writes a table for its share of a chunk, so small chunks would make many small tables.</summary>
    private const int ChunkBytes = 8 << 20;

    private const int ChunksInFlight = 3;

    private readonly Queue<(Task<RestoreChunkResponse> Stored, ArrayBufferWriter<byte> Entries, ulong LastToken)> _inFlight = new();
    private ulong _lastAdded;
    private ulong _lastAcknowledged = options.Span.First;

    public Func<BackupEntry, bool> Selects { get; init; } = options.Selects;

    /// <summary>The part of the span that the cluster has acknowledged, from 0 to 1.</summary>
    public double Progress => options.Span.FractionAt(Volatile.Read(ref _lastAcknowledged));

    /// <summary>What the cluster has acknowledged.</summary>
    public RestoreTotals Totals { get; private set; } = new();

    /// <summary>Like <see cref="RunAsync"/>, but shows the progress, which ends with a verb such as "restored".</summary>
    public Task ShowAsync(Terminal terminal, bool isJson, string verb, CancellationToken cancellation) => BackupDisplay.FollowAsync(
        terminal,
        isJson,
        RunAsync(cancellation),
        () => (Progress, $"{RestoreReport.Keys(Totals.Keys)}, {Units.Bytes(Totals.Bytes)} {verb}"));

    /// <summary>Completes once all entries are acknowledged.</summary>
    public async Task RunAsync(CancellationToken cancellation)
    {
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        try
        {
            var (chunk, entries) = (NewChunk(), 0);
            await foreach (var entry in chain.ReadAsync(options.Span.First, options.Span.Last, stop.Token))
            {
                if (!Selects(entry)) continue;
                if (entries == options.ChunkEntries || (entries > 0 && chunk.WrittenCount + entry.Encoded.Length > ChunkBytes))
                {
                    var free = _inFlight.Count == ChunksInFlight ? await CompleteOldestAsync(stop.Token) : NewChunk();
                    Send(chunk, stop.Token);
                    (chunk, entries) = (free, 0);
                }

                chunk.Write(entry.Encoded.Span);
                (entries, _lastAdded) = (entries + 1, entry.Token);
            }

            if (_inFlight.Count == ChunksInFlight) await CompleteOldestAsync(stop.Token);
            if (entries > 0) Send(chunk, stop.Token);
            while (_inFlight.Count > 0) await CompleteOldestAsync(stop.Token);
            Volatile.Write(ref _lastAcknowledged, options.Span.Last);
        }
        finally
        {
            await stop.CancelAsync();
            foreach (Task stored in _inFlight.Select(sent => sent.Stored))
                await stored.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    private static ArrayBufferWriter<byte> NewChunk() => new(ChunkBytes);

    private void Send(ArrayBufferWriter<byte> chunk, CancellationToken cancellation) =>
        _inFlight.Enqueue((send(chunk.WrittenMemory, cancellation), chunk, _lastAdded));

    /// <summary>Waits for the oldest chunk, and returns its buffer for reuse.</summary>
    private async Task<ArrayBufferWriter<byte>> CompleteOldestAsync(CancellationToken cancellation)
    {
        var (stored, entries, lastToken) = _inFlight.Dequeue();
        Totals = Totals.Add(await stored, entries.WrittenCount);
        Volatile.Write(ref _lastAcknowledged, lastToken);
        if (lastToken < ulong.MaxValue) await onProgress(lastToken + 1, cancellation);
        entries.ResetWrittenCount();
        return entries;
    }
}
