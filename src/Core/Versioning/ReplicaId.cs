using System.Globalization;
using System.Security.Cryptography;

namespace AkkaKv.Protocol;

/// <summary>
/// Identifies a data directory: 64 random bits generated when the directory is initialized. It is never derived from a name, an address or
/// the time, so no two directories share an ID. Formatted as 16 hex digits.
/// </summary>
/// <param name="Value">The 64 bits; zero means no replica.</param>
internal readonly record struct ReplicaId(ulong Value) : IComparable<ReplicaId>
{
    /// <summary>Generates the ID for a new data directory.</summary>
    public static ReplicaId Draw()
    {
        Span<byte> bytes = stackalloc byte[8];
        ulong value;
        do
        {
            RandomNumberGenerator.Fill(bytes);
            value = BitConverter.ToUInt64(bytes);
        }
        while (value == 0);

        return new ReplicaId(value);
    }

    /// <summary>
    /// Parses the 16 hex digits that <see cref="ToString"/> prints. Throws <see cref="FormatException"/> for anything else.
    /// </summary>
    public static ReplicaId Parse(string text) => new(ulong.Parse(text, NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture));

    /// <inheritdoc/>
    public int CompareTo(ReplicaId other) => Value.CompareTo(other.Value);

    /// <inheritdoc/>
    public override string ToString() => Value.ToString("x16", CultureInfo.InvariantCulture);

    /// <summary>Compares the bits. The order has no meaning, but is the same on all nodes.</summary>
    public static bool operator <(ReplicaId left, ReplicaId right) => left.Value < right.Value;

    /// <inheritdoc cref="op_LessThan"/>
    public static bool operator >(ReplicaId left, ReplicaId right) => left.Value > right.Value;

    /// <inheritdoc cref="op_LessThan"/>
    public static bool operator <=(ReplicaId left, ReplicaId right) => left.Value <= right.Value;

    /// <inheritdoc cref="op_LessThan"/>
    public static bool operator >=(ReplicaId left, ReplicaId right) => left.Value >= right.Value;
}
