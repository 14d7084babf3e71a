using AkkaKv.Storage;

namespace AkkaKv.Node;

/// <summary>Logs and publishes the keys that a node's stores change, for watchers. Thread-safe.</summary>
internal interface IChangeSink
{
    /// <summary>False while no key is watched.</summary>
    bool IsActive { get; }

    /// <summary>True if a key's changes are logged or published.</summary>
    bool IsWatched(ReadOnlyMemory<byte> key);

    /// <summary>True if a key belongs to a declared feed.</summary>
    bool IsInFeed(ReadOnlyMemory<byte> key);

    /// <summary>Adopts a ring's feeds. A store calls it before it accepts writes under that ring.</summary>
    void UseRing(Ring ring);

    /// <summary>Announces a commit, and adds the log rows of its changes to its batch.</summary>
    /// <returns>The commit, which must be passed to <see cref="Publish"/> once it has succeeded or failed.</returns>
    PendingCommit Begin(IChangedKeys changes, WriteBatch batch);

    /// <summary>Announces an ingestion, which cannot log its keys. Returns null, and announces nothing, if one is watched.</summary>
    PendingCommit? TryBeginUnlogged(IEnumerable<ReadOnlyMemory<byte>> keys);

    /// <summary>Publishes the changes of a commit, which reads already see.</summary>
    void Publish(PendingCommit commit);
}

/// <summary>The changes of one commit.</summary>
internal interface IChangedKeys
{
    /// <summary>The keys, which the sink must copy, and the hashes of their new records; 0 if unknown.</summary>
    IEnumerable<(ReadOnlyMemory<byte> Key, ulong Hash)> Changes();
}
