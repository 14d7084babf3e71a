namespace AkkaKv.Storage.Tests;

public sealed class RangeDropIndexTests
{
    [Fact]
    public void Indexed_and_narrowed_drops_should_hide_the_same_rows_as_a_linear_search()
    {
        for (var seed = 1; seed <= 200; seed++)
        {
            var random = new Random(seed);
            var drops = new RangeDrops(Enumerable.Range(0, random.Next(8)).Select(_ => new RangeDrop(1, Sequence(), Key(), Key())));
            for (var probe = 0; probe < 200; probe++)
            {
                var (key, sequence) = (Key(), Sequence());
                var isHidden = drops.All.Any(drop => drop.Hides(key, sequence));
                Assert.True(isHidden == drops.Hides(key, sequence), $"seed {seed}");
                Assert.True(isHidden == drops.Within(key, [.. key, 0]).Hides(key, sequence), $"seed {seed}");
            }

            // Mostly zeros, so that keys are often equal, or differ only beyond their prefix.
            byte[] Key() => random.GetItems<byte>([0, 0, 0, 0, 0, 255], random.Next(11));

            ulong Sequence() => (ulong)random.Next(3);
        }
    }
}
