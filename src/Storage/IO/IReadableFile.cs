namespace AkkaKv.Storage;

/// <summary>A file that supports positional reads. Thread-safe.</summary>
public interface IReadableFile : IDisposable
{
    /// <summary>Size in bytes when the file was opened.</summary>
    long Length { get; }

    /// <summary>Reads at <paramref name="offset"/> and returns the byte count, which is short only at the end of the file.</summary>
    int Read(long offset, Span<byte> buffer);
}
