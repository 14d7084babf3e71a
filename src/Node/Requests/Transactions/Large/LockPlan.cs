using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Chooses the keys that the attempts of a large transaction lock when they read them. They validate the others. Pure.</summary>
/// <remarks>
/// A lock is a write, and most keys of a large transaction are idle or missing. But a busy key would change during every attempt. The first
/// attempt of a writer therefore locks a few likely ones, the next ones add those that have conflicted, and the last ones lock all.
/// </remarks>
internal sealed class LockPlan
{
    private const int LikelyKeys = 64;
    private const int ConflictsBeforeAll = 3;

    private readonly HashSet<ReadOnlyMemory<byte>> _keys = new(KeyComparer.Instance);
    private readonly bool _declaresWrites;
    private int _collections;
    private int _conflicts;

    public LockPlan(Transaction transaction)
    {
        _declaresWrites = transaction.Writes.Count > 0;
        if (transaction.Writes.Count <= LikelyKeys) _keys.UnionWith(transaction.Writes);
    }

    public bool MayLock => _declaresWrites || _conflicts > 0;

    public bool Includes(ReadOnlyMemory<byte> key) => _conflicts >= ConflictsBeforeAll || _keys.Contains(key);

    /// <summary>Adds a key that has just been read, if it holds one of the first collections.</summary>
    public void Consider(ReadOnlyMemory<byte> key, StoredValue? value)
    {
        if (_collections < LikelyKeys && CollectionTypes.IsReserved(value?.ContentType) && _keys.Add(key)) _collections++;
    }

    public void Add(ReadOnlyMemory<byte> key) => _keys.Add(key);

    public void CountConflict() => _conflicts++;
}
