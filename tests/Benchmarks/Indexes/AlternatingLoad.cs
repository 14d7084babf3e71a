using System.Diagnostics;

namespace AkkaKv.Benchmarks;

/// <summary>Switches one running load between two workloads several times a second, and counts the requests of each.</summary>
/// <remarks>A compaction halves the rate for seconds. With longer turns, it would decide which workload appears to be faster.</remarks>
internal sealed class AlternatingLoad(OrderWorkload own, OrderWorkload baseline)
{
    private static readonly TimeSpan Turn = TimeSpan.FromMilliseconds(250);

    private readonly Stopwatch _clock = new();
    private readonly Lock _gate = new();

    /// <summary>The number of requests that each turn has started. Even turns belong to the baseline.</summary>
    private readonly List<int> _started = [];

    public OrderWorkload Workload => own with { SendAsync = SendAsync };

    /// <summary>The rates of both workloads in the complete pairs of turns, apart from the first.</summary>
    public (double Own, double Baseline) PerSecond()
    {
        var pairs = _started.SkipLast(1).Chunk(2).Where(pair => pair.Length == 2).Skip(1).ToList();
        return (pairs.Average(pair => pair[1]) / Turn.TotalSeconds, pairs.Average(pair => pair[0]) / Turn.TotalSeconds);
    }

    private ValueTask<string?> SendAsync()
    {
        int turn;
        lock (_gate)
        {
            _clock.Start();
            turn = (int)(_clock.Elapsed / Turn);
            while (_started.Count <= turn) _started.Add(0);
            _started[turn]++;
        }

        return (turn % 2 == 0 ? baseline : own).SendAsync();
    }
}
