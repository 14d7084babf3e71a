using System.Buffers.Binary;
using System.Buffers.Text;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Places a hidden key by trying names until one has a wanted token. Pure.</summary>
/// <remarks>Finding one partition out of Q takes Q hashes on average. Only availability depends on the result, never safety.</remarks>
internal static class KeySearch
{
    /// <summary>The chance of missing one partition of the largest ring is about one in ten million. Any name is used then.</summary>
    private const int TryLimit = 1 << 20;

    private const int IdBytes = 16;
    private const int NumberDigits = 20;

    /// <summary>Returns the first number from <paramref name="first"/> on for the key that is the prefix and that number.</summary>
    public static long FindNumber(ReadOnlySpan<byte> prefix, long first, Func<Token, bool> isWanted)
    {
        Span<byte> key = stackalloc byte[prefix.Length + NumberDigits];
        prefix.CopyTo(key);
        for (var number = first; number < first + TryLimit; number++)
        {
            Utf8Formatter.TryFormat(number, key[prefix.Length..], out var digits);
            if (isWanted(Token.Of(key[..(prefix.Length + digits)]))) return number;
        }

        return first;
    }

    /// <summary>Returns the prefix followed by the lowest suitable number.</summary>
    public static byte[] FindKey(ReadOnlySpan<byte> prefix, Func<Token, bool> isWanted) =>
        Numbered(prefix, FindNumber(prefix, first: 0, isWanted));

    public static byte[] Numbered(ReadOnlySpan<byte> prefix, long number)
    {
        Span<byte> text = stackalloc byte[NumberDigits];
        Utf8Formatter.TryFormat(number, text, out var digits);
        return [.. prefix, .. text[..digits]];
    }

    /// <summary>Varies the last four bytes of a random ID, for the key that is the prefix and that ID in hexadecimal.</summary>
    public static Guid FindId(ReadOnlySpan<byte> prefix, Guid random, Func<Token, bool> isWanted)
    {
        Span<byte> key = stackalloc byte[prefix.Length + (2 * IdBytes)];
        prefix.CopyTo(key);
        Span<byte> bytes = stackalloc byte[IdBytes];
        random.TryWriteBytes(bytes);
        var tail = BinaryPrimitives.ReadInt32LittleEndian(bytes[^sizeof(int)..]);
        for (var tries = 0; tries < TryLimit; tries++)
        {
            BinaryPrimitives.WriteInt32LittleEndian(bytes[^sizeof(int)..], tail ^ tries);
            var id = new Guid(bytes);
            id.TryFormat(key[prefix.Length..], out _, "N");
            if (isWanted(Token.Of(key))) return id;
        }

        return random;
    }
}
