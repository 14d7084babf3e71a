using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Decides which reads may be degraded: answered by a sloppy quorum in which fewer than R nodes know the key. Pure.</summary>
/// <remarks>
/// Only a plain get may. The reads of conditions, listings, watches and backups are other operations, and journals read strictly.
/// </remarks>
internal static class SloppyReads
{
    public static bool MayDegrade(Get get, Ring ring) =>
        get is { IsStrict: false, Context.IsEmpty: true } && get.R == Consistency.Default
        && !ring.Conflicts.IsBecomingStrong(get.Key.Span) && !ReservedKeys.IsInternal(get.Key.Span);

    public static bool IsSloppy(IProtocolMessage? reply) => reply is Found { IsSloppy: true } or NotFound { IsSloppy: true };

    /// <summary>True if enough owners are available for a default read in a node's data center.</summary>
    public static bool HasOwnerQuorum(Ring ring, Token token, ReplicaId node, Func<ReplicaId, bool> isAvailable)
    {
        var partition = ring.PartitionOf(token);
        var local = ring.RequirementOf(partition, Consistency.Default, ring.Document.ReadQuorum, ring.DataCenterOf(node)).Groups[0];
        return local.Count(isAvailable) >= local.Required;
    }
}
