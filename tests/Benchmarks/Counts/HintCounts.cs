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
        var memoryBefore = GC.GetTotalMemory(forceFullCollection: true);
        var (index, target, random) = (new HintIndex(), new ReplicaId(1), new Random(1));
        var longestPut = Enumerable.Range(1, hints).Max(number => MillisecondsOf(() =>
            index.Put(target, new Token((ulong)random.NextInt64() << 1), new HintValue { RecordHash = 1, At = number })));
        return
        [
            new("hints: memory", (GC.GetTotalMemory(forceFullCollection: true) - memoryBefore) / 1e6, "MB", MoreIsBetter: false),
            new("hints: longest insertion", longestPut, "ms", MoreIsBetter: false),
            MedianOf("totals", _ => GC.KeepAlive(index.Totals)),
            MedianOf("listing the partitions", _ => index.PartitionsOf(target, Partitions)),
            MedianOf("finding the largest partition", _ => index.Largest(Partitions)),
            MedianOf("collapsing a partition", partition =>
                index.Collapse(target, new HintedRange(new Token((ulong)partition << 56), new Token(((ulong)(partition + 1) << 56) - 1), At: 1))),
        ];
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
