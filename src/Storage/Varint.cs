namespace AkkaKv.Storage;

/// <summary>Unsigned LEB128 integers of 1 to 10 bytes: seven bits per byte, lowest first, with a continuation bit.</summary>
internal static class Varint
{
    public const int MaxBytes = 10;

    public static int Write(Span<byte> target, ulong number)
    {
        var length = 0;
        while (number >= 0x80)
        {
            target[length++] = (byte)(number | 0x80);
            number >>= 7;
        }

        target[length++] = (byte)number;
        return length;
    }

    /// <summary>
    /// Reads at <paramref name="position"/> and advances it. Throws <see cref="InvalidDataException"/> on an invalid varint.
    /// </summary>
    public static ulong Read(ReadOnlySpan<byte> source, scoped ref int position)
    {
        ulong number = 0;
        for (var shift = 0; shift < 64; shift += 7)
        {
            if ((uint)position >= (uint)source.Length)
                break;

            var next = source[position++];
            number |= (ulong)(next & 0x7F) << shift;
            if (next < 0x80)
                return number;
        }

        throw new InvalidDataException("a varint is truncated");
    }

    /// <summary>Reads a length-prefixed byte string. Throws <see cref="InvalidDataException"/> if it is truncated.</summary>
    public static ReadOnlySpan<byte> ReadBytes(ReadOnlySpan<byte> source, scoped ref int position)
    {
        var length = Read(source, ref position);
        if (length > (ulong)(source.Length - position))
            throw new InvalidDataException("a byte string is truncated");

        var bytes = source.Slice(position, (int)length);
        position += (int)length;
        return bytes;
    }
}
