using System.Collections.Immutable;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>The tokens whose acknowledged strong writes a recovery may have lost (<see cref="RingDocument.LostTokens"/>). Pure.</summary>
/// <remarks>The ranges of all recoveries add up, because an operator may run several before checking the keys.</remarks>
internal static class LostWrites
{
    /// <summary>True if all replicas that have acknowledged some write of a partition may be lost.</summary>
    /// <param name="partition">The partition before the recovery.</param>
    /// <param name="members">The members after it.</param>
    public static bool ArePossible(Partition partition, ImmutableArray<RingMember> members)
    {
        // Until an earlier recovery has settled the keys, each of its survivors may have the only copy of a write.
        return HasLostMajority(partition.Owners) || HasLostMajority(partition.Next) || partition.Survivors.Any(IsLost);

        bool IsLost(int index) => !members[index].IsPresent;
        bool HasLostMajority(ImmutableArray<int> owners) => owners.Count(IsLost) > owners.Length / 2;
    }

    /// <summary>Adds the tokens of some partitions to a recovered ring, if it has strong keys.</summary>
    /// <param name="before">The ring before the recovery.</param>
    /// <param name="recovered">The ring after it.</param>
    /// <param name="isAffected">Selects among the partitions of <paramref name="before"/>.</param>
    public static RingDocument Recorded(RingDocument before, RingDocument recovered, Func<Partition, bool> isAffected)
    {
        if (!StrongOwners.Have(before)) return recovered;
        var width = (UInt128.One << 64) / (uint)before.Partitions.Length;
        var added = before.Partitions.Index().Where(partition => isAffected(partition.Item)).Select(partition => new TokenRange(
            new Token((ulong)(width * (uint)partition.Index)), new Token((ulong)((width * (uint)(partition.Index + 1)) - 1))));
        return recovered with { LostTokens = [.. TokensOf(before).With([.. added]).ToBounds()] };
    }

    public static TokenSet TokensOf(RingDocument ring) => TokenSet.FromBounds(ring.LostTokens);
}
