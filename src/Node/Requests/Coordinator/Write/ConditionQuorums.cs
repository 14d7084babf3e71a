using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>The owners that a conditional write of an ordinary key needs. Pure.</summary>
/// <remarks>
/// Any two such writes must have an owner in common, so each needs a majority. That is in addition to its consistency level, on which the
/// reads in its data center rely.
/// </remarks>
internal static class ConditionQuorums
{
    /// <summary>Only a level that is explicitly local limits the majority to the coordinator's data center.</summary>
    public static Consistency MajorityFor(Consistency level) =>
        level == Consistency.Default || level.SpansDataCenters ? Consistency.Quorum : Consistency.LocalQuorum;

    /// <summary>The owners against which the condition is checked.</summary>
    public static QuorumRequirement OfRead(Ring ring, int partition, Consistency level, string dataCenter) => Union(
        ring.RequirementOf(partition, Consistency.Default, ring.Document.ReadQuorum, dataCenter),
        ring.RequirementOf(partition, MajorityFor(level), ring.Document.ReadQuorum, dataCenter));

    /// <summary>Adds the majority to what the write's level requires.</summary>
    public static QuorumRequirement OfWrite(QuorumRequirement ofLevel, Ring ring, int partition, string dataCenter) =>
        Union(ofLevel, ring.RequirementOf(partition, MajorityFor(ofLevel.Level), ring.Document.WriteQuorum, dataCenter, isWrite: true));

    public static NotEnoughReplicas Explain(NotEnoughReplicas failure, Ring ring, Consistency level)
    {
        var cause = $"{failure.Cause} A conditional write needs a majority of the key's replicas.".TrimStart();
        if (ring.DataCenters.Length > 1 && failure.DataCenter.Length == 0 && MajorityFor(level) == Consistency.Quorum)
            cause += " With w=local-quorum, it needs only this data center, but a writer in another one can then succeed too.";
        return failure with { Cause = cause };
    }

    private static QuorumRequirement Union(QuorumRequirement first, QuorumRequirement second)
    {
        var groups = first.Groups;
        foreach (var group in second.Groups)
        {
            if (!Implies(first, group)) groups = groups.Add(group);
        }

        return groups.Length == first.Groups.Length ? first : new QuorumRequirement(first.Level, groups);
    }

    private static bool Implies(QuorumRequirement requirement, QuorumGroup other)
    {
        foreach (var group in requirement.Groups)
        {
            if (group.Required >= other.Required && group.Owners.AsSpan().SequenceEqual(other.Owners.AsSpan())) return true;
        }

        return false;
    }
}
