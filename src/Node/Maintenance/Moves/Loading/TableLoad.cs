using System.Runtime.InteropServices;
using AkkaKv.Protocol;
using AkkaKv.Storage;

namespace AkkaKv.Node;

/// <summary>One store's share of a bulk load's chunk, which is ingested as one table.</summary>
/// <remarks>
/// <para><b>Outline:</b></para>
/// <code>
/// buffer rows until there are enough for a table; if there never are, merge them instead
/// write the rows whose keys the store lacks; skip identical rows, and merge the others
/// sync the table
/// durably add its keys to the key index                                        KeyIndex
/// durably mark its blocks of Merkle tree leaves as doubtful                    LeafTable
/// commit it between two of the store's rounds                                  StoreReplica
/// merge the rows that concurrent writes have shadowed, and add the others to the leaves
/// </code>
/// <para>A crash leaves either no table or the whole table, and its leaves are then recomputed from the rows. The caller has not saved its
/// progress yet, so it loads the chunk again, which merges any shadowed rows.</para>
/// </remarks>
/// <param name="target">The store.</param>
/// <param name="range">The tokens of the load.</param>
/// <param name="ringEpoch">The store rejects the table if the partition has changed since this ring.</param>
/// <param name="limits">The table's size limits.</param>
/// <param name="merges">Receives the rows that must be merged after all.</param>
internal sealed class TableLoad(IngestionTarget target, TokenRange range, long ringEpoch, LoadLimits limits, MergeQueue merges)
    : IDisposable
{
    private readonly TokenMap<PurgeState> _purgesAtStart = target.Merge.Purges.Current;
    private readonly List<(byte[] RowKey, byte[] Record, ulong Hash, KeyLifetime Lifetime)> _buffered = [];

    /// <summary>The changes to the leaves. Rows arrive in token order, so there is about one entry per leaf or subleaf.</summary>
    private readonly List<LeafDelta> _leafDeltas = [];

    /// <summary>Subleaves can become finer before the commit, so their changes are kept at the finest resolution.</summary>
    private readonly int _subleafBits = target.Leaves?.SubleafCount > 0 ? TreeQuery.MaximumSubleafBits : 0;

    private readonly BulkKeys _keys = new() { Indexes = target.Keys?.Declared ?? [] };
    private IIngestion? _ingestion;
    private bool _isUnavailable;
    private byte[]? _firstAddedKey;
    private TokenRange _tokens;
    private ulong _purgeNumber = ulong.MaxValue;
    private int _rows;
    private long _bytes;

    public bool IsFull => _bytes >= limits.TableBytes || _rows >= limits.TableRows || _keys.ByteSize >= limits.KeyBytes;

    /// <summary>Accepts a row whose record is plain, which a strong key's never is. Returns false if the caller must merge it.</summary>
    public bool TryAdd(ReadOnlySpan<byte> rowKey, ReadOnlySpan<byte> record, ulong purgeNumber)
    {
        var entries = default(PlainRecord.EntryBuffer);
        if (_isUnavailable || !PlainRecord.TryRead(record, entries, out var plain)) return false;
        if (!target.Merge.IsOverwrite(RowKey.TokenOf(rowKey), stored: [], plain)) return false;
        return TryAdd(rowKey, record, plain.Hash(rowKey[RowKey.TokenBytes..]), KeyLifetime.Of(plain), purgeNumber);
    }

    /// <summary>Accepts a strong key's row for a new owner of the partition. Returns false if the caller must merge it.</summary>
    public bool TryAddRegister(ReadOnlySpan<byte> rowKey, ReadOnlyMemory<byte> record, ulong purgeNumber)
    {
        if (_isUnavailable || RegisterAcceptor.FirstCopyOf(record) is not { } copy) return false;
        var hash = RecordHashReader.Hash(copy, rowKey[RowKey.TokenBytes..]);
        return TryAdd(rowKey, copy.Span, hash, KeyLifetime.Of(RecordOutline.Of(copy.Span)), purgeNumber);
    }

    /// <summary>Ingests the table. The chunk is durable once the merge queue has been flushed too.</summary>
    /// <exception cref="RefusalException">The store rejected the table.</exception>
    public async Task CommitAsync(CancellationToken cancellation)
    {
        DrainBuffer();
        if (_ingestion is null) return;

        // Commit even an empty table: the skipped rows count as stored, so the store must not have dropped them, or be about to.
        _ingestion.Finish();
        cancellation.ThrowIfCancellationRequested();
        using (target.Keys?.AddBulk(_keys)) await InstallAsync(_ingestion, cancellation).ConfigureAwait(false);

        // Peers recognize a restored backup by its lower sequence number, which only a logged write advances.
        if (_firstAddedKey is not null) await SendAsync(new RewriteRequest(_firstAddedKey), cancellation).ConfigureAwait(false);
    }

    public void Dispose() => _ingestion?.Dispose();

    private bool TryAdd(ReadOnlySpan<byte> rowKey, ReadOnlySpan<byte> record, ulong hash, KeyLifetime lifetime, ulong purgeNumber)
    {
        // Only the ordinary write path logs a change.
        if (!merges.IsCopy && target.Changes is { IsActive: true } changes && changes.IsWatched(rowKey[RowKey.TokenBytes..].ToArray()))
            return false;
        var token = RowKey.TokenOf(rowKey);
        _tokens = new TokenRange(_rows++ == 0 ? token : _tokens.First, token);
        _purgeNumber = Math.Min(_purgeNumber, purgeNumber);
        _bytes += rowKey.Length + record.Length;
        if (_ingestion is not null) return TryIngest(rowKey, record, hash, lifetime);

        _buffered.Add((rowKey.ToArray(), record.ToArray(), hash, lifetime));
        if (_bytes < limits.MinimumTableBytes) return true;
        _ingestion = target.TryBegin(_buffered[0].RowKey, RowKey.EndOf(range.Last));
        _isUnavailable = _ingestion is null;
        DrainBuffer();
        return true;
    }

    private void DrainBuffer()
    {
        foreach (var (rowKey, record, hash, lifetime) in _buffered)
        {
            if (_ingestion is null || !TryIngest(rowKey, record, hash, lifetime)) merges.Add(rowKey, record, _purgeNumber);
        }

        _buffered.Clear();
    }

    private bool TryIngest(ReadOnlySpan<byte> rowKey, ReadOnlySpan<byte> record, ulong hash, KeyLifetime lifetime)
    {
        var outcome = _ingestion!.Add(rowKey, record);
        if (outcome != IngestionOutcome.Added) return outcome == IngestionOutcome.Unchanged;
        _firstAddedKey ??= rowKey.ToArray();
        if (lifetime.IsIndexed) _keys.Add(rowKey, lifetime, record);
        ToggleInLeaves(rowKey, hash);
        return true;
    }

    private async Task InstallAsync(IIngestion ingestion, CancellationToken cancellation)
    {
        var leaves = _firstAddedKey is null ? null : target.Leaves;
        leaves?.Ingesting(_tokens);
        try
        {
            var request = new IngestRequest(ingestion, _tokens, _purgeNumber, _purgesAtStart)
            {
                Keys = merges.IsCopy ? [] : _keys.Keys,
            };
            await SendAsync(request, cancellation).ConfigureAwait(false);
            foreach (var row in ingestion.ReadShadowedRows())
            {
                ToggleInLeaves(row.Key.Span, RecordHashReader.Hash(row.Value, RowKey.KeyOf(row.Key).Span));
                merges.Add(row.Key, row.Value, _purgeNumber);
            }
        }
        catch
        {
            // After a timeout, the store may still commit the table. Prevent that before the leaves can be recomputed.
            ingestion.Dispose();
            leaves?.IngestionFailed(_tokens);
            throw;
        }

        leaves?.Ingested(_tokens, _leafDeltas, _bytes);
    }

    private async Task SendAsync(ReplicaRequest request, CancellationToken cancellation)
    {
        if (await target.Send(request, ringEpoch, cancellation).ConfigureAwait(false) is ReplicaRefusal refusal)
            throw new RefusalException(refusal);
    }

    /// <summary>Adds a record's hash to its leaf, or removes it again. A leaf is an XOR of hashes, so both are the same.</summary>
    private void ToggleInLeaves(ReadOnlySpan<byte> rowKey, ulong hash)
    {
        if (target.Leaves?.Shape.Divided(_subleafBits) is not { } shape) return;
        var token = RowKey.TokenOf(rowKey);
        if (_leafDeltas.Count == 0 || shape.LeafOf(_leafDeltas[^1].Token) != shape.LeafOf(token))
            _leafDeltas.Add(new LeafDelta(token, Hash: 0, SelectsSubleaf: _subleafBits > 0));
        ref var last = ref CollectionsMarshal.AsSpan(_leafDeltas)[^1];
        last = last with { Hash = last.Hash ^ hash };
    }
}
