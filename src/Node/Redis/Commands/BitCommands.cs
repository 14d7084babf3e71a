using System.Numerics;
using System.Runtime.InteropServices;

namespace AkkaKv.Node;

/// <summary>Commands that treat a string as an array of bits. Bit 0 is the most significant bit of the first byte.</summary>
internal static class BitCommands
{
    /// <summary>Redis accepts offsets within 512 MiB. Bits beyond the end of a value are read as zeros.</summary>
    private const long MaximumOffset = uint.MaxValue;

    public static RespValue InvalidOffset { get; } = RespValue.Error("ERR bit offset is not an integer or out of range");

    public static IReadOnlyList<KeyCommand> All { get; } =
    [
        new("getbit", 3, CommandTraits.None, GetBit),
        new("setbit", 4, CommandTraits.Write, SetBit),
        new("bitcount", -2, CommandTraits.None, Count),
        new("bitpos", -3, CommandTraits.None, Find),
        new("bitfield", -2, CommandTraits.Write, (key, arguments) => BitField.Run(key, arguments, mayWrite: true)),
        new("bitfield_ro", -2, CommandTraits.None, (key, arguments) => BitField.Run(key, arguments, mayWrite: false)),
    ];

    /// <summary>Parses an offset that counts units of the given number of bits, and returns it in bits.</summary>
    public static bool TryParseOffset(ReadOnlySpan<byte> text, int unitBits, out long offset)
    {
        var isValid = CommandArguments.TryParseInteger(text, out offset) && offset >= 0 && offset <= MaximumOffset / unitBits;
        if (isValid) offset *= unitBits;
        return isValid;
    }

    public static int Read(ReadOnlySpan<byte> value, long offset) =>
        offset >> 3 < value.Length ? (value[(int)(offset >> 3)] >> (7 - (int)(offset & 7))) & 1 : 0;

    public static void Write(Span<byte> value, long offset, int bit)
    {
        var mask = 0x80 >> (int)(offset & 7);
        ref var target = ref value[(int)(offset >> 3)];
        target = (byte)(bit == 0 ? target & ~mask : target | mask);
    }

    private static RespValue GetBit(KeyState key, CommandArguments arguments) =>
        !TryParseOffset(arguments[2].Span, 1, out var offset) ? InvalidOffset
        : key.IsCollection ? RedisErrors.WrongType
        : RespValue.Integer(Read(key.Value.Span, offset));

    private static RespValue SetBit(KeyState key, CommandArguments arguments)
    {
        if (!TryParseOffset(arguments[2].Span, 1, out var offset)) return InvalidOffset;
        if (!arguments.TryGetInteger(3, out var bit) || bit is not (0 or 1))
            return RespValue.Error("ERR bit is not an integer or out of range");
        if (key.IsCollection) return RedisErrors.WrongType;
        var length = (int)(offset >> 3) + 1;
        if (Math.Max(length, key.Value.Length) > key.ValueBytesLimit) return ValueErrors.TooLarge(key);

        var old = Read(key.Value.Span, offset);
        if (old != bit || length > key.Value.Length)
        {
            var value = StringCommands.CopyOf(key, length);
            Write(value, offset, (int)bit);
            key.Set(value, key.ContentType, key.ExpiresAt);
        }

        return RespValue.Integer(old);
    }

    private static RespValue Count(KeyState key, CommandArguments arguments)
    {
        var (first, last, unitBits) = (0L, -1L, 8);
        if (arguments.Count is not (2 or 4 or 5)) return RedisErrors.Syntax;
        if (arguments.Count >= 4 && (!arguments.TryGetInteger(2, out first) || !arguments.TryGetInteger(3, out last)))
            return RedisErrors.NotAnInteger;
        if (arguments.Count == 5 && !TryParseUnit(arguments, 4, out unitBits)) return RedisErrors.Syntax;
        if (key.IsCollection) return RedisErrors.WrongType;
        var isEmpty = (first < 0 && first > last) || !TryResolveBits(key.Value.Length, unitBits, ref first, ref last);
        return RespValue.Integer(isEmpty ? 0 : CountOnes(key.Value.Span, first, last));
    }

    private static RespValue Find(KeyState key, CommandArguments arguments)
    {
        var (first, last, unitBits, hasEnd) = (0L, -1L, 8, arguments.Count >= 5);
        if (!arguments.TryGetInteger(2, out var bit)) return RedisErrors.NotAnInteger;
        if (bit is not (0 or 1)) return RespValue.Error("ERR The bit argument must be 1 or 0.");
        if (arguments.Count > 6) return RedisErrors.Syntax;
        if (arguments.Count >= 4 && !arguments.TryGetInteger(3, out first)) return RedisErrors.NotAnInteger;
        if (arguments.Count == 6 && !TryParseUnit(arguments, 5, out unitBits)) return RedisErrors.Syntax;
        if (hasEnd && !arguments.TryGetInteger(4, out last)) return RedisErrors.NotAnInteger;
        if (key.IsCollection) return RedisErrors.WrongType;
        if (!key.Exists) return RespValue.Integer(bit == 0 ? 0 : -1);
        if (!TryResolveBits(key.Value.Length, unitBits, ref first, ref last)) return RespValue.Integer(-1);

        var position = IndexOf(key.Value.Span, (int)bit, first, last);
        // A range without an end includes the zeros that follow the value.
        return RespValue.Integer(position < 0 && bit == 0 && !hasEnd ? last + 1 : position);
    }

    private static bool TryParseUnit(CommandArguments arguments, int index, out int unitBits)
    {
        unitBits = arguments.Is(index, "BIT"u8) ? 1 : 8;
        return unitBits == 1 || arguments.Is(index, "BYTE"u8);
    }

    /// <summary>Converts an inclusive range of bits or bytes to bit offsets within a value. Returns false if it is empty.</summary>
    private static bool TryResolveBits(int lengthBytes, int unitBits, ref long first, ref long last)
    {
        if (!StringCommands.TryResolveRange(lengthBytes * 8L / unitBits, ref first, ref last)) return false;
        (first, last) = (first * unitBits, ((last + 1) * unitBits) - 1);
        return true;
    }

    private static long CountOnes(ReadOnlySpan<byte> value, long first, long last)
    {
        var bytes = value[(int)(first >> 3)..((int)(last >> 3) + 1)];
        var count = 0L;
        foreach (var word in MemoryMarshal.Cast<byte, ulong>(bytes)) count += BitOperations.PopCount(word);
        foreach (var rest in bytes[(bytes.Length & ~7)..]) count += BitOperations.PopCount(rest);
        for (var offset = first & ~7; offset < first; offset++) count -= Read(value, offset);
        for (var offset = last | 7; offset > last; offset--) count -= Read(value, offset);
        return count;
    }

    private static long IndexOf(ReadOnlySpan<byte> value, int bit, long first, long last)
    {
        for (var offset = first; offset <= last; offset++)
        {
            if ((offset & 7) == 0)
            {
                var skipped = value[(int)(offset >> 3)..].IndexOfAnyExcept(bit == 0 ? byte.MaxValue : byte.MinValue);
                offset += skipped * 8L;
                if (skipped < 0 || offset > last) break;
            }

            if (Read(value, offset) == bit) return offset;
        }

        return -1;
    }
}
