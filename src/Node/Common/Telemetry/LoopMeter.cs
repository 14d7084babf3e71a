using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>The recent utilization of a fixed set of event loops. One thread calls <see cref="Sample"/>; any thread may read.</summary>
internal sealed class LoopMeter(TimeProvider time)
{
    private volatile CpuMeter[] _meters = [];

    /// <summary>The busy fraction of the busiest loop between the last two samples; null before the second sample.</summary>
    /// <remarks>An iteration is counted when it ends, so a long one could otherwise raise the fraction above 1.</remarks>
    public double? Utilization => _meters.Max(meter => meter.Cores) is { } busiest ? Math.Min(busiest, 1) : null;

    public void Sample(IEnumerable<EventLoop> loops)
    {
        foreach (var meter in _meters) meter.Sample();
        if (_meters.Length == 0) _meters = [.. loops.Select(loop => new CpuMeter(time, () => loop.BusyTime))];
    }
}
