namespace AkkaKv.Storage;

/// <summary>A compaction failed. Commits and reads continue. The inner exception is the cause.</summary>
public sealed class CompactionFailedException : StorageException
{
    /// <summary>Wraps a corruption, I/O or compaction filter error.</summary>
    public CompactionFailedException(Exception cause) : base($"Compaction failed: {cause.Message}", cause)
    {
    }
}
