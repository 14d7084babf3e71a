using System.Buffers.Binary;
using System.Globalization;

namespace AkkaKv.Node;

/// <summary>The ID of a stream entry: a time in milliseconds, and a sequence number.</summary>
internal readonly record struct StreamId(UInt128 Value)
{
    public const int Bytes = 16;

    public StreamId(ulong milliseconds, ulong sequence)
        : this(new UInt128(milliseconds, sequence))
    {
    }

    public static StreamId Maximum => new(UInt128.MaxValue);

    public ulong Milliseconds => (ulong)(Value >> 64);

    public ulong Sequence => (ulong)Value;

    public static bool operator <(StreamId left, StreamId right) => left.Value < right.Value;

    public static bool operator >(StreamId left, StreamId right) => left.Value > right.Value;

    public static bool operator <=(StreamId left, StreamId right) => left.Value <= right.Value;

    public static bool operator >=(StreamId left, StreamId right) => left.Value >= right.Value;

    public static StreamId Decode(ReadOnlySpan<byte> bytes) => new(BinaryPrimitives.ReadUInt128BigEndian(bytes));

    /// <summary>Parses <c>TIME-SEQUENCE</c> or <c>TIME</c>; null for anything else.</summary>
    public static StreamId? Parse(ReadOnlySpan<byte> text, ulong missingSequence = 0)
    {
        var dash = text.IndexOf((byte)'-');
        return TryParse(dash < 0 ? text : text[..dash], out var time) && (dash < 0 || TryParse(text[(dash + 1)..], out missingSequence))
            ? new StreamId(time, missingSequence)
            : null;
    }

    /// <summary>The bytes sort like the IDs.</summary>
    public byte[] Encode()
    {
        var bytes = new byte[Bytes];
        BinaryPrimitives.WriteUInt128BigEndian(bytes, Value);
        return bytes;
    }

    public override string ToString() => string.Create(CultureInfo.InvariantCulture, $"{Milliseconds}-{Sequence}");

    private static bool TryParse(ReadOnlySpan<byte> text, out ulong number) =>
        ulong.TryParse(text, NumberStyles.AllowLeadingWhite | NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out number);
}
