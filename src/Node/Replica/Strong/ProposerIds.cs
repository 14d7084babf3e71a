namespace AkkaKv.Node;

/// <summary>
/// The two proposer IDs of a process. Within a round, every low ID has a lower <see cref="RegisterCodec.CounterOf">counter</see> than every
/// high one, so no prepared ballot lies between a partition's floor and the first ballot of a new key.
/// </summary>
/// <param name="Low">For a key that is created under a partition promise, until its first prepare.</param>
/// <param name="High">For prepared ballots and their successors.</param>
internal readonly record struct ProposerIds(ulong Low, ulong High)
{
    private const ulong FirstHigh = 1UL << (64 - RegisterCodec.ProposerBits);

    /// <summary>Derives both IDs from a random number.</summary>
    public static ProposerIds Of(ulong process) =>
        new((process ^ (process >> RegisterCodec.ProposerBits)) % FirstHigh, process < FirstHigh ? process + FirstHigh : process);

    public bool Contains(ulong proposer) => proposer == Low || proposer == High;
}
