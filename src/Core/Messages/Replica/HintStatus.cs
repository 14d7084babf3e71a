using System.Collections.Immutable;

namespace AkkaKv.Protocol;

/// <summary>What a replica knows about the hints that the members of its data center hold for it.</summary>
/// <param name="Awaited">The partitions for which a reachable member holds hints.</param>
/// <param name="AwaitedFromFallbacks">Those of the partitions for which such a member is not an owner.</param>
/// <param name="Unheard">The members whose hints are unknown, because they are unreachable or have not reported yet.</param>
internal sealed record HintStatus(HintReport Awaited, HintReport AwaitedFromFallbacks, ImmutableArray<ReplicaId> Unheard)
{
    private static readonly HintReport AllPartitions = new(new byte[] { 1 }, PartitionCount: 1);

    /// <summary>The status of a replica that awaits hints, but does not say for which partitions.</summary>
    public static HintStatus BehindEverywhere { get; } = new(AllPartitions, AllPartitions, []);
}
