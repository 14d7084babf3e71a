namespace AkkaKv.Benchmarks;

/// <summary>The time of one event, by <see cref="MonotonicClock"/>. A request belongs to the phase in which it was due.</summary>
internal sealed record LatencyPhase(string Name, long From, long Until)
{
    /// <summary>Null unless the event is a <see cref="HotKeyLoad"/>.</summary>
    public double? HotWritesPerSecond { get; init; }

    public IEnumerable<Figure> FiguresOf(IEnumerable<LatencySample> all)
    {
        var samples = all.Where(Contains).ToList();
        foreach (var kind in samples.GroupBy(sample => sample.IsWrite ? "put" : "get", sample => sample.Milliseconds).OrderBy(kind => kind.Key))
        {
            yield return Percentile($"{kind.Key} p50", kind, perThousand: 500);
            yield return Percentile($"{kind.Key} p99", kind, perThousand: 990);
            yield return Percentile($"{kind.Key} p99.9", kind, perThousand: 999);
        }

        yield return Percentile("generator p99.9", samples.Select(sample => sample.LateMilliseconds), perThousand: 999);
        yield return new Figure($"{Name}: duration", (Until - From) / 1e9, "s", MoreIsBetter: false);
        if (HotWritesPerSecond is { } rate) yield return new Figure($"{Name}: writes of that key", rate, "ops/s", MoreIsBetter: true);
    }

    public Figure HedgesOf(IEnumerable<long> times) =>
        new($"{Name}: puts hedged by the client", times.Count(time => time >= From && time < Until), "puts", MoreIsBetter: false);

    public IEnumerable<string> CsvLinesOf(string system, IEnumerable<LatencySample> all) =>
        all.Where(Contains).OrderBy(sample => sample.DueAt).Select(sample => FormattableString.Invariant(
            $"{system},{Name},{sample.DueAt / 1e9:0.000},{(sample.IsWrite ? "put" : "get")},{sample.Milliseconds:0.00},{sample.Failure}"));

    private bool Contains(LatencySample sample) => sample.DueAt >= From && sample.DueAt < Until;

    /// <summary>Uses the nearest rank.</summary>
    private Figure Percentile(string label, IEnumerable<float> milliseconds, long perThousand)
    {
        var sorted = milliseconds.Order().ToList();
        return new Figure($"{Name}: {label}", sorted[(int)(((sorted.Count * perThousand) - 1) / 1_000)], "ms", MoreIsBetter: false);
    }
}
