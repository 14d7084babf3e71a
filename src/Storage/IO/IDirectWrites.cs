namespace AkkaKv.Storage;

/// <summary>An <see cref="IWritableFile"/> that can bypass the OS page cache.</summary>
internal interface IDirectWrites
{
    /// <summary>
    /// Uses direct I/O if the OS and the file system support it. Call it after a successful <see cref="IWritableFile.Allocate"/> and before
    /// the first append. An append may then overwrite the space after it with zeros, and is still durable only after a sync.
    /// </summary>
    void BypassCache();
}
