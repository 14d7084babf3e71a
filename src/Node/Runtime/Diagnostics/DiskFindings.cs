using System.Globalization;

namespace AkkaKv.Node;

/// <summary>Derives the findings about each member's disk and its contents. Has no side effects.</summary>
internal static class DiskFindings
{
    /// <summary>Free disk space below this fraction is reported, because compaction needs space for the SSTables that it writes.</summary>
    public const double MinimumFreeShare = 0.05;

    public static IEnumerable<Finding> Of(ClusterView view) => view.Disks.SelectMany(disk => Of(disk.Name, disk.Info, view.Ring));

    /// <summary>Reports keys that an earlier release stored under the prefix that is now reserved; null if there are none.</summary>
    public static Finding? ReservedKeys(string name, int? count) => count is not > 0 ? null : new Finding(
        "reserved-keys", name,
        Text($"{name} holds {(count < ReservedPrefixKeys.Limit ? "" : "at least ")}{count} {(count == 1 ? "key" : "keys")} ")
        + @"that an earlier release stored under the prefix \0akkakv/, which is now reserved.",
        "They can be read, exported and deleted, but not written. List them with GET /kv?prefix=%00akkakv/, copy their values to other "
        + "keys, and delete them with DELETE /kv?key=%00akkakv/NAME.");

    public static Finding BelowReserve(string name, long reserveBytes) => new(
        "disk-space", name,
        Text($"The disk on {name} is nearly full: it has less free space than its reserve of {reserveBytes >> 20} MiB. ")
        + "Writes that add data fail unless enough other replicas have space.",
        "Delete keys, add nodes or enlarge the disk. Reads and deletes continue, and writes resume automatically.");

    private static IEnumerable<Finding> Of(string name, SpaceInfo disk, Ring ring)
    {
        if (disk.ReadOnlyBecause is { } outage)
        {
            yield return new Finding(
                "disk", name, $"{name} is read-only: {outage}.", "Reads continue. Writes need a quorum of the other replicas.");
        }

        if (disk is { ReserveBytes: { } reserve, ReadOnlyBecause: null } && disk.FreeBytes < reserve)
        {
            yield return BelowReserve(name, reserve);
        }
        else if (disk.CapacityBytes > 0 && (double?)disk.FreeBytes / disk.CapacityBytes is < MinimumFreeShare and var free)
        {
            yield return new Finding(
                "disk-space", name, Text($"The disk on {name} is nearly full: {100 * free:0.#}% free."),
                "Free some space, enlarge the disk, or add nodes. A node with a full disk rejects writes.");
        }

        if (disk.Unverified == true && ring.Conflicts.HasStrong)
        {
            yield return new Finding(
                "disk-unverified", name,
                $"{name} does not vote on strong keys: too few members have confirmed that its disk is not an old copy.",
                "Start the members that are down. Replace or remove those that are permanently lost, or, if they are half of all "
                + "members or more, use 'akkakv cluster recover'.");
        }

        if (disk.LostRanges > 0)
        {
            yield return new Finding(
                "lost-rows", name, Text($"{name} has lost rows in {disk.LostRanges} ranges and is restoring them from other replicas."),
                "Keep the other nodes running until the rebuild finishes. If this happens again, replace the disk.");
        }

        if (ReservedKeys(name, disk.ReservedPrefixKeys) is { } reserved) yield return reserved;
    }

    private static string Text(FormattableString text) => text.ToString(CultureInfo.InvariantCulture);
}
