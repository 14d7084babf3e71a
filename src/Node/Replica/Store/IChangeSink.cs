namespace AkkaKv.Node;

/// <summary>Receives the keys whose records a node's stores have changed, for watchers. Thread-safe.</summary>
internal interface IChangeSink
{
    /// <summary>False while no key is watched. Stores then make no other call.</summary>
    bool IsActive { get; }

    bool IsWatched(ReadOnlyMemory<byte> key);

    /// <summary>Publishes changes that reads already see.</summary>
    /// <param name="changes">The keys, which the sink must copy, and the hashes of their new records; 0 if unknown.</param>
    void Publish(IEnumerable<(ReadOnlyMemory<byte> Key, ulong Hash)> changes);

    /// <summary>Reports that unknown keys may have changed.</summary>
    void Invalidate();
}
