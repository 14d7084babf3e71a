using System.Globalization;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Limits on the number and total size of a key's siblings. Soft limits warn the client; hard limits reject the write.</summary>
/// <param name="WarnCount">The sibling count at which the client is warned.</param>
/// <param name="MaximumCount">The hard limit on the sibling count; at most <see cref="Record.MaximumSiblings"/>.</param>
/// <param name="WarnBytes">The total value size at which the client is warned.</param>
/// <param name="MaximumBytes">The hard limit on the total value size; at most <see cref="Record.MaximumBytes"/>.</param>
internal sealed record SiblingLimits(int WarnCount, int MaximumCount, int WarnBytes, int MaximumBytes)
{
    /// <summary>The limits of the reference configuration.</summary>
    public static SiblingLimits Default { get; } = new(25, Record.MaximumSiblings, 2 * 1024 * 1024, Record.MaximumBytes);

    /// <summary>The total size of a record's values, in bytes.</summary>
    public static long BytesOf(Record record)
    {
        var bytes = 0L;
        foreach (var sibling in record.Siblings) bytes += sibling.Value.Length;
        return bytes;
    }

    /// <summary>
    /// True if a write exceeds a limit and also grows the record. Merging replicas can push a record over a limit, and clients must then be
    /// able to shrink it step by step.
    /// </summary>
    public bool Refuses(Record? held, Record made) =>
        (made.Siblings.Length > MaximumCount && made.Siblings.Length > (held?.Siblings.Length ?? 0))
        || (BytesOf(made) is var bytes && bytes > MaximumBytes && bytes > (held is null ? 0 : BytesOf(held)));

    /// <summary>
    /// True if a merged record would be too large to send between nodes. Each replica applies the configured limits only to its own copy,
    /// so replicas that accept writes independently can produce a merged record several times that size. In a typical cluster, such a
    /// record is still below this limit.
    /// </summary>
    public static bool CannotBeSent(Record? held, Record merged, int bytes) =>
        bytes > LaneInbox.MaximumMergedBytes - Record.MaximumBytes && merged.Siblings.Length > (held?.Siblings.Length ?? 0);

    /// <summary>The warning for the client that wrote a record; empty if there is none.</summary>
    public string WarningOf(Record made)
    {
        // A single version is exactly what the client sent, so its size needs no warning.
        if (made.Siblings.Length == 1) return "";
        var bytes = BytesOf(made);
        return made.Siblings.Length < WarnCount && bytes < WarnBytes ? "" : string.Create(
            CultureInfo.InvariantCulture,
            $"The key has {made.Siblings.Length} concurrent versions totaling {bytes} bytes; the limit is {MaximumCount} versions or "
            + $"{MaximumBytes} bytes. Read the key, merge the versions, and write the result with the context from that read.");
    }

    public static SiblingLimits Read(SettingsReader read)
    {
        var maximumCount = read.Number("akkakv.limits.siblings", 1, Record.MaximumSiblings);
        var maximumBytes = (int)read.Bytes("akkakv.limits.record-bytes", 1024 * 1024, Record.MaximumBytes);
        return new SiblingLimits(
            read.Number("akkakv.limits.siblings-warn", 2, Record.MaximumSiblings),
            maximumCount,
            (int)read.Bytes("akkakv.limits.record-bytes-warn", 1, Record.MaximumBytes),
            maximumBytes);
    }
}
