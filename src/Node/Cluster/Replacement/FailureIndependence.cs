using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Decides whether a member's failure is independent of those of the other absent members. Pure.</summary>
/// <remarks>
/// <para>Replacing a member loses a write only if all its other holders have been replaced too. A write with W=2 or more is on two owners
/// of a partition in one data center, or on three nodes (<see cref="ThirdCopies"/>). So a member is not replaced while a local owner of one
/// of its partitions is absent, and members that failed together are replaced only if there are two of them.</para>
/// <para>Failures are simultaneous if they are less than <c>replace-after</c> apart, because a network partition may spread. A member that
/// fails later has had the time to replay its hints. A data center that is down as a whole is never replaced, so it does not count.</para>
/// <para>The rules for racks and data centers recognize an outage that spreads slowly, in which a rebuild would be wasted.</para>
/// </remarks>
internal sealed class FailureIndependence
{
    /// <summary>Two failures and one restart are not an outage, unless they are half of a data center.</summary>
    private const int MinimumAbsentLimit = 3;

    private const int AbsentLimitPercent = 10;

    private readonly ReplacementEvidence _evidence;
    private readonly Dictionary<ReplicaId, TimeSpan> _downtimes;
    private readonly TimeSpan _replaceAfter;

    public FailureIndependence(ReplacementEvidence evidence, TimeSpan replaceAfter)
    {
        _evidence = evidence;
        _downtimes = evidence.Absent.ToDictionary(member => member.ReplicaId, evidence.DowntimeOf);
        _replaceAfter = replaceAfter;
    }

    private Ring Ring => _evidence.Ring;

    /// <summary>Why the other absent members prevent the replacement of this one, as a clause; null if they do not.</summary>
    public string? FindObstacle(RingMember down)
    {
        var others = _evidence.Absent.Where(member => member != down).ToList();
        if (others.Count == 0) return null;
        if (!_evidence.HasThirdCopies)
            return $"{others[0].Name} is not responding either, and a member lacks akkakv.cluster.replace-after";
        return FindOutage(down) ?? FindCoOwner(down, others) ?? FindCommonFailure(down, others);
    }

    /// <summary>True if two owners of a partition may hold the only copies of a write.</summary>
    public bool MayBeOnlyHolders(RingMember one, RingMember other) =>
        AreInSameDataCenter(one, other) || !_evidence.HasThirdCopies || !HasThirdCopies(one) || !HasThirdCopies(other);

    private string? FindOutage(RingMember down)
    {
        var dataCenter = Ring.Members.Where(member => AreInSameDataCenter(member, down)).ToList();
        var absent = dataCenter.Count(IsAbsent);
        var limit = Math.Max(MinimumAbsentLimit, dataCenter.Count * AbsentLimitPercent / 100);
        if (absent > limit || IsHalfAbsent(dataCenter))
            return $"{absent} of the {dataCenter.Count} members of its data center are not responding";

        var rack = dataCenter.FindAll(member => member.Rack == down.Rack);
        return IsHalfAbsent(rack) ? $"{rack.Count(IsAbsent)} of the {rack.Count} members of its rack are not responding" : null;
    }

    private string? FindCoOwner(RingMember down, List<RingMember> others)
    {
        var local = others.FindAll(other => AreInSameDataCenter(other, down));
        if (local.Count == 0) return null;
        if (!HasThirdCopies(down)) return $"{local[0].Name} is not responding either, and their data center has fewer than three replicas";

        var coOwners = Ring.OwnerLists.Where(list => list.Owners.Contains(down)).SelectMany(list => list.Owners);
        return coOwners.FirstOrDefault(local.Contains) is { } coOwner
            ? $"{coOwner.Name} is not responding either, and the two may hold the only copies of a write"
            : null;
    }

    private string? FindCommonFailure(RingMember down, List<RingMember> others)
    {
        var companions = others.FindAll(other => HaveFailedTogether(down, other));
        if (HasThirdCopies(down))
        {
            var responding = Ring.Members.Where(member => !IsAbsent(member)).Select(Ring.DataCenterOf).ToHashSet();
            companions.RemoveAll(other => !responding.Contains(Ring.DataCenterOf(other)));
        }

        return companions switch
        {
            [] => null,
            [var other] when HasThirdCopies(down) && HasThirdCopies(other) => null,
            [var other] => $"{other.Name} failed at about the same time, and the two may hold the only copies of a write",
            _ => $"{companions.Count} other members failed at about the same time, as in a network partition",
        };
    }

    private bool HaveFailedTogether(RingMember one, RingMember other) =>
        (_downtimes[one.ReplicaId] - _downtimes[other.ReplicaId]).Duration() < _replaceAfter;

    private bool HasThirdCopies(RingMember member) => ThirdCopies.ArePossibleIn(Ring, Ring.DataCenterOf(member));

    private bool AreInSameDataCenter(RingMember one, RingMember other) => Ring.DataCenterOf(one) == Ring.DataCenterOf(other);

    private bool IsAbsent(RingMember member) => _downtimes.ContainsKey(member.ReplicaId);

    private bool IsHalfAbsent(List<RingMember> members)
    {
        var absent = members.Count(IsAbsent);
        return absent > 1 && 2 * absent >= members.Count;
    }
}
