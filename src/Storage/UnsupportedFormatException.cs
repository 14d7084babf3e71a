namespace AkkaKv.Storage;

/// <summary>A file is intact, but a newer release wrote it in a format that this release does not support.</summary>
public sealed class UnsupportedFormatException : StorageException
{
    /// <summary>Creates the exception for a file and its unsupported feature.</summary>
    public UnsupportedFormatException(string file, string what) : base($"{file}: {what} is not supported by this release") => File = file;

    /// <summary>Path of the file.</summary>
    public string File { get; }
}
