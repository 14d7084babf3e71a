namespace AkkaKv.Storage;

/// <summary>The data on disk differs from what was written. None of the corrupt data was used.</summary>
public sealed class CorruptionException : StorageException
{
    /// <summary>Creates the exception for a location in a file.</summary>
    /// <param name="file">The path of the corrupt file.</param>
    /// <param name="offset">The byte offset of the corrupt block or record.</param>
    /// <param name="what">A phrase that describes the problem.</param>
    public CorruptionException(string file, long offset, string what) : base($"{file}, offset {offset}: {what}")
    {
        File = file;
        Offset = offset;
        What = what;
    }

    /// <summary>The path of the corrupt file.</summary>
    public string File { get; }

    /// <summary>The byte offset of the corrupt block or record.</summary>
    public long Offset { get; }

    /// <summary>A phrase that describes the problem.</summary>
    public string What { get; }

    /// <summary>The key range that a corrupt table or data block may have contained. Null for other files.</summary>
    public DamagedRange? Range { get; private set; }

    internal CorruptionException WithRange(ReadOnlyMemory<byte> from, ReadOnlyMemory<byte> until)
    {
        Range = new DamagedRange(File, Offset, What, from, until);
        return this;
    }
}
