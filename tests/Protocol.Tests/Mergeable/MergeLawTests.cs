using AkkaKv.Testing;

namespace AkkaKv.Protocol.Tests;

/// <summary>The laws of counters, sets and maps, over random histories with new epochs, fallback nodes and pruned vectors.</summary>
public sealed class MergeLawTests
{
    private const int Steps = 60;

    public static TheoryData<string, bool> Histories => new()
    {
        { "Counter", false }, { "Counter", true }, { "Set", false }, { "Set", true }, { "Map", false }, { "Map", true },
    };

    [Theory]
    [MemberData(nameof(Histories))]
    public void Every_replica_should_show_exactly_the_operations_that_it_has_received(string type, bool hasRetries)
    {
        var prunedActors = 0;
        Seeded.Run(Seeded.Selected(150), seed =>
        {
            var history = new MergeableHistory(seed, Enum.Parse<MergeableType>(type), hasRetries);
            for (var step = 0; step < Steps; step++)
            {
                history.Step();
                if (history.Snapshots is [.., var latest]) Assert.Equal(history.Expected(latest.Known), history.Read(latest.Record));
            }

            prunedActors += history.PrunedActors;
        });
        Assert.NotEqual(0, prunedActors);
    }

    [Theory]
    [MemberData(nameof(Histories))]
    public void Merge_should_be_commutative_associative_and_idempotent(string type, bool hasRetries) =>
        Seeded.Run(Seeded.Selected(150), seed =>
        {
            var history = new MergeableHistory(seed, Enum.Parse<MergeableType>(type), hasRetries);
            for (var step = 0; step < Steps || history.Snapshots.Count < 6; step++) history.Step();
            var picked = new Random(seed).GetItems([.. history.Snapshots], 3);
            var (a, b, c) = (picked[0].Record, picked[1].Record, picked[2].Record);
            var expected = history.Expected(picked[0].Known.Union(picked[1].Known).Union(picked[2].Known));
            var replicaId = 100UL;

            Assert.Equal(expected, history.Read(Join(Join(a, b), c)));
            Assert.Equal(expected, history.Read(Join(a, Join(b, c))));
            Assert.Equal(expected, history.Read(Join(c, Join(b, a))));
            Assert.Equal(expected, history.Read(Join(Join(a, b), Join(b, c))));
            Assert.Equal(expected, history.Read(Join(Join(Join(a, c), Join(c, a)), Join(b, b))));

            // A record alone would keep the siblings, so each join also stores their merged state.
            Record Join(Record left, Record right) => history.Merged(Record.Merge(left, right), replicaId++);
        });
}
