using System.Buffers.Binary;

namespace AkkaKv.Storage;

/// <summary>A block's verified content, with its location for error reporting. Immutable.</summary>
internal sealed class Block
{
    private readonly byte[] _content;

    /// <param name="file">The path of the file.</param>
    /// <param name="offset">The block's offset in the file.</param>
    /// <param name="content">The content. The block takes ownership of the array.</param>
    public Block(string file, long offset, byte[] content)
    {
        File = file;
        Offset = offset;
        _content = content;
    }

    public string File { get; }

    public long Offset { get; }

    public ReadOnlyMemory<byte> Content => _content;

    public ReadOnlySpan<byte> Span => _content;

    public int Length => _content.Length;

    /// <summary>The number of restart points. The content ends with their offsets and this count.</summary>
    /// <exception cref="CorruptionException">The restart array does not fit in the block.</exception>
    public int RestartCount
    {
        get
        {
            var count = Length < 4 ? -1 : BinaryPrimitives.ReadInt32LittleEndian(Span[^4..]);
            return count >= 0 && count <= Length / 4 - 1 ? count : throw Malformed("the block has no restart points");
        }
    }

    /// <summary>Creates the exception for content that has a valid checksum but cannot be parsed.</summary>
    public CorruptionException Malformed(string error) => new(File, Offset, error);
}
