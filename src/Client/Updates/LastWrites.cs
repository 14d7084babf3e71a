namespace AkkaKv.Protocol;

/// <summary>Keeps the <see cref="LastWrite"/> of the keys that a client has updated most recently. Thread-safe.</summary>
/// <remarks>
/// Writes are kept in a healthy cluster too: a response does not say whether a fallback node stored the write, and its replicas can fail
/// before the next update.
/// </remarks>
/// <param name="time">The client's clock.</param>
/// <param name="limitBytes">The memory above which the oldest writes are dropped.</param>
internal sealed class LastWrites(TimeProvider time, long limitBytes = 16 * 1024 * 1024)
{
    // Also the lock for _oldestFirst and _bytes.
    private readonly Dictionary<string, LinkedListNode<LastWrite>> _byKey = new(StringComparer.Ordinal);
    private readonly LinkedList<LastWrite> _oldestFirst = new();
    private long _bytes;

    public LastWrite? Find(string key)
    {
        lock (_byKey) return _byKey.GetValueOrDefault(key)?.Value;
    }

    /// <summary>Records an acknowledged write of an ordinary key.</summary>
    public void Add(string key, WriteRequest write, WriteDone response)
    {
        // The value may be the caller's array, and the contexts may be slices of large network buffers.
        var copy = write is Put put ? put with { Value = put.Value.ToArray(), Context = default, Condition = default } : null;
        var last = new LastWrite(key, copy, response.Context.ToArray(), time.GetTimestamp());
        lock (_byKey)
        {
            Remove(key);
            _byKey.Add(key, _oldestFirst.AddLast(last));
            _bytes += last.Bytes;
            while (_bytes > limitBytes) Remove(_oldestFirst.First!.Value.Key);
        }
    }

    public void Remove(string key)
    {
        lock (_byKey)
        {
            if (!_byKey.Remove(key, out var entry)) return;
            _oldestFirst.Remove(entry);
            _bytes -= entry.Value.Bytes;
        }
    }
}
