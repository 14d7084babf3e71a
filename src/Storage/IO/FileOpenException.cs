namespace AkkaKv.Storage;

/// <summary>
/// The OS could not open or create a file, for example because too many files are open or the disk did not respond. On Windows, this
/// includes the rename or deletion of a file that another program keeps open. Previously written data is unaffected, so the operation can
/// be retried.
/// </summary>
public sealed class FileOpenException : IOException
{
    /// <summary>Wraps the OS error and preserves its message and code.</summary>
    public FileOpenException(IOException cause)
        : base(cause.Message, cause) => HResult = cause.HResult;
}
