using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>
/// A promise that a majority of a key's replicas has made to this process. It lets the key's next write skip the prepare phase, so it takes
/// one round trip instead of two.
/// </summary>
/// <param name="RingEpoch">The ring under which the promise was made. It becomes void when the replica set changes.</param>
/// <param name="Ballot">The promised ballot.</param>
/// <param name="Register">The register that the replicas agreed on. They hold nothing newer.</param>
internal sealed record RegisterPromise(long RingEpoch, Ballot Ballot, Register Register);

/// <summary>Caches the promises of keys with no in-flight request. When the cache is full, the oldest entries are evicted.</summary>
/// <remarks>
/// A promise is good for one proposal, whatever its outcome, because a second proposal under the same ballot could carry a different value.
/// Using a promise therefore removes it.
/// </remarks>
/// <param name="limitBytes">The maximum total size of keys and registers.</param>
internal sealed class RegisterPromises(long limitBytes)
{
    /// <summary>The approximate overhead of an entry, excluding key and value.</summary>
    private const int EntryBytes = 256;

    private readonly Dictionary<byte[], LinkedListNode<(byte[] RowKey, RegisterPromise Promise)>> _byKey = new(RowKeyComparer.Instance);
    private readonly LinkedList<(byte[] RowKey, RegisterPromise Promise)> _byAge = [];
    private long _bytes;

    public int Count => _byKey.Count;

    /// <summary>Caches a promise, replacing any earlier one for the key.</summary>
    public void Keep(byte[] rowKey, RegisterPromise promise)
    {
        Take(rowKey);
        _byKey.Add(rowKey, _byAge.AddLast((rowKey, promise)));
        _bytes += SizeOf(rowKey, promise);
        while (_bytes > limitBytes) Take(_byAge.First!.Value.RowKey);
    }

    /// <summary>Removes and returns the promise for a key; null if there is none.</summary>
    public RegisterPromise? Take(byte[] rowKey)
    {
        if (!_byKey.Remove(rowKey, out var place)) return null;
        _byAge.Remove(place);
        _bytes -= SizeOf(rowKey, place.Value.Promise);
        return place.Value.Promise;
    }

    private static long SizeOf(byte[] rowKey, RegisterPromise promise) =>
        EntryBytes + rowKey.Length + promise.Register.Value.Length + (promise.Register.Remembered.Length * 48L);
}
