using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Limits an export to the writes that have reached one data center. Pure. See README.md.</summary>
/// <param name="DataCenter">The data center.</param>
/// <param name="Mode">One of the <see cref="LocalBackupModes"/>.</param>
internal sealed record LocalExport(string DataCenter, string Mode)
{
    /// <summary>True if no request leaves the data center, so the backup has no snapshot and no linearizable reads.</summary>
    public bool ReadsLocalOwnersOnly => Mode != LocalBackupModes.Majority;

    /// <summary>True if strong keys may be outdated, so that nodes which restarted during the outage can be read.</summary>
    public bool AcceptsUnverifiedDisks => Mode == LocalBackupModes.Unconfirmed;

    /// <summary>The best backup that a data center can take by itself.</summary>
    /// <param name="ring">The ring.</param>
    /// <param name="dataCenter">The data center.</param>
    /// <param name="isReachable">Whether a member can be read now.</param>
    /// <param name="down">The members that have been down for a while.</param>
    /// <param name="hasSecondCopies">Whether a member last reported <see cref="NodeFeature.SecondCopies"/>.</param>
    public static LocalBackupInfo Plan(
        Ring ring, string dataCenter, Func<ReplicaId, bool> isReachable, DownMembers down, Func<ReplicaId, bool> hasSecondCopies)
    {
        var remote = ring.Members.Where(member => ring.DataCenterOf(member) != dataCenter).Select(member => member.ReplicaId).ToList();
        var remoteDown = remote.Where(down.Contains).ToDictionary(member => member, _ => "down");
        var partitions = Enumerable.Range(0, ring.Document.Partitions.Length).ToList();
        // The second copies of a tiebreaker's writes can be on any other member, including a local one.
        var areOthersReadable = ring.Members.Select(member => member.ReplicaId).Except(remoteDown.Keys).All(isReachable)
            && ring.Document.Partitions.All(partition => partition.Holders.All(holder => ring.Document.Members[holder].IsPresent));
        // Fewer failures make a backup partial, but are no reason to give up the other members of their data center.
        var hasOutage = remote.GroupBy(ring.DataCenterOf).Any(members => 2 * members.Count(down.Contains) >= members.Count());
        var isRequired = hasOutage && partitions.Exists(partition =>
            ExportQuorum.WhyIncomplete(ring, partition, remoteDown, member => areOthersReadable && hasSecondCopies(member)) is not null);
        return new LocalBackupInfo { DataCenter = dataCenter, Mode = ChooseMode(), IsRequired = isRequired };

        string ChooseMode()
        {
            // Without an outage, the operator has asked not to depend on a slow link.
            if (!isRequired || !ExportQuorum.HasStrongKeys(ring)) return LocalBackupModes.Unconfirmed;
            if (partitions.TrueForAll(partition => ring.MajorityOf(partition).Unreachable(isReachable) is null))
                return LocalBackupModes.Majority;
            return remoteDown.Count == remote.Count && partitions.TrueForAll(partition => MeetsEveryMajority(ring, partition, isReachable))
                ? LocalBackupModes.Isolated
                : LocalBackupModes.Unconfirmed;
        }
    }

    public bool Skips(Ring ring, RingMember member) => ReadsLocalOwnersOnly && ring.DataCenterOf(member) != DataCenter;

    /// <exception cref="ExportException">The backup is isolated, but the owners that were read may lack a committed value.</exception>
    public void RequireCommittedValues(Ring ring, int partition, Func<ReplicaId, bool> wasRead)
    {
        if (Mode == LocalBackupModes.Isolated && !MeetsEveryMajority(ring, partition, wasRead))
            throw ExportException.IsolationLost($"Too few local owners of partition {partition} can be read.");
    }

    private static bool MeetsEveryMajority(Ring ring, int partition, Func<ReplicaId, bool> isRead) =>
        ring.MajorityOf(partition).Groups.All(group => group.Count(owner => !isRead(owner)) < group.Required);
}
