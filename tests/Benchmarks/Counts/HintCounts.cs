using System.Diagnostics;
using AkkaKv.Node;
using AkkaKv.Protocol;

namespace AkkaKv.Benchmarks;

/// <summary>Measures how long the operations of a large hint index hold its lock, for which event loops wait.</summary>
internal static class HintCounts
{
    private const int Partitions = 256;
    private const int Repetitions = 9;

    public static Figure[] Measure(int hints)
    {
        var target = new ReplicaId(1);
        // The first insertions compile the code.
        Fill(new HintIndex(), target, hints: 10_000);
        GC.Collect(GC.MaxGeneration, GCCollectionMode.Aggressive, blocking: true, compacting: true);
        var (index, residentBefore) = (new HintIndex(), Environment.WorkingSet);
        var (longestPut, meanPut, slowPuts) = Fill(index, target, hints);
        return
        [
            new("hints: memory counted in the budget", index.MemoryBytes / 1e6, "MB", MoreIsBetter: false),
            new("hints: growth of the resident memory", (Environment.WorkingSet - residentBefore) / 1e6, "MB", MoreIsBetter: false),
            new("hints: mean insertion", meanPut.TotalMicroseconds, "µs", MoreIsBetter: false),
            new("hints: longest insertion", longestPut.TotalMilliseconds, "ms", MoreIsBetter: false),
            new("hints: insertions over 1 ms", slowPuts, "insertions", MoreIsBetter: false),
            MedianOf("totals", _ => GC.KeepAlive(index.Totals)),
            MedianOf("listing the partitions", _ => index.PartitionsOf(target, Partitions)),
            MedianOf("finding the largest partition", _ => index.Largest(Partitions)),
            MedianOf("collapsing a partition", partition =>
                index.Collapse(target, new HintedRange(new Token((ulong)partition << 56), new Token(((ulong)(partition + 1) << 56) - 1), At: 1))),
        ];
    }

    private static (TimeSpan Longest, TimeSpan Mean, int Slow) Fill(HintIndex index, ReplicaId target, int hints)
    {
        var random = new Random(1);
        var (longest, total, slow) = (0L, 0L, 0);
        for (var number = 1; number <= hints; number++)
        {
            var token = new Token((ulong)random.NextInt64() << 1);
            var startedAt = Stopwatch.GetTimestamp();
            index.Put(target, token, new HintValue { RecordHash = 1, At = number });
            var elapsed = Stopwatch.GetTimestamp() - startedAt;
            longest = Math.Max(longest, elapsed);
            total += elapsed;
            if (elapsed > Stopwatch.Frequency / 1_000) slow++;
        }

        return (Stopwatch.GetElapsedTime(0, longest), Stopwatch.GetElapsedTime(0, total / hints), slow);
    }

    private static Figure MedianOf(string name, Action<int> operation)
    {
        var times = Enumerable.Range(0, Repetitions).Select(round => MillisecondsOf(() => operation(round))).Order();
        return new Figure($"hints: {name}", times.ElementAt(Repetitions / 2), "ms", MoreIsBetter: false);
    }

    private static double MillisecondsOf(Action action)
    {
        var startedAt = Stopwatch.GetTimestamp();
        action();
        return Stopwatch.GetElapsedTime(startedAt).TotalMilliseconds;
    }
}
