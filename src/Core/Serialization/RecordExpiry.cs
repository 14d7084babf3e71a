using System.ComponentModel;

namespace AkkaKv.Protocol;

/// <summary>Finds the expiries in an encoded record without decoding it.</summary>
[Obsolete(NodesOnly.Reason, DiagnosticId = NodesOnly.Id)]
[EditorBrowsable(EditorBrowsableState.Never)]
public static class RecordExpiry
{
    /// <summary>
    /// The earliest expiry time of any version, in Unix milliseconds; null if no version expires or the bytes are not a record.
    /// </summary>
    public static long? EarliestOf(ReadOnlySpan<byte> record) => RecordOutline.Of(record).EarliestExpiry;
}
