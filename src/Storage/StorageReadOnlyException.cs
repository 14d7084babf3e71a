namespace AkkaKv.Storage;

/// <summary>
/// The store is read-only because an append or sync failed or the disk is full. The commit is not acknowledged. As after a crash, it may be
/// either fully present or absent when the store is reopened.
/// </summary>
public sealed class StorageReadOnlyException : StorageException
{
    /// <summary>Wraps the error that made the store read-only.</summary>
    public StorageReadOnlyException(Exception cause) : base($"The store has become read-only: {cause.Message}", cause)
    {
    }
}
