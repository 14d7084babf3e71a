namespace AkkaKv.Cli;

/// <summary>A file or object in a target.</summary>
/// <param name="Name">The path relative to the target, with <c>/</c> as the separator.</param>
/// <param name="Bytes">Its size.</param>
/// <param name="Modified">When it was last written, according to the target's clock.</param>
internal readonly record struct StoredObject(string Name, long Bytes, DateTimeOffset Modified)
{
    /// <summary>True if its storage class is an archive. A listing does not reveal the archive tiers of other classes.</summary>
    public bool IsArchived { get; init; }
}

/// <summary>An object exists, but the storage service must restore it from an archive before it can be read.</summary>
internal sealed class ArchivedObjectException(string name) : Exception($"{name} is archived.");

/// <summary>
/// The storage that holds backups. Listings and reads must reflect all completed writes. Failures throw <see cref="CliException"/> or
/// <see cref="IOException"/>. Thread-safe.
/// </summary>
internal interface IBackupTarget : IDisposable
{
    /// <summary>The path or URL, for messages.</summary>
    string Location { get; }

    /// <summary>True if downloads may cost money, and lifecycle rules may archive objects.</summary>
    bool IsObjectStore => false;

    /// <summary>Lists all objects below a folder, in any order. A folder that does not exist is empty.</summary>
    Task<IReadOnlyList<StoredObject>> ListAsync(string folder, CancellationToken cancellation);

    /// <summary>Reads an object; null if it does not exist.</summary>
    /// <exception cref="InvalidDataException">The object is larger than the limit.</exception>
    /// <exception cref="ArchivedObjectException">The object is archived.</exception>
    Task<byte[]?> ReadAsync(string name, int limitBytes, CancellationToken cancellation);

    /// <summary>Creates or replaces an object atomically and durably.</summary>
    Task WriteAsync(string name, ReadOnlyMemory<byte> content, CancellationToken cancellation);

    /// <summary>Deletes an object if it exists.</summary>
    Task DeleteAsync(string name, CancellationToken cancellation);

    /// <summary>Excludes other writers. Fails immediately if another process holds the lock.</summary>
    Task<IBackupLock> LockAsync(CancellationToken cancellation);
}

/// <summary>The exclusive right to change a target.</summary>
internal interface IBackupLock : IAsyncDisposable
{
    /// <summary>Throws <see cref="CliException"/> if another process may have taken over the lock.</summary>
    void EnsureHeld();
}
