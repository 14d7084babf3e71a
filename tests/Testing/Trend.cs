namespace AkkaKv.Testing;

/// <summary>
/// The trend of a metric sampled once per window: the median of the last third of the windows relative to that of the first third. Medians
/// ignore outliers, and comparing thirds gives a slow leak time to show.
/// </summary>
/// <param name="First">Median of the first third.</param>
/// <param name="Last">Median of the last third.</param>
public sealed record Trend(double First, double Last)
{
    /// <summary>The minimum number of windows that can be split into thirds.</summary>
    public const int FewestWindows = 3;

    /// <summary>The relative change that still counts as flat.</summary>
    public const double Tolerance = 0.1;

    /// <summary>Last divided by first; 1 if both are 0, infinite if only the first is.</summary>
    public double Slope => First == Last ? 1 : Last / First;

    /// <summary>"flat", "grows" or "falls".</summary>
    public string Verdict => Slope > 1 + Tolerance ? "grows" : Slope < 1 - Tolerance ? "falls" : "flat";

    /// <summary>The trend of nonnegative samples, or null if there are fewer than <see cref="FewestWindows"/>.</summary>
    public static Trend? Of(IReadOnlyList<double> windows)
    {
        if (windows.Count < FewestWindows)
            return null;

        var third = windows.Count / 3;
        return new Trend(Median(windows.Take(third)), Median(windows.TakeLast(third)));
    }

    private static double Median(IEnumerable<double> values)
    {
        var sorted = values.Order().ToList();
        return (sorted[(sorted.Count - 1) / 2] + sorted[sorted.Count / 2]) / 2;
    }
}
