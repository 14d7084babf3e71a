namespace AkkaKv.Storage;

/// <summary>
/// The payload of a data block entry: a varint tag followed by the value. The tag is twice the row's sequence number relative to the
/// table's smallest, plus one for a tombstone.
/// </summary>
internal static class TableRow
{
    public static int WriteTag(Span<byte> target, ulong relativeSequence, RowKind kind) =>
        Varint.Write(target, (relativeSequence << 1) | (kind == RowKind.Delete ? 1UL : 0));

    public static (ulong Sequence, RowKind Kind) ReadTag(ReadOnlySpan<byte> payload, ulong smallestSequence, out int valueStart)
    {
        valueStart = 0;
        var tag = Varint.Read(payload, ref valueStart);
        return (smallestSequence + (tag >> 1), (tag & 1) == 0 ? RowKind.Put : RowKind.Delete);
    }
}
