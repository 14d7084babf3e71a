using AkkaKv.Node;
using AkkaKv.Protocol;
using AkkaKv.Protocol.Tests;
using Record = AkkaKv.Protocol.Record;

namespace AkkaKv.Fuzz;

/// <summary>Records. The readers that avoid decoding a record must agree with <see cref="RecordCodec"/>.</summary>
internal sealed class RecordTarget : FuzzTarget
{
    private static ReadOnlySpan<byte> Key => "key"u8;

    /// <summary>The golden files that contain records, including those of strong keys.</summary>
    public static IEnumerable<byte[]> GoldenRecords => GoldenFiles.Hex("re").Where(file => TryParse(() => RecordCodec.Decode(file), out _));

    /// <summary>The checks decode a record several times, and its pasts may take 24 bytes per entry each time.</summary>
    public const long PastBytes = 8L * 24 * RecordCodec.MaximumPastEntries;

    public override long FixedAllocationBytes => PastBytes;

    public override IEnumerable<byte[]> Seeds() => GoldenRecords;

    public override bool Run(byte[] input)
    {
        // This never throws, but only its results for the writer's own encoding are specified.
        RecordOutline.Of(input);

        var record = DecodeAndCompare(input);
        AssertPlainAgrees(input, record);
        var hasHash = TryParse(() => RecordHashReader.Hash(input, Key), out var hash);
        if (record is null) return false;

        Assert.True(hasHash);
        Assert.Equal(record.Hash(Key), hash);
        Assert.NotEmpty(record.Versions);
        var encoded = AssertRoundTrip(record, RecordCodec.Encode, bytes => RecordCodec.Decode(bytes));
        Assert.Equal(record, RecordCodec.Decode(encoded));
        Assert.Equal(record.Siblings.Min(sibling => sibling.ExpiresAtUnixMilliseconds), RecordExpiry.EarliestOf(encoded));
        var outline = RecordOutline.Of(encoded);
        Assert.Equal((record.Vector.Entries.Length, record.Siblings.Length), (outline.VectorEntries, outline.Siblings));
        Assert.Equal(record.Siblings.Any(sibling => !sibling.IsTombstone), outline.IsIndexed);
        return true;
    }

    private static Record? DecodeAndCompare(byte[] input)
    {
        Record? record = null;
        try
        {
            record = RecordCodec.Decode(input);
        }
        catch (InvalidDataException e)
        {
            // The generated parser has no limit on pasts, and reads a packed list with a negative length as empty.
            if (e.Message.Contains("siblings are too many", StringComparison.Ordinal)) return null;
            if (e.Message.Contains("a length is negative", StringComparison.Ordinal)) return null;
        }

        // It also validates a strong key's state, which RecordCodec leaves to RegisterCodec.
        if (!RegisterCodec.IsRegister(input)) MessageTarget.AssertAgrees(record, () => GeneratedRecords.Decode(input), RecordCodec.Encode);
        return record;
    }

    private static void AssertPlainAgrees(byte[] input, Record? record)
    {
        var buffer = default(PlainRecord.EntryBuffer);
        if (!PlainRecord.TryRead(input, buffer, out var plain)) return;
        Assert.NotNull(record);
        var version = Assert.Single(record.Siblings);
        Assert.Equal(
            (version.Dot, version.WriteId, version.Timestamp, version.ExpiresAtUnixMilliseconds, version.IsTombstone, record.VersionsHash()),
            (plain.Dot, plain.WriteId, plain.Timestamp, plain.ExpiresAtUnixMilliseconds, plain.IsTombstone, plain.VersionsHash()));
        AssertSameBytes(version.Value.Span, plain.Value);
    }
}
