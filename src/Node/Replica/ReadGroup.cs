using AkkaKv.Protocol;
using AkkaKv.Storage;

namespace AkkaKv.Node;

/// <summary>Reads that arrived in one message and are looked up together, so that their CPU cache misses overlap.</summary>
/// <remarks>Holds at most <see cref="Limit"/> reads. Not thread-safe.</remarks>
internal sealed class ReadGroup(IStorageEngine engine)
{
    /// <summary>Larger groups are no faster.</summary>
    public const int Limit = 16;

    private readonly (ulong Number, ReplicaRead Read, byte[] RowKey)[] _reads = new (ulong, ReplicaRead, byte[])[Limit];
    private readonly ReadOnlyMemory<byte>[] _keys = new ReadOnlyMemory<byte>[Limit];
    private readonly MemoryRow[] _rows = new MemoryRow[Limit];

    public int Count { get; private set; }

    public void Add(ulong number, ReplicaRead read)
    {
        Invariant.Assert(Count < Limit);
        var rowKey = RowKey.Of(read.Key.Span);
        _reads[Count] = (number, read, rowKey);
        _keys[Count++] = rowKey;
    }

    /// <summary>Looks up all reads and empties the group.</summary>
    /// <param name="onLookedUp">
    /// Called for each read, in order, with its correlation ID, the request, its row key, the lookup result, and the exception if any.
    /// </param>
    public void LookUp(Action<ulong, ReplicaRead, byte[], MemoryRow, Exception?> onLookedUp)
    {
        var isTogether = Count > 1 && TryLookUpTogether();
        for (var index = 0; index < Count; index++)
        {
            var (number, read, rowKey) = _reads[index];
            var (row, failure) = isTogether ? (_rows[index], null) : LookUp(rowKey);
            onLookedUp(number, read, rowKey, row, failure);
            (_reads[index], _keys[index], _rows[index]) = (default, default, default);
        }

        Count = 0;
    }

    private bool TryLookUpTogether()
    {
        try
        {
            engine.TryGetFromMemory(_keys.AsSpan(0, Count), _rows);
            return true;
        }
        catch (Exception)
        {
            // The exception does not identify the failing row, so look up each row separately.
            return false;
        }
    }

    private (MemoryRow Row, Exception? Failure) LookUp(byte[] rowKey)
    {
        try
        {
            return (new MemoryRow(engine.TryGetFromMemory(rowKey, out var value), value), null);
        }
        catch (Exception e)
        {
            return (default, e);
        }
    }
}
