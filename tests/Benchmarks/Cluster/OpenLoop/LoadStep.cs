namespace AkkaKv.Benchmarks;

/// <summary>One period of open-loop load at a fixed rate, and its results.</summary>
/// <param name="Name">The name in the report.</param>
/// <param name="Window">The outcomes of its requests.</param>
/// <param name="Used">The resources used and the elapsed time.</param>
/// <param name="Skipped">The number of requests skipped because the driver was late.</param>
/// <param name="MostMemoryBytes">The peak total resident memory of the nodes.</param>
internal sealed record LoadStep(string Name, OfferWindow Window, Usage Used, long Skipped, long MostMemoryBytes)
{
    private double Seconds => Used.At / 1e9;

    /// <summary>A summary of failures other than rejections and timeouts, or null if there were none.</summary>
    public string? Failures => Window.Failures.Count == 0
        ? null
        : string.Join(", ", Window.Failures.OrderByDescending(kind => kind.Value).Select(kind => FormattableString.Invariant($"{kind.Key} {kind.Value:N0}")));

    /// <param name="peakPerSecond">The cluster's peak throughput.</param>
    public IEnumerable<Figure> FiguresOf(double peakPerSecond)
    {
        yield return Rate("offered", Window.Sent, isMoreBetter: true);
        yield return Rate("not sent, load generator saturated", Window.Unsent + Skipped, isMoreBetter: false);
        yield return Rate("goodput", Window.Good, isMoreBetter: true);
        yield return new Figure($"{Name}: goodput as a share of peak", 100 * Window.Good / Seconds / peakPerSecond, "%", true);
        yield return Rate("rejected", Window.Refused, isMoreBetter: false);
        if (Window.Refused > 0)
            yield return new Figure($"{Name}: rejected, p99", Window.RefusalLatencies.MillisecondsAt(0.99), "ms", false);
        yield return Rate("timed out", Window.TimedOut, isMoreBetter: false);
        yield return Rate("timed out, late response", Window.Late, isMoreBetter: false);
        yield return Rate("other failures", Window.Failed, isMoreBetter: false);
        if (Window.Good > 0)
        {
            yield return new Figure($"{Name}: successful, p50", Window.GoodLatencies.MillisecondsAt(0.5), "ms", false);
            yield return new Figure($"{Name}: successful, p99", Window.GoodLatencies.MillisecondsAt(0.99), "ms", false);
        }

        yield return new Figure($"{Name}: peak server memory", MostMemoryBytes / 1e6, "MB", false);
        yield return new Figure($"{Name}: server CPU", Used.ServerCpuSeconds / Seconds, "cores", false);
        yield return new Figure($"{Name}: client CPU", Used.ClientCpuSeconds / Seconds, "cores", false);
    }

    private Figure Rate(string what, long count, bool isMoreBetter) => new($"{Name}: {what}", count / Seconds, "ops/s", isMoreBetter);
}
