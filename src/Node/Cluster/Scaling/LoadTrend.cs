namespace AkkaKv.Node;

/// <summary>Extrapolates the steady rise of one signal from its per-minute averages.</summary>
/// <remarks>
/// A least-squares fit would mistake a spike, or a step to a higher level, for a trend. This type instead divides the recent samples into
/// four segments, and requires the median of each to exceed that of the previous one. The window is as long as the forecast, and a shorter
/// history shortens the forecast, so the predicted rise is never much larger than the observed one.
/// </remarks>
/// <param name="limit">The length of the history, and therefore of the longest forecast.</param>
internal sealed class LoadTrend(TimeSpan limit)
{
    private const int Segments = 4;
    private const int MinimumSamples = 20;

    /// <summary>Oldest first. Minutes without a measurement have no sample.</summary>
    private readonly List<(long Minute, double Value)> _samples = [];
    private (long Minute, double Sum, int Count) _current;

    /// <summary>Records a measurement at a time in milliseconds.</summary>
    public void Add(long now, double value)
    {
        var minute = now / TimeSpan.MillisecondsPerMinute;
        if (minute != _current.Minute && _current.Count > 0)
        {
            _samples.Add((_current.Minute, _current.Sum / _current.Count));
            if (_samples.Count > limit.TotalMinutes) _samples.RemoveAt(0);
            _current = default;
        }

        _current = (minute, _current.Sum + value, _current.Count + 1);
    }

    /// <summary>The expected increase within a time; 0 unless the signal has been rising steadily.</summary>
    public double RiseWithin(TimeSpan time)
    {
        if (_samples.Count < MinimumSamples) return 0;
        var minutes = Math.Min(time.TotalMinutes, _samples.Count);
        var length = Math.Max((int)minutes, MinimumSamples) / Segments;
        var (sum, lowest) = (0.0, double.MaxValue);
        var later = Median(_samples.Count - length, length);
        for (var segment = 2; segment <= Segments; segment++)
        {
            var earlier = Median(_samples.Count - (segment * length), length);
            var slope = (later.Value - earlier.Value) / (later.Minute - earlier.Minute);
            if (slope <= 0) return 0;
            (sum, lowest, later) = (sum + slope, Math.Min(lowest, slope), earlier);
        }

        // A step on top of a slow rise inflates the average slope, but not the lowest one.
        return minutes * Math.Min(sum / (Segments - 1), 2 * lowest);
    }

    private (long Minute, double Value) Median(int start, int length)
    {
        var values = new double[length];
        for (var index = 0; index < length; index++) values[index] = _samples[start + index].Value;
        Array.Sort(values);
        return (_samples[start + (length / 2)].Minute, values[length / 2]);
    }
}
