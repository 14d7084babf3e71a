namespace AkkaKv.Storage;

/// <summary>A file that supports positional reads. Thread-safe.</summary>
public interface IReadableFile : IDisposable
{
    /// <summary>Size in bytes when the file was opened.</summary>
    long Length { get; }

    /// <summary>Reads at <paramref name="offset"/> and returns the byte count, which is short only at the end of the file.</summary>
    int Read(long offset, Span<byte> buffer);

    /// <summary>
    /// Like <see cref="Read"/>, for data that will not be needed again. Where possible, the OS does not cache what it reads from the disk.
    /// If the offset, the length and the buffer's address are multiples of 4 KiB, the read may also ignore what the OS has cached.
    /// </summary>
    int ReadOnce(long offset, Span<byte> buffer) => Read(offset, buffer);

    /// <summary>
    /// Fills the buffer if the OS can do so from memory, without waiting for the disk. Returns false if it cannot, for any reason; the
    /// buffer's content is then undefined, and <see cref="Read"/> is required. The default implementation always returns false.
    /// </summary>
    bool TryReadCached(long offset, Span<byte> buffer) => false;
}
