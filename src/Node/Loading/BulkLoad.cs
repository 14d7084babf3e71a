using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Buffers a chunk of rows and merges them through the ordinary write path.</summary>
internal sealed class BulkLoad(TokenRange range, int? onlyStore, int stores, IRecordWriter writer, PurgeTable purges) : IBulkLoad
{
    private const int ConcurrentWrites = 512;
    private const int LimitBytes = 4 << 20;

    private readonly List<ReplicaStore> _writes = [];
    private byte[] _lastKey = [];
    private long _bytes;

    /// <inheritdoc/>
    public bool IsFull => _bytes >= LimitBytes;

    /// <inheritdoc/>
    public void Add(ReadOnlySpan<byte> rowKey, ReadOnlyMemory<byte> record, ulong purgeNumber)
    {
        if (!RowKey.IsRecord(rowKey) || !range.Contains(RowKey.TokenOf(rowKey)) || rowKey.SequenceCompareTo(_lastKey) <= 0)
            throw new RepairException(new ReplicaRefusal(RefusalReason.Unreadable, "the source sent an invalid row"));
        (_lastKey, _bytes) = (rowKey.ToArray(), _bytes + rowKey.Length + record.Length);
        purges.Adopt(RowKey.TokenOf(rowKey), purgeNumber);
        if (onlyStore is null || onlyStore == StoreIndex.Of(RowKey.TokenOf(rowKey), stores))
            _writes.Add(new ReplicaStore(RowKey.KeyOf(_lastKey), record.ToArray()) { PurgeNumber = purgeNumber });
    }

    /// <inheritdoc/>
    public async Task<LoadedChunk> CommitAsync(CancellationToken cancellation)
    {
        ReplicaRefusal? rejection = null;
        foreach (var writes in _writes.Chunk(ConcurrentWrites))
        {
            var replies = await Task.WhenAll(writes.Select(write => writer.StoreAsync(write, long.MaxValue, cancellation)))
                .ConfigureAwait(false);
            foreach (var refusal in replies.OfType<ReplicaRefusal>().Where(refusal => refusal.Reason != RefusalReason.Changed))
                rejection = RowDelivery.IsContentError(refusal) ? rejection ?? refusal : throw new RepairException(refusal);
        }

        var strong = _writes.Where(write => RegisterCodec.IsRegister(write.Record)).Select(write => write.Key);
        var chunk = new LoadedChunk(_lastKey, _writes.Count, _bytes, [.. strong], rejection);
        _writes.Clear();
        _bytes = 0;
        return chunk;
    }

    /// <inheritdoc/>
    public void Dispose() => _writes.Clear();
}
