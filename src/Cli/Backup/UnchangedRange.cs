using AkkaKv.Node;
using AkkaKv.Protocol;

namespace AkkaKv.Cli;

/// <summary>Tokens in which every owner holds exactly the rows of the parent backup, so that they need no export. Pure.</summary>
/// <param name="First">The first token.</param>
/// <param name="Totals">The header that an export of the range would return.</param>
internal sealed record UnchangedRange(ulong First, ExportedRange Totals)
{
    /// <summary>Skipping a range splits an export in two, which costs about as much as sending this many states.</summary>
    public const int MinimumStates = 1_024;

    private const int StatesPerNode = 16;

    /// <summary>The number of tree nodes to compare for a range; 0 if that could not save enough.</summary>
    public static int NodesFor(IReadOnlyCollection<TokenState> known) => known.Count(state => state.Hash != 0) < MinimumStates
        ? 0
        : Math.Min(known.Count / StatesPerNode, TreeNodes.Limit);

    /// <summary>Returns the ranges that are worth skipping, in order.</summary>
    /// <param name="first">The first token of the request.</param>
    /// <param name="known">The parent's states in the requested range.</param>
    /// <param name="response">The cluster's hashes for the <see cref="NodesFor">nodes</see> of those states.</param>
    public static List<UnchangedRange> Find(ulong first, IReadOnlyCollection<TokenState> known, ExportedHashes response)
    {
        var range = (first, response.Header.Last);
        // A token without a hash must be exported even if its rows are gone. Its digest makes its node differ.
        var hashes = known.Select(state => (new Token(state.Token), state.Hash == 0 ? state.Digest : state.Hash));
        var differences = new TreeNodes(response.LeafBits, range, NodesFor(known), hashes).DifferencesFrom(response.Hashes);
        var remaining = new Queue<TokenState>(known);
        List<UnchangedRange> unchanged = [];
        foreach (var (from, last) in Between(range, differences))
        {
            var totals = new ExportedRange { Last = last, HighestRevision = response.Header.HighestRevision };
            var states = 0;
            while (remaining.TryPeek(out var state) && state.Token <= last)
            {
                remaining.Dequeue();
                if (state.Token < from) continue;
                totals = totals.With(state);
                states++;
            }

            if (states >= MinimumStates) unchanged.Add(new UnchangedRange(from, totals));
        }

        return unchanged;
    }

    private static IEnumerable<(ulong First, ulong Last)> Between(
        (ulong First, ulong Last) range, IEnumerable<(ulong First, ulong Last)> differences)
    {
        UInt128 next = range.First;
        foreach (var difference in differences)
        {
            if (difference.First > next) yield return ((ulong)next, difference.First - 1);
            next = (UInt128)difference.Last + 1;
        }

        if (next <= range.Last) yield return ((ulong)next, range.Last);
    }
}
