using System.Collections.Immutable;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Decides whether all keys are available. The console and <c>akkakv status</c> both show this verdict first. Pure.</summary>
/// <param name="ring">The ring.</param>
/// <param name="dataCenter">The data center of the node that is asked.</param>
/// <param name="readable">The members that serve reads.</param>
/// <param name="writable">The members that accept writes.</param>
internal sealed class HealthVerdict(Ring ring, string dataCenter, HashSet<ReplicaId> readable, HashSet<ReplicaId> writable)
{
    private readonly ImmutableArray<string> _served = RingHealth.ServedBy(ring, dataCenter);

    /// <summary>The members that do not vote on strong keys, because their disks are not verified.</summary>
    public HashSet<ReplicaId> Unverified { get; init; } = [];

    private int Partitions => ring.Document.Partitions.Length;

    private string Place => _served is [{ Length: > 0 } name] ? $" in {name}" : "";

    public static HealthInfo Of(NodeParts node, Ring ring, ClusterView view)
    {
        var unverified = view.Disks.Where(disk => disk.Info.Unverified == true).Select(disk => disk.Name).ToHashSet();
        var verdict = new HealthVerdict(
            ring, ring.DataCenterOf(node.Context.Self), RingHealth.Readable(node, ring), RingHealth.Writable(node, ring))
        {
            Unverified = [.. ring.Members.Where(member => unverified.Contains(member.Name)).Select(member => member.ReplicaId)],
        };
        return verdict.Decide();
    }

    /// <summary>The verdict of a node in an <see cref="UpgradeHold"/>.</summary>
    public static HealthInfo OfHeldNode() =>
        Verdict(HealthInfo.Critical, "Held for an upgrade", "This node's data is unchanged, but it serves no keys.");

    public HealthInfo Decide()
    {
        var unreadable = PartitionsWhere(partition => !HasQuorum(partition, ring.Document.ReadQuorum, readable));
        var unwritable = PartitionsWhere(partition => !HasQuorum(partition, ring.Document.WriteQuorum, writable));
        var voters = writable.Except(Unverified).ToHashSet();
        var withoutMajority = PartitionsWhere(
            partition => ring.Conflicts.HasStrong && ring.MajorityOf(partition).Unreachable(voters.Contains) is not null);
        if (unreadable.Count > 0)
        {
            var detail = $"Too few of their replicas{Place} are reachable.";
            return Outage($"{ShareOf(unreadable)} unavailable", detail, unreadable, unwritable, withoutMajority);
        }

        if (unwritable.Count > 0)
        {
            var detail = $"Too few of their replicas{Place} accept writes.";
            return Outage($"{ShareOf(unwritable)} lack a write quorum", detail, unwritable, unwritable, withoutMajority);
        }

        if (withoutMajority.Count == 0) return Available();
        var headline = withoutMajority.Count == Partitions
            ? "All strong keys are unavailable"
            : $"Strong keys are unavailable in {ShareOf(withoutMajority)}";
        return Verdict(HealthInfo.Critical, headline, $"No majority of their replicas can vote. Ordinary keys are available{Place}.");
    }

    private static HealthInfo Verdict(string level, string headline, string detail) =>
        new() { Level = level, Headline = headline, Detail = detail };

    /// <summary>Adds what the headline does not cover, so that no key is called available unless it is.</summary>
    private HealthInfo Outage(string headline, string detail, HashSet<int> named, HashSet<int> unwritable, HashSet<int> withoutMajority)
    {
        if (!unwritable.IsSubsetOf(named)) detail += $" {ShareOf(unwritable)} lack a write quorum.";
        if (withoutMajority.Count > 0) detail += $" Strong keys are unavailable in {ShareOf(withoutMajority)}.";
        if (named.Count < Partitions && unwritable.IsSubsetOf(named) && withoutMajority.IsSubsetOf(named))
            detail += " All other keys are available.";
        return Verdict(HealthInfo.Critical, headline, detail);
    }

    private HealthInfo Available()
    {
        var degraded = PartitionsWhere(partition => !ring.OwnerIdsOf(partition).All(writable.Contains));
        var replicas = degraded.Count switch
        {
            0 => $"every key has {Phrases.Count(ring.OwnerLists.Min(list => list.Owners.Length), "replica")}",
            var count when count == Partitions => "all partitions are under-replicated",
            _ => $"{ShareOf(degraded)} are under-replicated",
        };
        if (RingHealth.FailuresSurvivable(ring, dataCenter, readable, writable) == 0)
        {
            var headline = $"Cannot tolerate another node failure{(ring.DataCenters.Length > 1 ? Place : "")}";
            return Verdict(HealthInfo.Warning, headline, $"All keys are still available; {replicas}.");
        }

        var nodes = Phrases.Count(readable.Count, "node") + Spread();
        var detail = degraded.Count == 0 ? $"{nodes} up; {replicas}." : $"However, {replicas}.";
        return Verdict(HealthInfo.Ok, "All keys are available", detail);
    }

    /// <summary>Counts the largest failure domains, if there are several.</summary>
    private string Spread()
    {
        var dataCenters = ring.Members.Select(member => member.DataCenter).Distinct().Count();
        if (dataCenters > 1) return $" in {Phrases.Count(dataCenters, "data center")}";
        var racks = ring.Members.Select(member => member.Rack).Distinct().Count();
        return racks > 1 ? $" in {Phrases.Count(racks, "rack")}" : "";
    }

    /// <summary>At a tiebreaker, a quorum in any larger data center is enough, because clients fail over to it.</summary>
    private bool HasQuorum(int partition, int quorum, HashSet<ReplicaId> available) => _served.Any(name =>
    {
        var owners = RingHealth.Near(ring, ring.OwnersOf(partition), name);
        return RingHealth.Count(available, owners) >= ring.Quorums.Of(quorum, owners.Length);
    });

    private HashSet<int> PartitionsWhere(Func<int, bool> condition) => [.. Enumerable.Range(0, Partitions).Where(condition)];

    private string ShareOf(HashSet<int> partitions) => FormattableString.Invariant($"{partitions.Count:N0} of {Partitions:N0} partitions");
}
