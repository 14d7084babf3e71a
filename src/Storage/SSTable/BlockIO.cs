using System.Buffers.Binary;
using System.Diagnostics;
using System.IO.Hashing;
using K4os.Compression.LZ4;

namespace AkkaKv.Storage;

/// <summary>
/// Reads and writes blocks. A stored block is its content, a compression type byte, and an XxHash3 of both. The hash is seeded with the
/// block's offset, so a block read from the wrong position fails verification. It covers the stored bytes, so only verified data is
/// decompressed; decompression still checks its bounds.
/// </summary>
internal static class BlockIO
{
    public const int TrailerBytes = 1 + ChecksumBytes;
    private const int ChecksumBytes = 8;

    /// <summary>
    /// The maximum compression ratio. A larger declared length is treated as corruption and never allocated. LZ4 cannot exceed this ratio.
    /// Zstd can, so such content is stored with LZ4 instead.
    /// </summary>
    private const int MaxRatio = 255;

    /// <summary>
    /// Writes the content and trailer, and returns the content's stored size. Compression is used only if it saves at least an eighth.
    /// </summary>
    public static int Write(
        Span<byte> target, ReadOnlySpan<byte> content, long offset, BlockCompression compression, int zstdLevel = ZstdBlocks.DefaultLevel)
    {
        Debug.Assert(target.Length >= content.Length + TrailerBytes);
        var length = 0;
        if (compression == BlockCompression.Zstd)
            length = Compress(content, target, compression, zstdLevel);
        if (length == 0 && compression != BlockCompression.None)
            length = Compress(content, target, compression = BlockCompression.Lz4, zstdLevel);
        if (length == 0)
        {
            compression = BlockCompression.None;
            length = content.Length;
            content.CopyTo(target);
        }

        var block = target[..(length + TrailerBytes)];
        block[^TrailerBytes] = (byte)compression;
        BinaryPrimitives.WriteUInt64LittleEndian(block[^ChecksumBytes..], Checksum(block, offset));
        return length;
    }

    /// <summary>Reads a block into a new array, verifies it and decompresses it.</summary>
    /// <exception cref="CorruptionException">The block is truncated, fails its checksum or cannot be decompressed.</exception>
    public static Block Read(IReadableFile file, string path, BlockHandle handle)
    {
        var buffer = default(BlockBuffer);
        try
        {
            return new Block(path, handle.Offset, buffer.Read(file, path, handle).Span.ToArray());
        }
        finally
        {
            buffer.Return();
        }
    }

    /// <summary>Verifies a stored block and returns its content, which is either part of the input or in the given array.</summary>
    /// <param name="block">The stored content and its trailer.</param>
    /// <param name="path">The path of the file.</param>
    /// <param name="offset">The block's offset in the file.</param>
    /// <param name="decompressed">Receives the content if the block is compressed.</param>
    /// <exception cref="CorruptionException">The block fails its checksum or cannot be decompressed.</exception>
    public static Block Decode(ArraySegment<byte> block, string path, long offset, ref PooledArray decompressed)
    {
        if (BinaryPrimitives.ReadUInt64LittleEndian(block.AsSpan()[^ChecksumBytes..]) != Checksum(block, offset))
            throw new CorruptionException(path, offset, "the block's checksum does not match");

        var stored = block[..^TrailerBytes];
        var compression = (BlockCompression)block[^TrailerBytes];
        var content = compression switch
        {
            BlockCompression.None => stored,
            BlockCompression.Lz4 or BlockCompression.Zstd => Decompress(stored, compression, path, offset, ref decompressed),
            _ => throw new UnsupportedFormatException(path, $"block compression {block[^TrailerBytes]}"),
        };
        return new Block(path, offset, content);
    }

    /// <summary>Returns a block's compression type. The caller must have verified the block with <see cref="Read"/>.</summary>
    public static BlockCompression CompressionOf(IReadableFile file, BlockHandle handle)
    {
        Span<byte> compression = stackalloc byte[1];
        file.Read(handle.Offset + handle.Length, compression);
        return (BlockCompression)compression[0];
    }

    /// <summary>Returns the bytes written, or 0 if compression saves less than an eighth or exceeds the maximum ratio.</summary>
    private static int Compress(ReadOnlySpan<byte> content, Span<byte> target, BlockCompression compression, int zstdLevel)
    {
        Span<byte> prefix = stackalloc byte[Varint.MaxBytes];
        var prefixBytes = Varint.Write(prefix, (ulong)content.Length);
        var limit = content.Length - content.Length / 8;
        if (limit <= prefixBytes)
            return 0;

        prefix[..prefixBytes].CopyTo(target);
        var length = compression == BlockCompression.Zstd
            ? ZstdBlocks.Encode(content, target[prefixBytes..limit], zstdLevel)
            : LZ4Codec.Encode(content, target[prefixBytes..limit]);
        return length > 0 && content.Length <= (long)length * MaxRatio ? prefixBytes + length : 0;
    }

    private static ArraySegment<byte> Decompress(
        ReadOnlySpan<byte> stored, BlockCompression compression, string path, long offset, ref PooledArray target)
    {
        try
        {
            var position = 0;
            var length = Varint.Read(stored, ref position);
            var compressed = stored[position..];
            if (length > (ulong)compressed.Length * MaxRatio || length > (ulong)Array.MaxLength)
                throw new InvalidDataException("the compressed block declares an impossible length");

            var content = target.Reserve((int)length);
            var written = compression == BlockCompression.Zstd
                ? ZstdBlocks.Decode(compressed, content)
                : LZ4Codec.Decode(compressed, content.AsSpan());
            if (written != content.Count)
                throw new InvalidDataException("the block does not decompress to its declared length");
            return content;
        }
        catch (Exception error) when (error is not OutOfMemoryException)
        {
            // Any exception from the codec means that these are not the bytes that were written.
            throw new CorruptionException(path, offset, error is InvalidDataException ? error.Message : "the block cannot be decompressed");
        }
    }

    private static ulong Checksum(ReadOnlySpan<byte> block, long offset) => XxHash3.HashToUInt64(block[..^ChecksumBytes], offset);
}
