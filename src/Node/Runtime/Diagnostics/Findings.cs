using System.Collections.Immutable;
using System.Globalization;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Derives findings from a node's view of the cluster, most urgent first. Has no side effects.</summary>
internal static class Findings
{
    /// <summary>Hints for a reachable member are normally replayed within seconds. Hints older than this are reported.</summary>
    public static readonly TimeSpan StalledHintThreshold = TimeSpan.FromMinutes(10);

    /// <summary>Moves that make no progress for this long are reported. One large partition can take minutes.</summary>
    public static readonly TimeSpan StalledMoveThreshold = TimeSpan.FromMinutes(10);

    /// <summary>Restarts, upgrades and moves routinely block purges for a while. Purges that stay blocked this long are reported.</summary>
    public static readonly TimeSpan BlockedPurgeThreshold = TimeSpan.FromHours(1);

    /// <summary>How long a rejected disk is reported. The node is often rebuilt before an operator looks.</summary>
    public static readonly TimeSpan OutdatedDiskRetention = TimeSpan.FromHours(1);

    public static IEnumerable<Finding> Of(ClusterView view) =>
    [
        .. DataCenterFindings.Outages(view), .. ForeignNodeFindings.Of(view),
        .. Keys(view), .. Members(view), .. Disks(view), .. RestoreFindings.Of(view), .. Clocks(view), .. Failures(view),
        .. Copies(view.Ring.Document), .. SecurityFindings.Certificates(view), .. Moves(view), .. Hints(view), .. Purges(view),
        .. DataCenterFindings.Lags(view), .. ReplacementFindings.Of(view), .. ScalingFindings.Of(view), .. Waiting(view),
        .. FeedFindings.Of(view), .. KeyIndexes(view), .. IndexSummary.FindingsOf(view), .. DeclarationFindings.Of(view),
    ];

    /// <summary>Reports data centers that have fewer replicas than configured.</summary>
    public static IEnumerable<Finding> Copies(RingDocument ring) =>
        RingCopies.Findings(ring).Select(finding => new Finding("copies", finding.DataCenter, finding.What, finding.NextStep));

    /// <summary>Reports strong keys that are unavailable until an operator runs a recovery; null if there are none.</summary>
    public static Finding? RecoveryNeeded(RingDocument ring)
    {
        var partitions = ring.Partitions.Count(partition => StrongOwners.NeedsRecovery(ring, partition));
        if (partitions == 0) return null;
        var lost = ring.Members.Where(member => member.State == RingMemberState.Lost).Select(member => $"--lost {Quoted(member.Name)}");
        return new Finding(
            "recovery-needed", "",
            Text($"Without the removed members, strong keys in {partitions} partitions have no majority and are unavailable."),
            "Make sure that the removed members are stopped, then recover. Strong writes that only they held will be lost.")
        {
            Command = $"akkakv cluster recover {string.Join(' ', lost.Distinct())}",
        };
    }

    private static IEnumerable<Finding> Keys(ClusterView view)
    {
        const string StartMembers = "Start the members that are down, or restore network connectivity.";
        var state = view.ReadOnlyMembers.Any() ? "writable" : "reachable";
        if (RecoveryNeeded(view.Ring.Document) is { } needed) yield return needed;
        else if (view.PartitionsWithoutMajority > 0)
        {
            yield return new Finding(
                "no-majority", "",
                Text($"Strong keys in {view.PartitionsWithoutMajority} partitions are unavailable: no majority is {state}."),
                WithDiskAdvice(view, $"{StartMembers} If they are permanently lost, use 'akkakv cluster recover'."));
        }

        if (view.PartitionsWithoutWriteQuorum == 0) yield break;
        yield return new Finding(
            "no-write-quorum", "",
            Text($"{view.PartitionsWithoutWriteQuorum} partitions have too few {state} owners for the default write quorum. ")
            + "Strict writes to them fail, and other writes of ordinary keys need fallback nodes."
            + (view.Absent.IsEmpty ? "" : " Reads can fail too."),
            WithDiskAdvice(view, StartMembers));
    }

    private static IEnumerable<Finding> Members(ClusterView view) =>
        DataCenterFindings.OtherAbsentMembers(view).Select(member => Member(view, member));

    private static Finding Member(ClusterView view, AbsentMember member) => member.IsDown
        ? new Finding(
            "member-down", member.Name, $"{member.Name} is down{By(member.Witnesses)}{Because(member)}.",
            "Restart it; other nodes keep hints for it. "
            + $"If it is permanently lost, replace it: akkakv cluster replace {Quoted(member.Name)} NODE --lost.")
        {
            Since = member.Since,
        }
        : new Finding(
            "member-suspected", member.Name,
            $"{view.Name} cannot reach {member.Name}, and no other node confirms that it is down{Because(member)}.",
            $"Check the network between {view.Name} and {member.Name}.")
        {
            Since = member.Since,
        };

    private static IEnumerable<Finding> Disks(ClusterView view) => DiskFindings.Of(view).Concat(view.OutdatedDisks
        .Where(disk => view.Now - disk.RejectedAt < OutdatedDiskRetention)
        .Select(disk => new Finding(
            "disk-outdated", disk.Name, $"{disk.Name} started with an outdated disk and was rejected: {disk.Reason}.",
            "It is rebuilt from the other replicas once a majority of members is up. If you did not restore a backup, check the disk.")));

    private static IEnumerable<Finding> KeyIndexes(ClusterView view)
    {
        if (view.KeyIndexStatus is { Failure: not null } failed && !view.IsReadOnly)
        {
            yield return new Finding(
                "key-index-failed", view.Name, $"The key index of {view.Name} {failed.Describe()}.",
                "Check the disk. The node keeps trying, and no data is affected. Listings in key order use the other replicas.");
        }
        else if (view.KeyIndexStatus is { IsComplete: false, Failure: null } building)
        {
            var because = building.BuildReason is { } reason ? $", because {reason}" : "";
            yield return new Finding(
                "key-index-building", view.Name, $"The key index of {view.Name} {building.Describe()}{because}.",
                "No action is needed. Listings in key order are unavailable while too few replicas have a complete index.");
        }
    }

    private static IEnumerable<Finding> Clocks(ClusterView view)
    {
        IEnumerable<(string Name, long Lead)> off = Math.Abs(view.ClockLeadMilliseconds) > ClockMonitor.ToleranceMilliseconds
            ? [(view.Name, view.ClockLeadMilliseconds)]
            : view.ClocksOff;
        return off.Select(clock => new Finding(
            "clock", clock.Name,
            Text($"The clock on {clock.Name} is {Math.Abs(clock.Lead) / 1000.0:0.0} s ")
            + $"{(clock.Lead > 0 ? "ahead of" : "behind")} the other nodes.",
            $"Synchronize it with NTP. Until then, {clock.Name} may reject requests."));
    }

    private static IEnumerable<Finding> Failures(ClusterView view)
    {
        if (view.FailuresSurvivable > 0 || view.PartitionsWithoutWriteQuorum > 0) yield break;
        var ring = view.Ring.Document;
        var most = RingCopies.Wanted(ring).Max(wanted => wanted.Replicas);
        var nextStep = !view.Absent.IsEmpty ? $"Restart {string.Join(", ", view.Absent.Select(member => member.Name))}."
            : !RingCopies.IsComplete(ring) || view.Ring.IsMoving ? "Wait for the partition moves to finish."
            : most < 3 ? "Tolerating a failure requires three replicas. "
                + "Grow the cluster to three nodes, then raise the replica count (akkakv cluster replicas)."
            : "Add nodes.";
        yield return new Finding(
            "no-failure-survivable", "", "Another node failure would leave some keys without a quorum of owners.",
            WithDiskAdvice(view, nextStep));
    }

    private static IEnumerable<Finding> Moves(ClusterView view)
    {
        var (pending, moved) = (view.Ring.PartitionsIn(MovePhase.Pending), view.Ring.PartitionsIn(MovePhase.Moved));
        if (pending + moved == 0) yield break;
        if (view.IsPaused)
        {
            yield return new Finding("moves-paused", view.Name, $"{view.Name} has paused its partition moves.", "Resume them.")
            {
                Command = "akkakv cluster resume",
            };
            yield break;
        }

        yield return new Finding(
            "moves-stand", "", Text($"{pending + moved} partitions are moving, but {view.Name} sees no progress."),
            "Make sure the source and target nodes are running, and check their logs. To cancel unfinished moves: akkakv cluster cancel.")
        {
            Command = "akkakv cluster moves",
            MinimumDuration = StalledMoveThreshold,
            Progress = Text($"{view.Ring.Epoch} {pending} {moved} {view.Moves}"),
        };
    }

    private static IEnumerable<Finding> Hints(ClusterView view) => view.Hints
        .Where(hint => view.Now - hint.Oldest >= StalledHintThreshold)
        .Select(hint => new Finding(
            "hints-wait", hint.Name, Text($"{view.Name} has undelivered hints for {hint.Name}: {hint.Held.Hints} keys."),
            hint.Held.WithheldBecause.Length > 0
                ? $"{hint.Name} is rejecting some of them: {hint.Held.WithheldBecause}."
                : $"Check the log on {view.Name}.")
        {
            Command = "akkakv hints",
            // After a long outage, a member's hints are old but are replayed within seconds, so wait before reporting them.
            MinimumDuration = StalledHintThreshold,
            Progress = Text($"{hint.Oldest.UtcTicks}"),
        });

    private static IEnumerable<Finding> Purges(ClusterView view)
    {
        if (view.PurgeBlockedBy is not { } reason) yield break;
        yield return new Finding(
            "purge-blocked", view.Name, $"Tombstones are accumulating on {view.Name}, because purges are blocked: {reason}.",
            "Purges resume automatically once the cause is fixed.")
        {
            MinimumDuration = BlockedPurgeThreshold,
        };
    }

    private static IEnumerable<Finding> Waiting(ClusterView view) => view.Waiting.Select(node => new Finding(
        "node-waits", node.Name, $"{node.Name} is waiting to join the ring.",
        view.ReplacesMembers
            ? "Leave it as a spare for automatic replacement, or stage its join and commit it."
            : "Stage the join, then commit it.")
    {
        Since = node.Since,
        Command = $"akkakv cluster join {Quoted(node.Name)}",
    });

    /// <summary>Adds the advice for read-only members to a next step. It replaces that step if no member is absent.</summary>
    private static string WithDiskAdvice(ClusterView view, string nextStep)
    {
        if (!view.ReadOnlyMembers.Any()) return nextStep;
        var advice = $"Free space or repair the disk on {string.Join(", ", view.ReadOnlyMembers)}.";
        return view.Absent.IsEmpty ? advice : $"{advice} {nextStep}";
    }

    private static string By(ImmutableArray<string> witnesses) =>
        witnesses.IsEmpty ? "" : $" (reported by {Phrases.List(witnesses)})";

    private static string Because(AbsentMember member) => member.Reason.Length == 0 ? "" : $": {member.Reason}";

    /// <summary>Quotes a name for the shell. The name comes from another node, so it must not be able to inject a command.</summary>
    public static string Quoted(string name) =>
        name.Length > 0 && name.All(letter => char.IsAsciiLetterOrDigit(letter) || letter is '.' or '_' or '-') && name[0] != '-'
            ? name
            : $"'{name.Replace("'", "'\\''", StringComparison.Ordinal)}'";

    private static string Text(FormattableString text) => text.ToString(CultureInfo.InvariantCulture);
}
