namespace AkkaKv.Storage;

/// <summary>The base class of the storage engine's exceptions. OS errors are reported as <see cref="IOException"/>.</summary>
public abstract class StorageException : Exception
{
    private protected StorageException(string message, Exception? cause = null) : base(message, cause)
    {
    }
}
