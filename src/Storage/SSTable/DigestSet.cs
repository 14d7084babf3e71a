using System.Buffers.Binary;
using System.Runtime.InteropServices;

namespace AkkaKv.Storage;

/// <summary>The table property that lists the digests of its large rows: a varint count, and then the digests in ascending order.</summary>
internal static class DigestSet
{
    /// <summary>Smaller rows get no digest, which limits the set to 0.8% of the data.</summary>
    public const int MinimumValueBytes = 1_000;

    private const int DigestsPerCacheLine = 8;

    public static ReadOnlySpan<byte> PropertyName => "digests"u8;

    /// <summary>Adds the property. Sorts the digests, and converts them to little-endian in place.</summary>
    public static void AddTo(BlockBuilder properties, Span<ulong> digests)
    {
        digests.Sort();
        if (!BitConverter.IsLittleEndian)
            BinaryPrimitives.ReverseEndianness(digests, digests);
        Span<byte> count = stackalloc byte[Varint.MaxBytes];
        properties.Add(PropertyName, count[..Varint.Write(count, (ulong)digests.Length)], MemoryMarshal.AsBytes(digests));
    }

    /// <summary>The digests in a properties block; empty if it has none.</summary>
    /// <exception cref="CorruptionException">The property is malformed.</exception>
    public static ReadOnlySpan<byte> In(Block properties)
    {
        var cursor = new BlockCursor();
        cursor.Load(properties);
        while (cursor.IsValid && !cursor.Key.SequenceEqual(PropertyName))
            cursor.MoveNext();

        try
        {
            return cursor.IsValid ? Parse(cursor.Payload) : default;
        }
        catch (InvalidDataException error)
        {
            throw properties.Malformed(error.Message);
        }
    }

    public static int CountOf(ReadOnlySpan<byte> digests) => digests.Length / sizeof(ulong);

    public static ulong At(ReadOnlySpan<byte> digests, int index) =>
        BinaryPrimitives.ReadUInt64LittleEndian(digests[(index * sizeof(ulong))..]);

    public static bool Contains(ReadOnlySpan<byte> digests, ulong digest)
    {
        var (low, high) = Surroundings(digests, digest);
        while (low < high)
        {
            var middle = (low + high) >>> 1;
            if (At(digests, middle) < digest)
                low = middle + 1;
            else
                high = middle;
        }

        return low < CountOf(digests) && At(digests, low) == digest;
    }

    /// <summary>A range of indexes such that all earlier digests are smaller than the given one, and no later one is.</summary>
    /// <remarks>Digests are hashes, so a value predicts its position. A search from there reads far fewer CPU cache lines.</remarks>
    private static (int Low, int High) Surroundings(ReadOnlySpan<byte> digests, ulong digest)
    {
        var count = CountOf(digests);
        var low = (int)Math.BigMul(digest, (ulong)count, out _);
        var high = low;
        for (var step = DigestsPerCacheLine; low > 0 && At(digests, low - 1) >= digest; step *= 2)
        {
            high = low - 1;
            low = Math.Max(0, low - step);
        }

        for (var step = DigestsPerCacheLine; high < count && At(digests, high) < digest; step *= 2)
        {
            low = high + 1;
            high = Math.Min(count, high + step);
        }

        return (low, high);
    }

    private static ReadOnlySpan<byte> Parse(ReadOnlySpan<byte> payload)
    {
        var position = 0;
        var count = Varint.Read(payload, ref position);
        var digests = payload[position..];
        if (digests.Length % sizeof(ulong) != 0 || count != (ulong)CountOf(digests))
            throw new InvalidDataException("the digest set has the wrong length");
        return digests;
    }
}
