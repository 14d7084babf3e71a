using System.Globalization;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>
/// Limits for the number of a key's siblings and for their total size. The lower limits only warn the writer; the upper ones refuse the
/// write.
/// </summary>
/// <param name="WarnCount">The number of siblings from which on the writer is warned.</param>
/// <param name="MaximumCount">A write that would leave more siblings is refused; at most <see cref="Record.MaximumSiblings"/>.</param>
/// <param name="WarnBytes">The total size of the values from which on the writer is warned.</param>
/// <param name="MaximumBytes">A write that would leave a greater total size is refused; at most <see cref="Record.MaximumBytes"/>.</param>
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
    /// True if a write exceeds a limit and also increases what the record had. Merging replicas can bring a record over a limit, and
    /// clients must then be able to reduce it step by step.
    /// </summary>
    public bool Refuses(Record? held, Record made) =>
        (made.Siblings.Length > MaximumCount && made.Siblings.Length > (held?.Siblings.Length ?? 0))
        || (BytesOf(made) is var bytes && bytes > MaximumBytes && bytes > (held is null ? 0 : BytesOf(held)));

    /// <summary>
    /// True if a merged record would be too large for nodes to send to each other. Each owner applies the limits above only to its own
    /// copy. So owners that accept writes separately can together create a record several times as large, which is still below this limit
    /// in a usual cluster.
    /// </summary>
    public static bool CannotBeSent(Record? held, Record merged, int bytes) =>
        bytes > LaneInbox.MaximumMergedBytes - Record.MaximumBytes && merged.Siblings.Length > (held?.Siblings.Length ?? 0);

    /// <summary>The warning for the writer of a record; empty if there is none.</summary>
    public string WarningOf(Record made)
    {
        // A single version is only what its writer has sent, however large it is.
        if (made.Siblings.Length == 1) return "";
        var bytes = BytesOf(made);
        return made.Siblings.Length < WarnCount && bytes < WarnBytes ? "" : string.Create(
            CultureInfo.InvariantCulture,
            $"The key has {made.Siblings.Length} concurrent versions of {bytes} bytes in all, and at {MaximumCount} or {MaximumBytes} bytes no more are taken. Read it, merge them, and put the result with the context of that read.");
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
