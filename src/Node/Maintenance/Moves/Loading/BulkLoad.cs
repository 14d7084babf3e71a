using System.Buffers;
using System.Collections.Immutable;
using AkkaKv.Protocol;
using AkkaKv.Storage;

namespace AkkaKv.Node;

/// <summary>Validates a source's rows, and distributes each chunk among the stores' tables and the ordinary write path.</summary>
/// <remarks>
/// A row goes into a table (<see cref="TableLoad"/>) only if storing it would simply copy its bytes. All other rows are merged by the
/// store's writer (<see cref="MergeQueue"/>), so the rules for versions, promises and dot epochs exist only there. A chunk is not atomic,
/// but merging is idempotent, so after a failure or a crash the whole chunk is loaded again.
/// </remarks>
internal sealed class BulkLoad(
    TokenRange range, int? onlyStore, int stores, ImmutableArray<IngestionTarget> targets, LoadLimits limits, MergeQueue merges,
    PurgeTable purges) : IBulkLoad
{
    private readonly TableLoad?[] _tables = new TableLoad?[targets.Length];
    private readonly ArrayBufferWriter<byte> _lastKey = new();
    private List<StrongRow> _strongRows = [];
    private int _rows;
    private long _bytes;

    /// <inheritdoc cref="IBulkLoader.Begin" path="/param[@name='arrivalEpoch']"/>
    public long? ArrivalEpoch { get; init; }

    /// <inheritdoc/>
    public bool IsFull =>
        merges.Bytes >= limits.MergeBytes || _bytes >= limits.TableBytes * stores || Array.Exists(_tables, table => table?.IsFull == true);

    /// <inheritdoc/>
    public void Add(ReadOnlySpan<byte> rowKey, ReadOnlyMemory<byte> record, ulong purgeNumber)
    {
        Validate(rowKey, _lastKey.WrittenSpan, range);
        _lastKey.ResetWrittenCount();
        _lastKey.Write(rowKey);
        _bytes += rowKey.Length + record.Length;
        var token = RowKey.TokenOf(rowKey);
        var store = StoreIndex.Of(token, stores);
        if (onlyStore is { } only && store != only) return;

        _rows++;
        try
        {
            // A node that receives a partition adopts its purge number with the first rows.
            purges.Adopt(token, purgeNumber);
            if (TableOf(store)?.TryAdd(rowKey, record.Span, purgeNumber) == true) return;
            if (StrongRow.Of(rowKey, record) is { } strong)
            {
                _strongRows.Add(strong);
                if (ArrivalEpoch is not null && TableOf(store)?.TryAddRegister(rowKey, record, purgeNumber) == true) return;
            }

            merges.Add(rowKey.ToArray(), record.ToArray(), purgeNumber);
        }
        catch (Exception e) when (IsDiskFailure(e))
        {
            throw DiskFailure(e);
        }
    }

    /// <inheritdoc/>
    public async Task<LoadedChunk> CommitAsync(CancellationToken cancellation)
    {
        try
        {
            foreach (var table in _tables.OfType<TableLoad>()) await table.CommitAsync(cancellation).ConfigureAwait(false);
        }
        catch (Exception e) when (IsDiskFailure(e))
        {
            throw DiskFailure(e);
        }
        finally
        {
            DisposeTables();
        }

        var rejection = await merges.FlushAsync(cancellation).ConfigureAwait(false);
        var chunk = new LoadedChunk(_lastKey.WrittenSpan.ToArray(), _rows, _bytes, _strongRows, rejection);
        (_rows, _bytes, _strongRows) = (0, 0, []);
        return chunk;
    }

    /// <inheritdoc/>
    public void Dispose() => DisposeTables();

    /// <exception cref="RefusalException">The row is not a record, is outside the range, or does not follow the previous one.</exception>
    public static void Validate(ReadOnlySpan<byte> rowKey, ReadOnlySpan<byte> previous, TokenRange range)
    {
        var error = rowKey.Length > WriteBatch.KeyLimitBytes || !RowKey.IsRecord(rowKey) ? "the source sent a row that is not a record"
            : !range.Contains(RowKey.TokenOf(rowKey)) ? "the source sent a row outside the requested range"
            : rowKey.SequenceCompareTo(previous) <= 0 ? "the source sent rows out of order"
            : null;
        if (error is not null) throw new RefusalException(new ReplicaRefusal(RefusalReason.Unreadable, error));
    }

    private TableLoad? TableOf(int store)
    {
        if (targets.IsEmpty) return null;
        return _tables[store] ??= new TableLoad(targets[store], range, ArrivalEpoch ?? targets[store].RingEpoch(), limits, merges);
    }

    private void DisposeTables()
    {
        foreach (var table in _tables) table?.Dispose();
        Array.Clear(_tables);
    }

    private static bool IsDiskFailure(Exception e) => e is IOException or StorageException or ObjectDisposedException;

    private static RefusalException DiskFailure(Exception e) => new(new ReplicaRefusal(
        RefusalReason.ReadOnly, $"the received rows cannot be written; check this node's disk and its free space: {e.Message}"));
}
