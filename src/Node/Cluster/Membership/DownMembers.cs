using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>The members that have been down for so long that requests no longer wait for them. Immutable.</summary>
/// <remarks>
/// In a partial network partition, another owner may still reach them. So this never rejects a request. It only ends the retries of one
/// that has failed, and keeps other requests from depending on it.
/// </remarks>
internal sealed class DownMembers(IEnumerable<ReplicaId> members)
{
    private readonly HashSet<ReplicaId> _members = [.. members];

    public static DownMembers None { get; } = new([]);

    public bool IsEmpty => _members.Count == 0;

    public bool Contains(ReplicaId member) => _members.Contains(member);

    /// <summary>True if the strong keys with this token lack a majority without these members.</summary>
    public bool CostMajority(Ring? ring, Token token)
    {
        if (IsEmpty || ring is null) return false;
        foreach (var group in ring.MajorityOf(ring.PartitionOf(token)).Groups)
        {
            var remaining = 0;
            foreach (var owner in group.Owners) remaining += _members.Contains(owner) ? 0 : 1;
            if (remaining < group.Required) return true;
        }

        return false;
    }

    /// <summary>
    /// Marks the failure of a listing or of a request for a strong key as an outage, if these members account for it. A read of an ordinary
    /// key only gets the names of its owners that are down, so clients keep retrying it until its deadline.
    /// </summary>
    public NotEnoughReplicas Explain(NotEnoughReplicas failure, Ring ring, IProtocolMessage request) => request switch
    {
        ClientRequest single when ring.Conflicts.IsStrong(single.Key.Span) => Explain(failure, ring, Token.Of(single.Key.Span)),
        Get get when failure.Cause.Length == 0 => NameDownOwners(failure, ring, Token.Of(get.Key.Span)),
        QueryIndex { AllowIncomplete: true } => failure,
        QueryIndex when failure.DataCenter.Length > 0 => ExplainLocal(failure, ring),
        IListing => Enumerable.Range(0, ring.Document.Partitions.Length)
            .Select(partition => Explain(failure, ring, ring.StartOf(partition))).FirstOrDefault(explained => explained.IsOutage, failure),
        _ => failure,
    };

    private NotEnoughReplicas Explain(NotEnoughReplicas failure, Ring ring, Token token) =>
        CostMajority(ring, token) ? AsOutage(failure, ring, ring.WriteOwnerIdsOf(ring.PartitionOf(token))) : failure;

    /// <summary>Marks the failure as an outage if some partition lacks its quorum in one data center without these members.</summary>
    private NotEnoughReplicas ExplainLocal(NotEnoughReplicas failure, Ring ring)
    {
        var lacking = ring.OwnerLists
            .Select(list => ring.In(list.Owners, failure.DataCenter).Select(owner => owner.ReplicaId).ToList())
            .FirstOrDefault(owners => owners.Exists(Contains) && owners.Count(owner => !Contains(owner)) < failure.Required);
        return lacking is null ? failure : AsOutage(failure, ring, lacking);
    }

    private NotEnoughReplicas AsOutage(NotEnoughReplicas failure, Ring ring, IEnumerable<ReplicaId> owners)
    {
        var names = owners.Where(_members.Contains).Select(ring.NameOf);
        var outage = $"{NotEnoughReplicas.DownNodes}{string.Join(", ", names.Order(StringComparer.Ordinal))}.";
        return failure with { Outage = outage, Cause = $"{failure.Cause} {outage}".TrimStart() };
    }

    private NotEnoughReplicas NameDownOwners(NotEnoughReplicas failure, Ring ring, Token token)
    {
        var owners = failure.DataCenter.Length == 0 ? ring.OwnersOf(token) : ring.In(ring.OwnersOf(token), failure.DataCenter);
        var names = owners.Where(owner => _members.Contains(owner.ReplicaId)).Select(owner => owner.Name).ToList();
        if (names.Count == 0) return failure;

        names.Sort(StringComparer.Ordinal);
        var cause = $"Of the key's owners, {Phrases.List(names)} {(names.Count == 1 ? "is" : "are")} down or unreachable.";
        if (failure.Reachable > 0) cause += " A lower consistency level (r) can succeed, but may return an older value.";
        return failure with { Cause = cause };
    }
}
