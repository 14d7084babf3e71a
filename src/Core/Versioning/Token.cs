using System.Globalization;
using System.IO.Hashing;

namespace AkkaKv.Protocol;

/// <summary>The position of a key on the ring: the 64-bit XxHash3 of its bytes. Rows are sorted and partitioned by it.</summary>
/// <param name="Value">0 to 2^64 - 1.</param>
internal readonly record struct Token(ulong Value) : IComparable<Token>
{
    /// <summary>The token of a key.</summary>
    public static Token Of(ReadOnlySpan<byte> key) => new(XxHash3.HashToUInt64(key));

    /// <inheritdoc/>
    public int CompareTo(Token other) => Value.CompareTo(other.Value);

    /// <inheritdoc/>
    public override string ToString() => Value.ToString("x16", CultureInfo.InvariantCulture);

    /// <summary>Compares the positions on the ring, from 0 upwards.</summary>
    public static bool operator <(Token left, Token right) => left.Value < right.Value;

    /// <inheritdoc cref="op_LessThan"/>
    public static bool operator >(Token left, Token right) => left.Value > right.Value;

    /// <inheritdoc cref="op_LessThan"/>
    public static bool operator <=(Token left, Token right) => left.Value <= right.Value;

    /// <inheritdoc cref="op_LessThan"/>
    public static bool operator >=(Token left, Token right) => left.Value >= right.Value;
}
