using System.Buffers;

namespace AkkaKv.Storage;

/// <summary>Encodes a value as literal bytes and ranges of the previous value; see FORMAT.md.</summary>
internal static class RowPatch
{
    /// <summary>Creates the patch that turns one value into the next. Ranges that do not match are written as literals.</summary>
    public static ReadOnlySpan<byte> Create(ReadOnlySpan<byte> previous, ReadOnlySpan<byte> value, ReadOnlySpan<ReusedRange> reused)
    {
        var patch = new ArrayBufferWriter<byte>();
        var position = 0;
        foreach (var range in reused)
        {
            if (range.Offset < position || !Matches(range, previous, value))
                continue;

            WriteStep(patch, value[position..range.Offset], range.PreviousOffset, range.Length);
            position = range.Offset + range.Length;
        }

        WriteStep(patch, value[position..], offset: 0, length: 0);
        return patch.WrittenSpan;
    }

    /// <exception cref="InvalidDataException">The patch is malformed, or does not belong to the previous value.</exception>
    public static ReadOnlySpan<byte> Apply(ReadOnlySpan<byte> previous, ReadOnlySpan<byte> patch)
    {
        var value = new ArrayBufferWriter<byte>(previous.Length + patch.Length + 1);
        var position = 0;
        while (position < patch.Length)
        {
            value.Write(Varint.ReadBytes(patch, ref position));
            var offset = Varint.Read(patch, ref position);
            var length = Varint.Read(patch, ref position);
            if (!IsWithin(previous, offset, length) || value.WrittenCount > WriteBatch.LimitBytes)
                throw new InvalidDataException("a patch exceeds the previous value of its key");
            value.Write(previous.Slice((int)offset, (int)length));
        }

        return value.WrittenSpan;
    }

    private static bool Matches(ReusedRange range, ReadOnlySpan<byte> previous, ReadOnlySpan<byte> value) =>
        IsWithin(previous, (uint)range.PreviousOffset, (uint)range.Length)
        && IsWithin(value, (uint)range.Offset, (uint)range.Length)
        && previous.Slice(range.PreviousOffset, range.Length).SequenceEqual(value.Slice(range.Offset, range.Length));

    private static bool IsWithin(ReadOnlySpan<byte> bytes, ulong offset, ulong length) =>
        offset <= (ulong)bytes.Length && length <= (ulong)bytes.Length - offset;

    private static void WriteStep(ArrayBufferWriter<byte> patch, ReadOnlySpan<byte> literal, int offset, int length)
    {
        WriteNumber(patch, literal.Length);
        patch.Write(literal);
        WriteNumber(patch, offset);
        WriteNumber(patch, length);
    }

    private static void WriteNumber(ArrayBufferWriter<byte> patch, int number) =>
        patch.Advance(Varint.Write(patch.GetSpan(Varint.MaxBytes), (ulong)number));
}
