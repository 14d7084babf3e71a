namespace AkkaKv.Storage;

/// <summary>
/// A point-in-time view of a store. It is thread-safe and remains readable after the store is closed. It pins memtables and table files
/// until it is disposed, so hold it for seconds rather than days.
/// </summary>
public interface ISnapshot : IDisposable
{
    /// <summary>The sequence number of the last row visible in the snapshot.</summary>
    ulong Sequence { get; }

    /// <summary>Looks up a key. May read from disk on the calling thread.</summary>
    /// <returns>The value, or null if the key does not exist.</returns>
    /// <exception cref="CorruptionException">A block that may contain the key is corrupt.</exception>
    /// <exception cref="ObjectDisposedException">The snapshot was disposed.</exception>
    ReadOnlyMemory<byte>? Get(ReadOnlySpan<byte> key);

    /// <summary>Looks up multiple keys. See <see cref="IStorageEngine.Get(IReadOnlyList{ReadOnlyMemory{byte}})"/>.</summary>
    IReadOnlyList<ReadOnlyMemory<byte>?> Get(IReadOnlyList<ReadOnlyMemory<byte>> keys);

    /// <summary>
    /// Returns the rows in [<paramref name="from"/>, <paramref name="until"/>). An empty bound means unbounded. The result can be
    /// enumerated once, even after the snapshot is disposed.
    /// </summary>
    IEnumerable<StorageRow> Scan(
        ReadOnlyMemory<byte> from, ReadOnlyMemory<byte> until, ScanDirection direction = ScanDirection.Forward);
}
