using AkkaKv.Protocol;
using AkkaKv.Storage;

namespace AkkaKv.Node;

/// <summary>The free space that a node keeps, because every way to free space first needs some. Thread-safe.</summary>
/// <remarks>
/// <code>
/// free space   0 ---- flushes ---- compaction ---- tombstones and overwrites ----|---- growth ----
///                          Critical             |              Low               |     Normal
/// </code>
/// The automatic reserve follows the amount of data, not the size of the disk, so a small node can share a disk that is nearly full.
/// </remarks>
/// <param name="fileBytes">The size of one memtable or one table, whichever is larger.</param>
/// <param name="stores">The number of stores.</param>
/// <param name="configuredBytes">The setting <c>akkakv.disks.reserve</c>; null for automatic.</param>
/// <param name="members">Receives this node's level.</param>
internal sealed class DiskReserve(long fileBytes, int stores, long? configuredBytes, MemberSpace members) : IFreeSpace
{
    private readonly Lock _gate = new();

    /// <summary>Returns the free and total bytes of the disk; null if they are unknown.</summary>
    public required Func<(long Free, long Size)?> Volume { get; set; }

    /// <summary>Returns the size of the node's tables.</summary>
    public Func<long> TableBytes { get; set; } = () => 0;

    /// <summary>The reserve, as of the last measurement.</summary>
    public long Bytes { get; private set; }

    /// <summary>The size of the node's tables, as of the last measurement.</summary>
    public long MeasuredTableBytes { get; private set; }

    /// <summary>The space for one table and one commit log in each store.</summary>
    private long FlushBytes => 2 * fileBytes * stores;

    /// <inheritdoc/>
    public bool IsLow => members.Own != SpaceLevel.Normal;

    /// <summary>The size of memtables and tables with which the whole reserve takes at most about a quarter of a disk.</summary>
    public static long FileBytesOf(long diskBytes, int stores) => Math.Clamp(diskBytes / 32 / stores, 1 << 20, 64 << 20);

    /// <summary>Updates this node's level, and returns the space for one store's compaction.</summary>
    public long Measure()
    {
        var tableBytes = TableBytes();
        lock (_gate)
        {
            MeasuredTableBytes = tableBytes;
            if (Volume() is not { Size: > 0 } volume) return long.MaxValue;
            Bytes = configuredBytes ?? AutomaticBytes(tableBytes, volume.Size);
            members.Own = LevelAt(volume.Free, tableBytes);
            return (volume.Free - FlushBytes) / stores;
        }
    }

    private long AutomaticBytes(long tableBytes, long diskBytes)
    {
        var reclaimBytes = Math.Min(tableBytes, (3 * FlushBytes) + (tableBytes / 100));
        return Math.Min(FlushBytes + reclaimBytes, diskBytes / 3);
    }

    private SpaceLevel LevelAt(long freeBytes, long tableBytes)
    {
        if (freeBytes >= Bytes) return SpaceLevel.Normal;
        var compactionBytes = Math.Min(tableBytes, 3 * FlushBytes / 2);
        return freeBytes >= FlushBytes + compactionBytes ? SpaceLevel.Low : SpaceLevel.Critical;
    }
}
