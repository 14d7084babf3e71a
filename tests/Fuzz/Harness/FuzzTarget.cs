using System.Diagnostics.CodeAnalysis;

namespace AkkaKv.Fuzz;

/// <summary>A parser, and the properties that it must have for every input.</summary>
internal abstract class FuzzTarget
{
    public const int MaximumInputBytes = 16 * 1024;

    /// <summary>The allocation allowed for any input. A parser that reserves a whole frame after reading its header needs more.</summary>
    public virtual long FixedAllocationBytes => 1 << 20;

    /// <summary>The additional allocation allowed for each byte of input, including that of the target's checks.</summary>
    public virtual long AllocationPerInputByte => 512;

    /// <summary>Valid inputs to start from.</summary>
    public abstract IEnumerable<byte[]> Seeds();

    /// <summary>Returns true if the parser accepts the input, and false if it rejects it as documented. Any exception is a finding.</summary>
    /// <param name="input">The input, which the target may modify to repair checksums.</param>
    public abstract bool Run(byte[] input);

    /// <summary>Calls a parser, and returns false if it throws its documented exception.</summary>
    protected static bool TryParse<T>(Func<T> parse, [MaybeNullWhen(false)] out T result) =>
        TryParse<T, InvalidDataException>(parse, out result);

    /// <inheritdoc cref="TryParse{T}"/>
    protected static bool TryParse<T, TDocumented>(Func<T> parse, [MaybeNullWhen(false)] out T result)
        where TDocumented : Exception
    {
        try
        {
            result = parse();
            return true;
        }
        catch (TDocumented)
        {
            result = default;
            return false;
        }
    }

    /// <summary>Checks that the encoding of a parsed value is valid and stable, and returns it.</summary>
    protected static byte[] AssertRoundTrip<T>(T parsed, Func<T, byte[]> encode, Func<byte[], T> decode)
    {
        var encoded = encode(parsed);
        AssertSameBytes(encoded, encode(decode(encoded)));
        return encoded;
    }

    protected static void AssertSameBytes(ReadOnlySpan<byte> expected, ReadOnlySpan<byte> actual) => Assert.Equal(expected, actual);
}
