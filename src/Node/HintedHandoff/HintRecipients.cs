using System.Collections.Immutable;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Decides which nodes get the records that are held for a target whose partition may be moving.</summary>
/// <remarks>
/// <para>If the target keeps its partition, only the target gets them. Otherwise all owners before and after the move do. For a target that is
/// losing the partition may have been read by its successor already, and one that is gaining it does not if the move is cancelled.</para>
/// <para>Records sent under the ring before the move are refused (<see cref="RingFence"/>), and hints are not removed if the owners changed while
/// their records were sent (<see cref="HaveChanged"/>).</para>
/// </remarks>
internal static class HintRecipients
{
    /// <summary>The nodes that get the records.</summary>
    /// <param name="ring">The ring that names the owners.</param>
    /// <param name="partition">The partition.</param>
    /// <param name="target">The target of the hints.</param>
    /// <param name="self">This node, which holds the records.</param>
    public static ImmutableArray<ReplicaId> Of(Ring ring, int partition, ReplicaId target, ReplicaId self)
    {
        var place = ring.PartitionAt(partition);
        var stays = IsIn(place.Owners) && IsIn(place.Target);
        if (stays) return [target];
        // Lost owners stay listed while strong keys wait for a recovery. They hold up the handoff only if no other owner is left.
        var present = ring.WriterIdsOf(partition).RemoveAll(owner => ring.MemberOf(owner) is null);
        return (present.IsEmpty ? ring.WriterIdsOf(partition) : present).Remove(self);

        bool IsIn(ImmutableArray<int> members) => ring.MembersAt(members).Any(member => member.ReplicaId == target);
    }

    /// <summary>True if a partition's owners have changed since a ring, so that other nodes should have got the records too.</summary>
    public static bool HaveChanged(Ring since, int partition, Ring? now) =>
        now is not null && now.Epoch > since.Epoch && RingFence.ChangedIn(now, since.RangeOf(partition)) > since.Epoch;
}
