using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Remembers which token changed last in each Merkle tree leaf, so that an incremental backup need not read the leaf.</summary>
/// <remarks>
/// An entry is only a guess, which the reader confirms against the leaf's hash. Entries therefore exist only in memory, and ingestions and
/// range drops do not update them. Thread-safe: all stores of a node share one instance.
/// </remarks>
internal sealed class LastChanges(LeafShape shape)
{
    private const ulong Written = 1;
    private const ulong Removed = 2;

    /// <summary>For each leaf, the token's bits that do not select the leaf, followed by the kind of change; 0 for none.</summary>
    private readonly ulong[] _entries = new ulong[shape.Leaves];

    public void Note(Token token, bool isRemoved) =>
        Volatile.Write(ref _entries[shape.LeafOf(token)], (token.Value << shape.LeafBits) | (isRemoved ? Removed : Written));

    /// <summary>The last changes that lie in a range, in token order.</summary>
    public IEnumerable<(Token Token, bool IsRemoved)> In(TokenRange range)
    {
        for (var leaf = shape.LeafOf(range.First); leaf <= shape.LeafOf(range.Last); leaf++)
        {
            var entry = Volatile.Read(ref _entries[leaf]);
            var token = new Token(shape.StartOf(leaf)!.Value.Value | (entry >> shape.LeafBits));
            if (entry != 0 && range.Contains(token)) yield return (token, (entry & Removed) != 0);
        }
    }
}
