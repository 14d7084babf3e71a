namespace AkkaKv.Storage;

/// <summary>The outcome of a lookup that does not wait for the disk.</summary>
public enum MemoryLookup
{
    /// <summary>Finding the key requires disk I/O. Call <see cref="IStorageEngine.Get(ReadOnlySpan{byte})"/>.</summary>
    OnDisk,

    /// <summary>The row and its value are in memory.</summary>
    Found,

    /// <summary>The key does not exist: it was deleted, or every table's key range or filter excludes it.</summary>
    Absent,
}

/// <summary>The result for one key of a multi-key lookup that does not wait for the disk.</summary>
/// <param name="Lookup">The outcome.</param>
/// <param name="Value">The value, if the key was found.</param>
public readonly record struct MemoryRow(MemoryLookup Lookup, ReadOnlyMemory<byte> Value);
