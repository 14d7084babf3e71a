namespace AkkaKv.Storage;

/// <summary>How an iterator reads a table's data blocks.</summary>
internal enum BlockAccess
{
    /// <summary>Through the block cache and the OS page cache.</summary>
    Cached,

    /// <summary>For compactions: bypasses the block cache, adds nothing to the page cache, and reads ahead from the start.</summary>
    Once,

    /// <summary>Like <see cref="Once"/>, but with direct I/O where possible, unless the table is in the page cache.</summary>
    Direct,
}
