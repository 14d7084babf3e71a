namespace AkkaKv.Simulation.Tests;

/// <summary>Each node's periodic work: the purges of the shipped <see cref="PurgeScheduler"/>, and the takeover of lost hints.</summary>
internal sealed class MonthUpkeep(MonthCluster cluster)
{
    private const int TickMilliseconds = MonthShape.Hour / 4;

    /// <summary>The default of <c>akkakv.reclaim.purge-interval</c>.</summary>
    private const int PurgeInterval = MonthShape.Hour / 60;

    /// <summary>The latest pass of each node. That of an ended process never completes.</summary>
    private readonly Dictionary<SimNode, (int Incarnation, Task Task)> _passes = [];
    private bool _isOver;

    public void Begin() => cluster.Every(TickMilliseconds, Tick);

    public void End() => _isOver = true;

    private void Tick()
    {
        if (_isOver) return;
        foreach (var node in cluster.RunningMembers.Where(node => node.Ring.MemberOf(node.Id) is not null))
        {
            node.MeasureLag();
            if (IsPurging(node)) continue;
            _passes[node] = (node.Incarnation, node.Purger.Scheduler(PurgeInterval).RunDueAsync(node.Purger.Estimate, default));
        }
    }

    private bool IsPurging(SimNode node)
    {
        if (!_passes.TryGetValue(node, out var pass)) return false;
        if (pass.Task.Exception?.InnerException is { } fault) throw new SimulationFault($"A purge failed on {node}: {fault.Message}", fault);
        return pass.Incarnation == node.Incarnation && !pass.Task.IsCompleted;
    }
}
