using System.Collections.Immutable;

namespace AkkaKv.Node;

/// <summary>The load of a node at one moment.</summary>
internal readonly record struct LoadPoint(LoadStatistics Reads, LoadStatistics Writes);

/// <summary>The last few minutes of load, so that a newly opened chart has history. One thread writes; any thread may read.</summary>
internal sealed class LoadHistory
{
    /// <summary>The time between two points.</summary>
    public static readonly TimeSpan Interval = TimeSpan.FromSeconds(5);

    /// <summary>Four minutes.</summary>
    private const int Limit = 48;

    private ImmutableList<LoadPoint> _points = [];

    /// <summary>The points, oldest first.</summary>
    public ImmutableList<LoadPoint> Points => Volatile.Read(ref _points);

    /// <summary>Adds a point. Points have no timestamps, so the caller must add one every <see cref="Interval"/>.</summary>
    public void Add(LoadPoint point)
    {
        var points = _points.Count < Limit ? _points : _points.RemoveAt(0);
        Volatile.Write(ref _points, points.Add(point));
    }
}
