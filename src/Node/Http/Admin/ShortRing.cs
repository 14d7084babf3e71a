using System.Globalization;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>
/// Builds the short form of a ring, in which owners are indexes into the member list. The long form takes about 71 bytes per partition,
/// which adds up to megabytes for a large ring.
/// </summary>
internal static class ShortRing
{
    public static ShortRingResponse Of(RingDocument ring)
    {
        var quorums = RingCopies.QuorumsOf(ring);
        var maximumOwners = ring.Partitions.Max(partition => Math.Max(partition.Owners.Length, partition.Next.Length));
        var ownerCounts = Enumerable.Range(0, maximumOwners + 1);
        var partitions = ring.Partitions.Index();
        return new ShortRingResponse
        {
            ClusterId = ring.ClusterId.ToString(),
            RingEpoch = ring.Epoch,
            Replicas = ring.Replicas,
            WriteQuorums = [.. ownerCounts.Select(owners => quorums.Of(ring.WriteQuorum, owners))],
            ReadQuorums = [.. ownerCounts.Select(owners => quorums.Of(ring.ReadQuorum, owners))],
            Members = [.. ring.Members.Select(member => Describe(ring, member))],
            Owners = [.. ring.Partitions.Select(partition => partition.Owners)],
            Next = partitions.Where(entry => !entry.Item.Next.IsEmpty)
                .ToDictionary(entry => entry.Index.ToString(CultureInfo.InvariantCulture), IReadOnlyList<int> (entry) => entry.Item.Next),
            Moved = [.. partitions.Where(entry => entry.Item.Phase == MovePhase.Moved).Select(entry => entry.Index)],
        };
    }

    private static ShortRingMemberInfo Describe(RingDocument ring, RingMember member) => new()
    {
        Name = member.Name,
        ReplicaId = member.ReplicaId.ToString(),
        State = member.State.ToString().ToLowerInvariant(),
        DataCenter = ring.DataCenters.IsEmpty ? "" : member.DataCenter,
        Rack = member.Rack,
        Weight = member.Weight,
    };
}
