namespace AkkaKv.Storage;

/// <summary>The compression of a table block. These values are stored on disk and must never change.</summary>
public enum BlockCompression : byte
{
    /// <summary>No compression.</summary>
    None = 0,

    /// <summary>LZ4, the block format without a frame.</summary>
    Lz4 = 1,

    /// <summary>Zstandard, as one frame. Smaller than LZ4, but uses several times more CPU to write and read.</summary>
    Zstd = 2,
}
