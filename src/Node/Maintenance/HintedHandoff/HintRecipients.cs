using System.Collections.Immutable;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Decides which nodes receive a target's hinted records when its partition may be moving.</summary>
/// <remarks>
/// <para>If the target keeps the partition, only the target receives them. Otherwise all old and new owners do, because a departing target
/// may already have streamed its data to its successor, and an arriving target will not own the partition if the move is canceled. If
/// the move takes no replica from the target's data center, the owners there suffice, so that an outage of another delays nothing.</para>
/// <para>Records sent under a ring from before the move are rejected (<see cref="RingFence"/>), and hints are kept if the owners changed
/// while their records were in flight (<see cref="HaveChanged"/>).</para>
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
        var entry = ring.PartitionAt(partition);
        var (before, after) = (ring.MembersAt(entry.Owners), ring.MembersAt(entry.Target));
        if (IsIn(before) && IsIn(after)) return [target];
        // Lost owners stay listed while strong keys wait for a recovery. They block the handoff only if no other owner remains.
        var present = ring.WriteOwnerIdsOf(partition).RemoveAll(owner => ring.MemberOf(owner) is null);
        if (ring.MemberOf(target) is { } member && (IsIn(before) || IsIn(after)))
        {
            var dataCenter = ring.DataCenterOf(member);
            if (ring.In(after, dataCenter).Length >= ring.In(before, dataCenter).Length)
                present = present.RemoveAll(owner => ring.DataCenterOf(owner) != dataCenter);
        }

        return (present.IsEmpty ? ring.WriteOwnerIdsOf(partition) : present).Remove(self);

        bool IsIn(ImmutableArray<RingMember> members) => members.Any(owner => owner.ReplicaId == target);
    }

    /// <summary>True if a partition's owners have changed since the given ring, so other nodes may also need the records.</summary>
    public static bool HaveChanged(Ring since, int partition, Ring? now) =>
        now is not null && now.Epoch > since.Epoch && RingFence.ChangedIn(now, since.RangeOf(partition)) > since.Epoch;
}
