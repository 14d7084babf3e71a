namespace AkkaKv.Node;

/// <summary>Measures for how long each of a set of named conditions has held without interruption.</summary>
internal sealed class ConditionTimers
{
    private Dictionary<string, long> _since = [];
    private long _now;

    /// <summary>Starts the timers of new conditions, and discards those of all conditions that are not listed.</summary>
    /// <param name="conditions">The conditions that hold now.</param>
    /// <param name="now">Milliseconds of a monotonic clock.</param>
    public void Update(IEnumerable<string> conditions, long now)
    {
        _since = conditions.Distinct().ToDictionary(condition => condition, condition => _since.GetValueOrDefault(condition, now));
        _now = now;
    }

    /// <summary>The duration as of the latest <see cref="Update"/>, which must have listed the condition.</summary>
    public TimeSpan DurationOf(string condition) => TimeSpan.FromMilliseconds(_now - _since[condition]);
}
