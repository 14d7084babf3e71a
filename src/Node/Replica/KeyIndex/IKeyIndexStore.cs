namespace AkkaKv.Node;

/// <summary>The sorted, durable keys of a <see cref="KeyIndex"/>: an LSM store in production, and memory in the simulation.</summary>
/// <remarks>
/// <see cref="Scan"/>, <see cref="SizeOf"/> and <see cref="IsSparse"/> may be called at any time, from any thread. The other calls are
/// serialized. All calls may block on the disk, and throw if it fails. Each <see cref="KeyChange.Index"/> has its own range of entries.
/// </remarks>
internal interface IKeyIndexStore
{
    /// <summary>True if the store is open and accepts commits.</summary>
    bool IsWritable { get; }

    /// <summary>True if a part of the open store is known to be unreadable.</summary>
    bool IsCorrupt { get; }

    /// <summary>True if faster commits would soon be throttled, which would delay the indexed store's flushes. Thread-safe.</summary>
    bool IsCompactionBehind => false;

    /// <summary>Opens or reopens the store, and creates it if necessary.</summary>
    /// <returns>The state of the last commit; null if the store is new.</returns>
    /// <exception cref="InvalidDataException">The store is corrupt or has an unknown format.</exception>
    KeyIndexState? Open();

    /// <summary>Applies the changes in order and replaces the state, atomically. Durable on return.</summary>
    void Commit(IEnumerable<KeyChange> changes, KeyIndexState state);

    /// <summary>
    /// Reads the random number that changes whenever the indexed store's rows change without a sequence number; 0 if there is none. It is
    /// kept with the rows, so that a copy of the index does not include it.
    /// </summary>
    /// <exception cref="InvalidDataException">The stamp is corrupt.</exception>
    ulong ReadStamp();

    /// <summary>Replaces the stamp atomically. Durable on return.</summary>
    void WriteStamp(ulong stamp);

    /// <summary>
    /// The entries in [from, until), in ascending order. An empty bound means unbounded. The memory of each key is valid only until the
    /// next one is requested.
    /// </summary>
    IEnumerable<KeyChange> Scan(ReadOnlyMemory<byte> from, ReadOnlyMemory<byte> until, long index = KeyChange.KeyOrder);

    KeyLifetime LifetimeOf(ReadOnlySpan<byte> key, long index);

    /// <summary>Estimates the size of a range on disk, without reading it; 0 if the store is closed.</summary>
    long SizeOf(ReadOnlySpan<byte> from, ReadOnlySpan<byte> until, long index = KeyChange.KeyOrder);

    /// <summary>True if scanning [from, until), whose needed entries have the given size, mostly reads others.</summary>
    bool IsSparse(ReadOnlySpan<byte> from, ReadOnlySpan<byte> until, long index, long liveBytes);

    /// <summary>Discards the removed entries in a sparse range, and those up to a lifetime, so that scans no longer read them.</summary>
    void Compact(ReadOnlyMemory<byte> from, ReadOnlyMemory<byte> until, long index, KeyLifetime expired);

    /// <summary>Removes all entries of a field index, and frees their space in the background. Durable on return.</summary>
    void Drop(long index);

    /// <summary>Frees the space of all removed entries. May be called at any time, from any thread.</summary>
    Task CompactAllAsync() => Task.CompletedTask;

    /// <summary>Closes the store if it is open, and deletes it and the stamp. Durable on return.</summary>
    void Delete();

    void Close();
}
