using System.Globalization;

namespace AkkaKv.Storage;

/// <summary>The result of opening and recovering a store.</summary>
public sealed record RecoveryReport
{
    /// <summary>True if the directory did not contain a store.</summary>
    public bool IsNewStore { get; init; }

    /// <summary>
    /// True if the store is new or was closed cleanly. False after a crash, a power loss or a shutdown in the read-only state. Each
    /// unacknowledged batch may then be either fully present or absent.
    /// </summary>
    public bool WasClosedCleanly { get; init; }

    /// <summary>Commit logs that were read.</summary>
    public int LogsReplayed { get; init; }

    /// <summary>The batches found in the replayed logs.</summary>
    public long BatchesReplayed { get; init; }

    /// <summary>The rows (puts and deletes) found in the replayed logs.</summary>
    public long RowsReplayed { get; init; }

    /// <summary>
    /// File tails that were discarded because they contained no valid, durable record. They held no acknowledged writes. A recycled log has
    /// such a tail after any unclean shutdown, even if no append was interrupted.
    /// </summary>
    public IReadOnlyList<CutTail> CutTails { get; init; } = [];

    /// <summary>
    /// Tables that could not be opened. They remain in place, and every read in their key range fails with the error listed here.
    /// Opening a store checks only the 64 newest tables, and that no table is missing. The others are checked in the background and
    /// reported by <see cref="IStorageEngine.DamagedRanges"/>.
    /// </summary>
    public IReadOnlyList<CorruptionException> DamagedTables { get; init; } = [];

    /// <summary>The number of obsolete files deleted, including those left by an interrupted flush.</summary>
    public int FilesDeleted { get; init; }

    /// <summary>The highest sequence number that was recovered.</summary>
    public ulong LastSequence { get; init; }

    /// <summary>How long opening took.</summary>
    public TimeSpan Elapsed { get; init; }

    /// <summary>Formats the report for a log message.</summary>
    public override string ToString()
    {
        if (IsNewStore)
            return "a new store";

        var parts = new List<string>
        {
            WasClosedCleanly ? "clean shutdown" : "unclean shutdown",
            string.Create(
                CultureInfo.InvariantCulture,
                $"replayed {BatchesReplayed} batches with {RowsReplayed} rows from {LogsReplayed} logs, up to sequence {LastSequence}"),
        };
        // The length of a tail includes preallocated and recycled space, so it does not say how much data was discarded.
        parts.AddRange(CutTails.Select(cut => $"ignored an incomplete append or recycled space at offset {cut.Offset} of {cut.File}"));
        parts.AddRange(DamagedTables.Select(damage => $"a table cannot be read: {damage.Message}"));
        return string.Join("; ", parts);
    }
}
