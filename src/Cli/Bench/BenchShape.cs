namespace AkkaKv.Cli;

/// <summary>The load that <c>akkakv bench</c> makes. Two results can be compared if their shapes are equal.</summary>
internal sealed record BenchShape
{
    /// <summary>Of a hundred requests so many are reads, the others writes.</summary>
    public int ReadPercent { get; init; }

    public int ValueBytes { get; init; }

    public int Keys { get; init; }

    /// <summary>True if few keys get most requests, by Zipf's law; false if all get the same.</summary>
    public bool HasHotKeys { get; init; }

    /// <summary>The number of requests under way at a time.</summary>
    public int Parallel { get; init; }

    /// <summary>Requests to begin a second; 0 to begin the next one as soon as one is answered.</summary>
    public int Rate { get; init; }

    public double Seconds { get; init; }

    /// <inheritdoc/>
    public override string ToString()
    {
        var pace = Rate > 0 ? $"{Rate:N0} requests/s, at most {Parallel:N0} in flight" : $"{Parallel:N0} requests in flight";
        return $"{pace}, {ReadPercent} % reads; {Keys:N0} keys, {(HasHotKeys ? "skewed" : "uniform")}; values of {ValueBytes:N0} bytes; {Seconds:0.#} s";
    }
}
