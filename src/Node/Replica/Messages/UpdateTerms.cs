using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>What a store needs from the coordinator to apply a <see cref="MergeableUpdate"/>; see <see cref="MergeableWrite"/>.</summary>
internal sealed record UpdateTerms(ConflictPolicy Policy, int ValueBytesLimit, bool IsSettled)
{
    public static UpdateTerms Of(CoordinatorEnvironment environment, Ring ring, in WriteIntent write) =>
        new(ring.Conflicts.Of(write.Key.Span), environment.ValueBytesLimit, AreOwnersInContact(environment, ring, write.Token));

    private static bool AreOwnersInContact(CoordinatorEnvironment environment, Ring ring, Token token)
    {
        var isOwner = false;
        foreach (var owner in ring.WriteOwnerIdsOf(ring.PartitionOf(token)))
        {
            if (owner == environment.Self) isOwner = true;
            else if (!environment.IsReachable(owner)) return false;
        }

        return isOwner && !environment.IsCatchingUp(token);
    }
}

/// <summary>The update does not fit the key's value, and has changed nothing. Never leaves the process.</summary>
internal sealed record UpdateRejected(RequestFailure Failure) : ReplicaReply;
