using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Decides when a sloppy write with W=2 needs a third copy, so that two members can be replaced together. Immutable.</summary>
/// <remarks>
/// <para>Two nodes that are cut off together look like two dead nodes, but could keep acknowledging sloppy writes for every key. Replacing
/// both would lose those writes. With <c>akkakv.cluster.replace-after</c>, a write is therefore acknowledged with only two copies if they
/// are on two owners of some partition, which <see cref="FailureIndependence"/> never lets be replaced together.</para>
/// <para>Each node that follows this rule reports <see cref="NodeFeature.ThirdCopies"/>.</para>
/// </remarks>
internal sealed class ThirdCopies
{
    public const int Copies = 3;

    public const string Missing =
        "With akkakv.cluster.replace-after, a write needs a third node if its two nodes share no partition. Both could be replaced.";

    private readonly HashSet<(ReplicaId, ReplicaId)> _coOwners = [];

    public ThirdCopies(Ring ring)
    {
        foreach (var partition in ring.Document.Partitions)
        {
            // A move may end while a departing owner is cut off, so only the owners that stay count.
            var staying = ring.MembersAt([.. partition.Owners.Intersect(partition.Target)]);
            foreach (var owner in staying)
            {
                foreach (var other in ring.In(staying, owner.DataCenter)) _coOwners.Add((owner.ReplicaId, other.ReplicaId));
            }
        }
    }

    /// <summary>False if a data center has too few replicas for a write to have a third local copy.</summary>
    public static bool ArePossibleIn(Ring ring, string dataCenter) => ring.ReplicasIn(dataCenter) >= Copies;

    /// <summary>True if a write that only these two nodes hold needs another copy.</summary>
    public bool IsNeededWith(ReplicaId one, ReplicaId other) => !_coOwners.Contains((one, other));
}
