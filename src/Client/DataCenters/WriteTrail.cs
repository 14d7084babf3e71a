using System.Collections.Immutable;

namespace AkkaKv.Protocol;

/// <summary>Where a client has written, and how far those writes have reached each data center. Times are monotonic milliseconds.</summary>
internal sealed class WriteTrail
{
    private readonly Dictionary<string, long> _watermarks = [];
    private long? _beganAt;

    /// <summary>The data centers that the client has left. They may hold hints for its writes long afterward.</summary>
    public ImmutableArray<string> EarlierDataCenters { get; private set; } = [];

    /// <summary>The latest time up to which a data center was known to have all of the client's writes.</summary>
    public long WatermarkOf(string dataCenter) => Math.Max(_watermarks.GetValueOrDefault(dataCenter, long.MinValue), _beganAt ?? 0);

    public void RecordWatermark(string dataCenter, long time) => _watermarks[dataCenter] = Math.Max(time, WatermarkOf(dataCenter));

    /// <param name="source">The data center that the client leaves; null when it chooses its first.</param>
    /// <param name="now">The current time.</param>
    public void RecordMove(string? source, long now)
    {
        _beganAt ??= now;
        if (source is not null && !EarlierDataCenters.Contains(source)) EarlierDataCenters = EarlierDataCenters.Add(source);
    }

    /// <summary>Called when the home has all writes, so that an old failover does not delay the return from the next.</summary>
    public void ForgetEarlierDataCenters() => EarlierDataCenters = [];
}
