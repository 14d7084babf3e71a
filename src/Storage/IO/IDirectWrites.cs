namespace AkkaKv.Storage;

/// <summary>An <see cref="IWritableFile"/> that can bypass the OS page cache.</summary>
internal interface IDirectWrites
{
    /// <summary>
    /// Uses direct I/O if the OS and the file system support it. Call it after a successful <see cref="IWritableFile.Allocate"/> and before
    /// the first append. An append may then overwrite the space after it with zeros, and is still durable only after a sync.
    /// </summary>
    void BypassCache();

    /// <summary>
    /// Appends whole blocks from an <see cref="AlignedBuffer"/> with direct I/O, to a file that has only whole blocks so far. They are
    /// durable only after a sync. Returns false if this is not supported; the caller must then append the same bytes in the usual way.
    /// </summary>
    bool TryAppendDirect(ReadOnlySpan<byte> blocks);
}
