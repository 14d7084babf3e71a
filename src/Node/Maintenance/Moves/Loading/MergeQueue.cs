using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>The rows of a bulk load's chunk that take the ordinary write path, which merges them with the local records.</summary>
internal sealed class MergeQueue(IRecordWriter writer, bool isCopy = false)
{
    /// <summary>Enough writes to share their fsyncs, but few enough that a client's write does not queue long behind them.</summary>
    private const int ConcurrentWrites = 512;

    private readonly List<ReplicaStore> _writes = [];

    /// <inheritdoc cref="ReplicaStore.IsCopy"/>
    public bool IsCopy => isCopy;

    /// <summary>The size of the queued keys and records.</summary>
    public long Bytes { get; private set; }

    /// <summary>Queues a row without copying it.</summary>
    public void Add(ReadOnlyMemory<byte> rowKey, ReadOnlyMemory<byte> record, ulong purgeNumber)
    {
        _writes.Add(new ReplicaStore(RowKey.KeyOf(rowKey), record) { PurgeNumber = purgeNumber, IsCopy = isCopy });
        Bytes += rowKey.Length + record.Length;
    }

    /// <summary>Stores the queued rows durably, and empties the queue.</summary>
    /// <returns>The first rejection of a row because of its content; null if there was none.</returns>
    /// <exception cref="RefusalException">A store rejected a row for another reason.</exception>
    public async Task<ReplicaRefusal?> FlushAsync(CancellationToken cancellation)
    {
        ReplicaRefusal? rejection = null;
        foreach (var writes in _writes.Chunk(ConcurrentWrites))
        {
            var replies = await writer.StoreAllAsync(writes, long.MaxValue, cancellation).ConfigureAwait(false);
            // Changed means that a promise forbids storing a strong key's record. The caller settles that key.
            foreach (var refusal in replies.OfType<ReplicaRefusal>().Where(refusal => refusal.Reason != RefusalReason.Changed))
            {
                if (!RowDelivery.IsContentError(refusal)) throw new RefusalException(refusal);
                rejection ??= refusal;
            }
        }

        _writes.Clear();
        Bytes = 0;
        return rejection;
    }
}
