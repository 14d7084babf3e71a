using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>
/// Recognizes a node that replaces a member whose disk was lost: it has the member's name and address, but a new replica ID. It takes over
/// the member's partitions automatically. Because it occupies the old replica's name and address, that replica must be gone.
/// </summary>
internal static class Successor
{
    /// <summary>Returns the ring edit that replaces the node's predecessor with the node; null if it has no predecessor.</summary>
    /// <param name="ring">The current ring.</param>
    /// <param name="card">
    /// The node's identity. A node with a different name or address joins normally, or replaces a member at an operator's request.
    /// </param>
    /// <param name="isAlive">
    /// Whether a replica is still sending heartbeats. If so, it still has its disk, and the new node shares its name and address only
    /// because of a configuration error.
    /// </param>
    public static ReplaceEdit? EditFor(Ring ring, MemberCard card, Func<ReplicaId, bool> isAlive)
    {
        var members = ring.Document.Members;
        if (members.Any(member => member.ReplicaId.Value == card.Replica)) return null;
        var before = members.FirstOrDefault(member =>
            member.IsPresent && member.Name == card.Name && member.Host == card.Host && member.Port == card.Port);
        return before is null || isAlive(before.ReplicaId) ? null : new ReplaceEdit(before.ReplicaId, card, IsLost: true);
    }
}
