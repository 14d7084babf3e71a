using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>
/// Decides which ring a node may use after it has restarted with an outdated one (<see cref="RingStorage.Outdated"/>). Pure.
/// </summary>
/// <remarks>
/// Normally another member sends the ring that this node could not store, or a later one. If every member has responded without it, no node
/// stored it. The change was then never reported as successful, and the newest ring that exists is used.
/// </remarks>
/// <param name="self">This node.</param>
/// <param name="stored">The outdated ring.</param>
/// <param name="requiredEpoch">The epoch of the ring that this node could not store.</param>
internal sealed class OutdatedRingWait(ReplicaId self, RingDocument stored, long requiredEpoch)
{
    private readonly HashSet<ReplicaId> _responded = [self];

    /// <summary>The newest ring that this node knows.</summary>
    public RingDocument Newest { get; private set; } = stored;

    /// <summary>True once every member of <see cref="Newest"/> has reported its ring.</summary>
    public bool HaveAllResponded => Newest.Members.All(member => !member.IsPresent || _responded.Contains(member.ReplicaId));

    /// <summary>Records a ring from another node. Returns true if it is recent enough to be used.</summary>
    public bool Offer(RingDocument ring)
    {
        if (ring.Epoch > Newest.Epoch) Newest = ring;
        return ring.Epoch >= requiredEpoch;
    }

    /// <summary>Records that a node has responded. Call it after offering that node's ring, if it has one.</summary>
    public void Responded(ReplicaId replica)
    {
        if (Newest.Members.Any(member => member.ReplicaId == replica)) _responded.Add(replica);
    }
}
