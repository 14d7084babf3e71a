using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>
/// The two proposer IDs of a process. Every release prepares only with odd IDs, so a promise to an even one always came with an accept.
/// </summary>
/// <param name="Preparing">Odd. For prepared ballots and their successors.</param>
/// <param name="Creating">Even. For the successors of a ballot that has created a key under a partition promise.</param>
internal readonly record struct ProposerIds(ulong Preparing, ulong Creating)
{
    /// <summary>Derives both IDs from a random number.</summary>
    public static ProposerIds Of(ulong process)
    {
        var odd = Math.Min(process | 1, RegisterFloor.Proposer - 2);
        return new ProposerIds(odd, odd - 1);
    }

    public static bool IsCreating(ulong proposer) => proposer % 2 == 0;

    public bool Contains(ulong proposer) => proposer == Preparing || proposer == Creating;
}
