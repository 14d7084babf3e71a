using AkkaKv.Protocol;
using AkkaKv.Testing;

namespace AkkaKv.Node.Tests;

public sealed class KeyHintsTests
{
    [Fact]
    public void Count_oldest_time_and_ranges_should_match_a_plain_dictionary() => Seeded.Run(20, seed =>
    {
        var random = new Random(seed);
        var hints = new KeyHints();
        var createdAt = new Dictionary<Token, long>();
        for (var step = 0; step < 300; step++)
        {
            var (token, time) = (NextToken(), random.Next(50));
            if (random.Next(3) > 0 && createdAt.Remove(token, out var expected)) Assert.Equal(expected, hints.Remove(token).At);
            else Assert.Equal(createdAt.TryAdd(token, time), hints.Put(token, new KeyHint(Hash: 1, time, Bytes: 1)) is null);
            if (random.Next(4) > 0) continue;

            var (first, last) = (NextToken(), NextToken());
            Assert.Equal(createdAt.Count, hints.Count);
            Assert.Equal(createdAt.Values.Min(at => (long?)at), hints.OldestAt);
            Assert.Equal(createdAt.Keys.Where(key => key >= first && key <= last).ToHashSet(), hints.TokensIn(first, last).ToHashSet());
        }

        // Four tokens in each of the last four buckets.
        Token NextToken() => new(ulong.MaxValue - ((ulong)random.Next(16) << 50));
    });
}
