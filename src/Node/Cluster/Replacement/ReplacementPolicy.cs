using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <param name="Info">The countdown or the obstacle, for operators and the autoscaler.</param>
/// <param name="Plan">The change to propose now, which is valid only for the ring that it was made for; usually null.</param>
internal sealed record ReplacementVerdict(ReplacementInfo Info, RingPlan? Plan = null);

/// <summary>Decides whether a member that is down is declared lost, and which nodes get its partitions. Pure.</summary>
/// <remarks>
/// It acts only on a single failure that all other members confirm. A second absent member may be the sign of a rack or data center
/// outage, and the two may hold the only copies of a write. A wrong verdict costs a rebuild, but loses no write that a quorum has stored,
/// because the ring change fences the member.
/// </remarks>
internal sealed class ReplacementPolicy(ReplacementEvidence evidence, TimeSpan replaceAfter)
{
    /// <summary>Partitions differ in size, and compactions need room.</summary>
    private const double SpaceMargin = 1.5;

    private Ring Ring => evidence.Ring;

    /// <summary>Returns null if every member has responded.</summary>
    public ReplacementVerdict? Decide()
    {
        var absent = Ring.Members.Where(member => !evidence.Reports.ContainsKey(member.ReplicaId)).ToList();
        if (absent.MaxBy(evidence.DowntimeOf) is not { } down) return null;
        var secondsLeft = (long)Math.Ceiling((replaceAfter - evidence.DowntimeOf(down)).TotalSeconds);
        var info = new ReplacementInfo { Member = down.Name, SecondsLeft = Math.Max(0, secondsLeft) };
        if (FindObstacle(down, absent) is { } obstacle) return new(info with { Obstacle = obstacle });

        string? shortage = null;
        foreach (var edits in Alternatives(down))
        {
            (var plan, shortage) = TryPlan(edits);
            if (shortage is null) return new(info, info.SecondsLeft == 0 ? plan : null);
        }

        return new(info with { Obstacle = shortage, NeedsSpare = true });
    }

    /// <summary>The number of racks over which the replicas of a partition are spread, in all data centers.</summary>
    private static int RackSpreadOf(RingDocument ring) => RingCopies.Wanted(ring).Sum(dataCenter =>
    {
        var members = ring.Members.Where(member => member.TakesShare && (ring.DataCenters.IsEmpty || member.DataCenter == dataCenter.Name));
        return Math.Min(dataCenter.Replicas, members.DistinctBy(member => member.Rack).Count());
    });

    private static int ReplicasOf(RingDocument ring) => RingCopies.Possible(ring).Sum(dataCenter => dataCenter.Replicas);

    private string? FindObstacle(RingMember down, List<RingMember> absent)
    {
        if (Ring.Document.SuspendsReplacement) return "an operator has suspended automatic replacement";
        if (absent.Find(member => member != down) is { } other) return $"{other.Name} is not responding either";
        if (FindLostCoOwner(down) is { } earlier) return $"the replicas of {earlier.Name} are still being rebuilt from it";
        foreach (var (witness, report) in evidence.Reports)
        {
            if (report.Downtimes is null) return $"{Ring.NameOf(witness)} runs an earlier release";
            if (!report.Downtimes.ContainsKey(down.ReplicaId)) return $"{Ring.NameOf(witness)} does not see it as down";
        }

        if (Ring.Members.Count(member => Ring.DataCenterOf(member) == Ring.DataCenterOf(down)) == 1)
            return "it is the only member in its data center";
        var lost = Ring.Document.Members.Where(member => member.State == RingMemberState.Lost);
        var without = new DownMembers(lost.Append(down).Select(member => member.ReplicaId));
        var starts = Enumerable.Range(0, Ring.Document.Partitions.Length).Select(Ring.StartOf);
        return starts.Any(token => without.CostMajority(Ring, token)) ? "some partitions have no majority without it" : null;
    }

    /// <summary>
    /// A lost member that still owns a partition together with this one, which may then hold the last copy of a write. A member that only
    /// receives the lost member's partitions, as a spare does, has no such co-owner.
    /// </summary>
    private RingMember? FindLostCoOwner(RingMember down) => Ring.OwnerLists
        .Where(list => list.Owners.Contains(down))
        .SelectMany(list => list.Owners)
        .FirstOrDefault(owner => owner.State == RingMemberState.Lost);

    /// <summary>A spare on the same rack comes first, because it moves the least data.</summary>
    private IEnumerable<RingEdit[]> Alternatives(RingMember down)
    {
        var spares = evidence.Spares.Select(spare => spare.Card)
            .Where(card => down.TakesShare && (Ring.Document.DataCenters.IsEmpty || card.DataCenter == down.DataCenter));
        foreach (var card in spares.OrderBy(card => card.Rack != down.Rack))
        {
            yield return card.Rack == down.Rack
                ? [new ReplaceEdit(down.ReplicaId, card, IsLost: true)]
                : [new RemoveEdit(down.Name) { Replica = down.ReplicaId }, new JoinEdit(card)];
        }

        yield return [new RemoveEdit(down.Name) { Replica = down.ReplicaId }];
    }

    private (RingPlan? Plan, string? Shortage) TryPlan(RingEdit[] edits)
    {
        try
        {
            var plan = new RingPlan(Ring.Document, RingChange.Apply(Ring.Document, edits));
            return (plan, FindShortage(plan));
        }
        catch (RingChangeException e)
        {
            return (null, $"the change is invalid ({e.Message.TrimEnd('.')})");
        }
    }

    private string? FindShortage(RingPlan plan)
    {
        if (ReplicasOf(plan.After) < ReplicasOf(plan.Before)) return "too few nodes would remain for all replicas";
        if (RackSpreadOf(plan.After) < RackSpreadOf(plan.Before)) return "its rack would have no node left";
        var partitionBytes = SpaceMargin * evidence.PartitionBytes;
        foreach (var (index, partitions) in plan.Copies.CountBy(copy => copy.Target))
        {
            var receiver = plan.After.Members[index];
            var available = evidence.AvailableBytesOf(receiver.ReplicaId);
            if (available is null) return $"the free disk space of {receiver.Name} is unknown";
            var needed = (long)(partitions * partitionBytes);
            if (available <= needed)
                return $"{receiver.Name} needs {1 + (needed >> 20)} MiB of disk space beyond its reserve, but has {available >> 20}";
        }

        return null;
    }
}
