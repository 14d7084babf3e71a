using AkkaKv.Testing;
using Sequencer = AkkaKv.Protocol.KeySequencer<int, int>;

namespace AkkaKv.Protocol.Tests;

public sealed class KeySequencerTests
{
    [Fact]
    public void Request_should_run_exactly_when_no_earlier_one_shares_a_key() => Seeded.Run(50, seed =>
    {
        var random = new Random(seed);
        var sequencer = new Sequencer(int.MaxValue, long.MaxValue);
        var pending = new List<Sequencer.Entry>();
        var running = new List<Sequencer.Entry>();
        for (var step = 0; step < 100 || pending.Count > 0; step++)
        {
            if (step < 100 && random.Next(3) > 0)
            {
                var entry = sequencer.TryAdd(step, [.. Enumerable.Range(0, random.Next(4)).Select(_ => random.Next(8))], bytes: 1)!;
                pending.Add(entry);
                if (entry.CanRun) running.Add(entry);
            }
            else if (running.Count > 0)
            {
                var done = running[random.Next(running.Count)];
                var ready = new Queue<Sequencer.Entry>();
                sequencer.Complete(done, ready);
                pending.Remove(done);
                running.Remove(done);
                running.AddRange(ready);
            }

            var unblocked = pending.Where((entry, index) => !pending.Take(index).Any(earlier => earlier.Keys.Intersect(entry.Keys).Any()));
            Assert.Equal(unblocked.Select(entry => entry.Request), running.Select(entry => entry.Request).Order());
        }

        Assert.Equal(0, sequencer.KeyCount);
        Assert.Empty(sequencer.Waiting);
    });

    [Theory]
    [InlineData(1, 1_000)]
    [InlineData(1_000, 10)]
    public void Full_sequencer_should_reject_only_requests_that_would_wait(int limitCount, long limitBytes)
    {
        var sequencer = new Sequencer(limitCount, limitBytes);
        var first = sequencer.TryAdd(1, [7], bytes: 10)!;
        Assert.False(sequencer.TryAdd(2, [7], bytes: 10)!.CanRun);

        Assert.Null(sequencer.TryAdd(3, [8, 7], bytes: 10));
        Assert.True(sequencer.TryAdd(4, [8], bytes: 10)!.CanRun);

        sequencer.Complete(first, []);
        Assert.NotNull(sequencer.TryAdd(5, [7], bytes: 10));
    }
}
