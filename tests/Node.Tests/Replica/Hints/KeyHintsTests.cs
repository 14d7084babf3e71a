using AkkaKv.Protocol;
using AkkaKv.Testing;

namespace AkkaKv.Node.Tests;

public sealed class KeyHintsTests
{
    [Fact]
    public void Hints_and_their_totals_should_match_a_plain_dictionary() => Seeded.Run(6, seed =>
    {
        var random = new Random(seed);
        var hints = new KeyHints();
        var model = new Dictionary<Token, KeyHint>();
        for (var step = 1; step <= 12_000; step++)
        {
            var token = NextToken();
            Assert.Equal(model.TryGetValue(token, out var expected), hints.TryGet(token, out var found));
            Assert.Equal(expected, found);
            if (random.Next(4) == 0) Remove(token, token);
            else Put(token, new KeyHint((ulong)step, At: random.Next(100_000), Bytes: random.Next(100)));
            if (step % 500 == 0) Compare(partitions: 1 << random.Next(17));
            if (step % 5_000 == 0) Remove(token, new Token(Math.Max(token.Value, NextToken().Value)));
        }

        Remove(default, new Token(ulong.MaxValue));
        Assert.Equal((0, 0L, 0L, (long?)null), (hints.Count, hints.Bytes, hints.MemoryBytes, hints.OldestAt));

        // The first and last tokens of 4,096 equal ranges.
        Token NextToken() => new(((ulong)random.Next(4_096) << 52) - (ulong)random.Next(2));

        void Put(Token token, KeyHint hint)
        {
            var isNew = !model.TryGetValue(token, out var before);
            model[token] = isNew ? hint : hint with { At = before.At };
            Assert.Equal(isNew, hints.Put(token, hint));
        }

        void Remove(Token first, Token last)
        {
            List<Token> tokens = first == last ? [first] : [.. model.Keys.Where(token => token >= first && token <= last)];
            Assert.Equal(tokens.Exists(model.ContainsKey), hints.AnyIn(first, last));
            foreach (var token in tokens) model.Remove(token);
            hints.Remove(first, last);
            Assert.False(hints.AnyIn(first, last));
        }

        void Compare(int partitions)
        {
            Assert.Equal((model.Count, model.Values.Sum(hint => (long)hint.Bytes)), (hints.Count, hints.Bytes));
            Assert.Equal(model.Values.Min(hint => (long?)hint.At), hints.OldestAt);
            var counts = model.Keys.CountBy(token => (int)((token.Value >> 48) * (ulong)partitions >> 16));
            Assert.Equal(counts.Select(group => (group.Key, group.Value)).Order(), hints.CountByPartition(partitions));
        }
    });

    [Theory]
    [InlineData(long.MaxValue)]
    [InlineData(1L << 40)]
    public void Hint_should_take_about_30_bytes_however_the_tokens_are_spread(long tokenLimit)
    {
        var (hints, random) = (new KeyHints(), new Random(1));
        while (hints.Count < 100_000) hints.Put(new Token((ulong)random.NextInt64(tokenLimit)), default);

        Assert.InRange((double)hints.MemoryBytes / hints.Count, 28, 30);
    }
}
