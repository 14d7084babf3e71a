namespace AkkaKv.Protocol;

/// <summary>The cache keys that a sloppy quorum has recently found without a confirmed entry. Thread-safe.</summary>
/// <remarks>An unreachable replica may have an entry for such a key, which the caller's next write must not replace.</remarks>
/// <param name="time">The clock.</param>
/// <param name="keyLimit">The maximum number of keys.</param>
internal sealed class UnconfirmedMisses(TimeProvider time, int keyLimit = 250_000)
{
    /// <summary>Longer than a web request takes from loading its session to storing it.</summary>
    public static readonly TimeSpan Lifetime = TimeSpan.FromMinutes(5);

    /// <summary>Guards the fields below.</summary>
    private readonly Lock _gate = new();
    private readonly Dictionary<ReadOnlyMemory<byte>, LinkedListNode<Miss>> _byKey = new(KeyComparer.Instance);
    private readonly LinkedList<Miss> _oldestFirst = [];

    /// <summary>Records the context of a key's latest read. Returns false if there is no room for the key.</summary>
    public bool TryAdd(ReadOnlyMemory<byte> key, ReadOnlyMemory<byte> context)
    {
        lock (_gate)
        {
            Remove(key);
            if (_byKey.Count >= keyLimit) return false;
            // The context may be a slice of a whole response.
            _byKey[key] = _oldestFirst.AddLast(new Miss(key, context.ToArray(), time.GetTimestamp()));
            return true;
        }
    }

    /// <summary>The context of the key's latest read; null unless that was an unconfirmed miss.</summary>
    public byte[]? ContextOf(ReadOnlyMemory<byte> key)
    {
        lock (_gate)
        {
            RemoveExpired();
            return _byKey.GetValueOrDefault(key)?.Value.Context;
        }
    }

    public void Remove(ReadOnlyMemory<byte> key)
    {
        lock (_gate)
        {
            RemoveExpired();
            if (_byKey.Remove(key, out var miss)) _oldestFirst.Remove(miss);
        }
    }

    private void RemoveExpired()
    {
        while (_oldestFirst.First is { Value: var oldest } && time.GetElapsedTime(oldest.ReadAt) >= Lifetime)
        {
            _byKey.Remove(oldest.Key);
            _oldestFirst.RemoveFirst();
        }
    }

    private readonly record struct Miss(ReadOnlyMemory<byte> Key, byte[] Context, long ReadAt);
}
