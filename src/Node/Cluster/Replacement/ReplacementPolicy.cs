using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <param name="Info">The countdown or the obstacle, for operators and the autoscaler.</param>
/// <param name="Plan">The change to propose now, which is valid only for the ring that it was made for; usually null.</param>
internal sealed record ReplacementVerdict(ReplacementInfo Info, RingPlan? Plan = null);

/// <summary>Decides whether a member that is down is declared lost, and which nodes get its partitions. Pure.</summary>
/// <remarks>
/// It acts on a failure that all responding members confirm, and that is independent of any others (<see cref="FailureIndependence"/>).
/// Each verdict concerns one member. A wrong one costs a rebuild, but loses no write that a quorum has stored, because the ring change
/// fences the member.
/// </remarks>
internal sealed class ReplacementPolicy(ReplacementEvidence evidence, TimeSpan replaceAfter)
{
    /// <summary>Partitions differ in size, and compactions need room.</summary>
    private const double SpaceMargin = 1.5;

    private readonly FailureIndependence _independence = new(evidence, replaceAfter);

    private Ring Ring => evidence.Ring;

    /// <summary>
    /// The verdict on the member that has been down longest, unless another can be replaced now or lacks only a spare. Returns null if
    /// every member has responded.
    /// </summary>
    public ReplacementVerdict? Decide()
    {
        List<ReplacementVerdict> verdicts = [];
        foreach (var down in evidence.Absent.OrderByDescending(evidence.DowntimeOf))
        {
            if (verdicts.Count > 0 && evidence.DowntimeOf(down) < replaceAfter) break;
            var verdict = DecideOn(down);
            if (verdict.Plan is not null) return verdict;
            verdicts.Add(verdict);
        }

        return verdicts.Find(verdict => verdict.Info.NeedsSpare) ?? verdicts.FirstOrDefault();
    }

    private ReplacementVerdict DecideOn(RingMember down)
    {
        var secondsLeft = (long)Math.Ceiling((replaceAfter - evidence.DowntimeOf(down)).TotalSeconds);
        var info = new ReplacementInfo { Member = down.Name, SecondsLeft = Math.Max(0, secondsLeft) };
        if (FindObstacle(down) is { } obstacle) return new(info with { Obstacle = obstacle });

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

    private string? FindObstacle(RingMember down)
    {
        if (Ring.Document.SuspendsReplacement) return "an operator has suspended automatic replacement";
        if (_independence.FindObstacle(down) is { } dependency) return dependency;
        if (FindLostCoOwner(down) is { } earlier) return $"the replicas of {earlier.Name} are still being rebuilt from it";
        foreach (var (witness, report) in evidence.Reports)
        {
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
    /// receives the lost member's partitions, as a spare does, has no such co-owner. One in another data center usually does not count:
    /// its rebuild may be waiting for this member, so the two would block each other.
    /// </summary>
    private RingMember? FindLostCoOwner(RingMember down) => Ring.OwnerLists
        .Where(list => list.Owners.Contains(down))
        .SelectMany(list => list.Owners)
        .FirstOrDefault(owner => owner.State == RingMemberState.Lost && _independence.MayBeOnlyHolders(down, owner));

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
            // An absent member gets its share when it returns. If it is replaced instead, that share is redirected.
            if (evidence.Absent.Any(member => member.ReplicaId == receiver.ReplicaId)) continue;
            var available = evidence.AvailableBytesOf(receiver.ReplicaId);
            if (available is null) return $"the free disk space of {receiver.Name} is unknown";
            var needed = (long)(partitions * partitionBytes);
            if (available <= needed)
                return $"{receiver.Name} needs {1 + (needed >> 20)} MiB of disk space beyond its reserve, but has {available >> 20}";
        }

        return null;
    }
}
