using AkkaKv.Node;
using AkkaKv.Testing;

namespace AkkaKv.Cli.Tests;

public sealed class UnchangedRangeTests
{
    private const int LeafBits = 12;

    [Fact]
    public void Ranges_should_have_no_changed_token_and_the_totals_of_their_states() => Seeded.Run(10, seed =>
    {
        var random = new Random(seed);
        var known = Enumerable.Range(0, 20_000).Select(_ => new TokenState(Next(), Next(), Next(), 1, 10)).OrderBy(state => state.Token).ToList();
        var rows = known.ToDictionary(state => state.Token, state => state.Hash);
        var (removed, written, hashless, added) = (random.Next(known.Count), random.Next(known.Count), random.Next(known.Count), Next());
        rows.Remove(known[removed].Token);
        rows[known[written].Token] = Next();
        rows[added] = Next();
        rows.Remove(known[hashless].Token);
        known[hashless] = known[hashless] with { Hash = 0 };

        var ranges = UnchangedRange.Find(0, known, new ExportedHashes(new ExportedRange { Last = ulong.MaxValue }, LeafBits, NodesOf(rows)));

        ulong[] changed = [known[removed].Token, known[written].Token, known[hashless].Token, added];
        foreach (var (first, totals) in ranges)
        {
            Assert.DoesNotContain(changed, token => token >= first && token <= totals.Last);
            var states = known.Where(state => state.Token >= first && state.Token <= totals.Last);
            Assert.Equal(states.Aggregate(new ExportedRange { Last = totals.Last }, (sum, state) => sum.With(state)), totals);
        }

        Assert.InRange(ranges.Sum(range => range.Totals.Keys), known.Count - (5 * UnchangedRange.MinimumStates), known.Count);

        ulong Next() => (ulong)random.NextInt64(long.MinValue, long.MaxValue);
    });

    /// <summary>The 1,024 nodes above the leaves.</summary>
    private static ulong[] NodesOf(Dictionary<ulong, ulong> rows)
    {
        var leaves = new ulong[1 << LeafBits];
        foreach (var (token, hash) in rows) leaves[token >> (64 - LeafBits)] ^= hash;
        return [.. leaves.Chunk(MerkleHash.FanOut).Select(children => MerkleHash.Fold(children))];
    }
}
