namespace AkkaKv.Cli;

/// <summary>The workload of <c>akkakv bench</c>. Two results are comparable if their workloads are equal.</summary>
internal sealed record BenchWorkload
{
    /// <summary>The percentage of requests that are reads. The rest are writes.</summary>
    public int ReadPercent { get; init; }

    public int ValueBytes { get; init; }

    public int Keys { get; init; }

    /// <summary>True for a Zipf key distribution, false for a uniform one.</summary>
    public bool HasHotKeys { get; init; }

    /// <summary>The maximum number of requests in flight.</summary>
    public int Parallel { get; init; }

    /// <summary>The target requests per second, or 0 to send the next request as soon as one completes.</summary>
    public int Rate { get; init; }

    public double Seconds { get; init; }

    /// <inheritdoc/>
    public override string ToString()
    {
        var rate = Rate > 0 ? $"{Rate:N0} requests/s, at most {Parallel:N0} in flight" : $"{Parallel:N0} requests in flight";
        var distribution = HasHotKeys ? "skewed" : "uniform";
        return $"{rate}, {ReadPercent} % reads; {Keys:N0} keys, {distribution}; values of {ValueBytes:N0} bytes; {Seconds:0.#} s";
    }
}
