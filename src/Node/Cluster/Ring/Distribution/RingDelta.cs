using System.Buffers.Binary;
using System.IO.Compression;
using System.IO.Hashing;
using System.Security.Cryptography;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Expresses one encoded ring as the changes to another. Pure.</summary>
/// <remarks>
/// <para>The delta works on bytes, so it also covers the fields of later releases. It contains the hash of its result: applied to the wrong
/// source, it fails instead of producing a different ring.</para>
/// <code>
/// delta   SHA-256 of the result (32 bytes), length of the result (4 bytes, little-endian), steps compressed with Brotli
/// step    number of literal bytes, these bytes, signed distance from the end of the previous copy, number of bytes to copy from there
/// </code>
/// <para>The numbers in a step are varints. Partitions that move in the same way produce similar steps, which compress well.</para>
/// </remarks>
internal static class RingDelta
{
    private const int HeaderBytes = SHA256.HashSizeInBytes + sizeof(int);

    /// <summary>A shorter copy costs more than its literal bytes.</summary>
    private const int ShortestCopy = 3;

    /// <summary>How far from the end of the previous copy the next one is searched byte by byte. This spans a partition.</summary>
    private const int NearBytes = 48;

    /// <summary>Copies from further away are found through blocks of this size.</summary>
    private const int BlockBytes = 32;

    private const int BrotliQuality = 9;
    private const int BrotliWindow = 18;

    private readonly record struct Copy(int From, int Length);

    public static byte[] Between(byte[] source, byte[] target)
    {
        var steps = StepsBetween(source, target);
        var delta = new byte[HeaderBytes + BrotliEncoder.GetMaxCompressedLength(steps.Length)];
        SHA256.HashData(target, delta);
        BinaryPrimitives.WriteInt32LittleEndian(delta.AsSpan(SHA256.HashSizeInBytes), target.Length);
        var isCompressed = BrotliEncoder.TryCompress(steps, delta.AsSpan(HeaderBytes), out var written, BrotliQuality, BrotliWindow);
        Invariant.Assert(isCompressed);
        return delta[..(HeaderBytes + written)];
    }

    /// <summary>Returns the target; null if the delta is malformed, or was made for another source.</summary>
    public static byte[]? TryApply(byte[] source, byte[] delta)
    {
        if (delta.Length < HeaderBytes) return null;
        var length = BinaryPrimitives.ReadInt32LittleEndian(delta.AsSpan(SHA256.HashSizeInBytes));
        if (length is < 0 or > RingSize.MaximumBytes) return null;
        var target = new byte[length];
        using var compressed = new BrotliStream(new MemoryStream(delta[HeaderBytes..]), CompressionMode.Decompress);
        using var steps = new BinaryReader(new BufferedStream(compressed));
        try
        {
            if (!TryFill(target, source, steps)) return null;
        }
        catch (Exception e) when (e is EndOfStreamException or FormatException or InvalidDataException or InvalidOperationException)
        {
            return null;
        }

        return SHA256.HashData(target).AsSpan().SequenceEqual(delta.AsSpan(0, SHA256.HashSizeInBytes)) ? target : null;
    }

    private static bool TryFill(Span<byte> rest, byte[] source, BinaryReader steps)
    {
        var position = 0L;
        while (!rest.IsEmpty)
        {
            var literals = steps.Read7BitEncodedInt();
            if (literals < 0 || literals > rest.Length) return false;
            steps.BaseStream.ReadExactly(rest[..literals]);
            rest = rest[literals..];

            position += FromZigZag(steps.Read7BitEncodedInt());
            var copied = steps.Read7BitEncodedInt();
            if (copied < 0 || copied > rest.Length || position < 0 || position + copied > source.Length) return false;
            if (literals + copied == 0) return false;
            source.AsSpan((int)position, copied).CopyTo(rest);
            rest = rest[copied..];
            position += copied;
        }

        return true;
    }

    private static byte[] StepsBetween(byte[] source, byte[] target)
    {
        var blocks = new Dictionary<ulong, int>();
        for (var start = 0; start + BlockBytes <= source.Length; start += BlockBytes) blocks.TryAdd(BlockHash(source.AsSpan(start)), start);

        using var buffer = new MemoryStream();
        using var steps = new BinaryWriter(buffer);
        var position = 0;
        var written = 0;
        while (written < target.Length)
        {
            var literals = 0;
            var copy = FindCopy(source, position, blocks, target.AsSpan(written));
            while (copy.Length == 0 && written + literals < target.Length)
            {
                literals++;
                copy = FindCopy(source, position, blocks, target.AsSpan(written + literals));
            }

            steps.Write7BitEncodedInt(literals);
            steps.Write(target, written, literals);
            steps.Write7BitEncodedInt(ToZigZag(copy.From - position));
            steps.Write7BitEncodedInt(copy.Length);
            written += literals + copy.Length;
            position = copy.From + copy.Length;
        }

        return buffer.ToArray();
    }

    /// <summary>The longest known match for the start of the wanted bytes; an empty copy at the position if there is none.</summary>
    private static Copy FindCopy(byte[] source, int position, Dictionary<ulong, int> blocks, ReadOnlySpan<byte> wanted)
    {
        var best = new Copy(position, 0);
        if (wanted.Length < ShortestCopy) return best;
        var end = Math.Min(source.Length, position + NearBytes);
        for (var from = Math.Max(0, position - NearBytes); from < end; from++)
        {
            var skipped = source.AsSpan(from..end).IndexOf(wanted[..ShortestCopy]);
            if (skipped < 0) break;
            from += skipped;
            var length = wanted.CommonPrefixLength(source.AsSpan(from));
            var isNearer = Math.Abs(from - position) < Math.Abs(best.From - position);
            if (length > best.Length || (length == best.Length && isNearer)) best = new Copy(from, length);
        }

        if (best.Length >= BlockBytes || wanted.Length < BlockBytes || !blocks.TryGetValue(BlockHash(wanted), out var far)) return best;
        var farLength = wanted.CommonPrefixLength(source.AsSpan(far));
        return farLength > best.Length ? new Copy(far, farLength) : best;
    }

    private static ulong BlockHash(ReadOnlySpan<byte> bytes) => XxHash3.HashToUInt64(bytes[..BlockBytes]);

    private static int ToZigZag(int value) => (value << 1) ^ (value >> 31);

    private static int FromZigZag(int value) => (value >>> 1) ^ -(value & 1);
}
