namespace AkkaKv.Storage;

/// <summary>A file that is written sequentially from the start. Not thread-safe.</summary>
public interface IWritableFile : IDisposable
{
    /// <summary>The number of bytes appended. A preallocated or reused file may be longer.</summary>
    long Length { get; }

    /// <summary>Appends bytes. They may remain in the OS page cache until <see cref="Sync"/>.</summary>
    void Append(ReadOnlySpan<byte> bytes);

    /// <summary>
    /// Extends the file with zeros to at least the given size and reserves the disk space. Appends within that size cannot fail for lack of
    /// space, and their syncs need not update the file size. Returns false and leaves the file unchanged if there is not enough space or
    /// the OS does not support preallocation. The new size is durable after the next <see cref="Sync"/>.
    /// </summary>
    bool Allocate(long bytes);

    /// <summary>Truncates the file to <see cref="Length"/>. Durable after the next <see cref="Sync"/>.</summary>
    void Truncate();

    /// <summary>
    /// Returns once everything written so far is durable (fsync). After a failure, the state of the unsynced bytes is permanently unknown.
    /// A later successful call would prove nothing, so callers must stop writing to the file instead of retrying.
    /// </summary>
    void Sync();
}
