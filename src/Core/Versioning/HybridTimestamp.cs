using System.Globalization;

namespace AkkaKv.Protocol;

/// <summary>
/// A hybrid logical timestamp (Kulkarni et al., 2014): 48 bits of milliseconds since 1970, and a 16-bit counter within the millisecond. It
/// orders writes by time, and never contradicts causality.
/// </summary>
/// <param name="Value">All 64 bits as one number; a greater one is later.</param>
public readonly record struct HybridTimestamp(ulong Value) : IComparable<HybridTimestamp>
{
    private const int LogicalBits = 16;

    /// <summary>A timestamp from its parts.</summary>
    public static HybridTimestamp Of(long unixMilliseconds, ushort logical = 0) =>
        new((ulong)unixMilliseconds << LogicalBits | logical);

    /// <summary>Unix time in milliseconds.</summary>
    public long UnixMilliseconds => (long)(Value >> LogicalBits);

    /// <summary>The next timestamp. After 65,535 within a millisecond it overflows into the next millisecond.</summary>
    public HybridTimestamp Next() => new(Value + 1);

    /// <inheritdoc/>
    public int CompareTo(HybridTimestamp other) => Value.CompareTo(other.Value);

    /// <inheritdoc/>
    public override string ToString() =>
        string.Create(CultureInfo.InvariantCulture, $"{UnixMilliseconds}+{Value & ushort.MaxValue}");

    /// <summary>A later timestamp is greater.</summary>
    public static bool operator <(HybridTimestamp left, HybridTimestamp right) => left.Value < right.Value;

    /// <inheritdoc cref="op_LessThan"/>
    public static bool operator >(HybridTimestamp left, HybridTimestamp right) => left.Value > right.Value;

    /// <inheritdoc cref="op_LessThan"/>
    public static bool operator <=(HybridTimestamp left, HybridTimestamp right) => left.Value <= right.Value;

    /// <inheritdoc cref="op_LessThan"/>
    public static bool operator >=(HybridTimestamp left, HybridTimestamp right) => left.Value >= right.Value;
}
