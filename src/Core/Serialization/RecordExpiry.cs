namespace AkkaKv.Protocol;

/// <summary>Finds the expiries in an encoded record without decoding it.</summary>
internal static class RecordExpiry
{
    /// <summary>
    /// The earliest expiry time of any version, in Unix milliseconds; null if no version expires or the bytes are not a record.
    /// </summary>
    public static long? EarliestOf(ReadOnlySpan<byte> record) => RecordOutline.Of(record).EarliestExpiry;
}
