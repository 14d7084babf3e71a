namespace AkkaKv.Storage;

/// <summary>An ingestion was rejected because its key range changed while it was running. The store is unaffected.</summary>
public sealed class IngestionConflictException : StorageException
{
    /// <summary>Creates the exception.</summary>
    /// <param name="cause">What happened in the range, as a clause.</param>
    public IngestionConflictException(string cause) : base($"The table was not ingested because {cause}. Retry the ingestion.")
    {
    }
}
