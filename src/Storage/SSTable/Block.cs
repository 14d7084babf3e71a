using System.Buffers.Binary;

namespace AkkaKv.Storage;

/// <summary>A block's verified content, with its location for error reporting. Valid until its array is reused.</summary>
/// <param name="file">The path of the file.</param>
/// <param name="offset">The block's offset in the file.</param>
/// <param name="content">The content.</param>
internal readonly struct Block(string file, long offset, ArraySegment<byte> content)
{
    public const string NoRestartPoints = "the block has no restart points";

    public long Offset => offset;

    public ReadOnlyMemory<byte> Content => content;

    public ReadOnlySpan<byte> Span => content;

    /// <summary>The number of restart points. The content ends with their offsets and this count.</summary>
    /// <exception cref="CorruptionException">The restart array does not fit in the block.</exception>
    public int RestartCount => RestartCountOf(Span) ?? throw Malformed(NoRestartPoints);

    /// <summary>Null if the restart array does not fit in the content.</summary>
    public static int? RestartCountOf(ReadOnlySpan<byte> content)
    {
        var count = content.Length < 4 ? -1 : BinaryPrimitives.ReadInt32LittleEndian(content[^4..]);
        return count >= 0 && count <= content.Length / 4 - 1 ? count : null;
    }

    /// <summary>Creates the exception for content that has a valid checksum but cannot be parsed.</summary>
    public CorruptionException Malformed(string error) => new(file, offset, error);
}
