namespace AkkaKv.Simulation.Tests;

/// <summary>Keeps one member down at all times, by stopping or crashing one after another. Every few days, one or two die for good.</summary>
internal sealed class MonthFaults(MonthCluster cluster)
{
    /// <summary>About two crashes a day. After each, the members of its data center compare their partitions with the other ones.</summary>
    private const double CrashChance = 0.03;

    private SimNode? _restarting;
    private int _deaths;
    private bool _isOver;

    private Chance Chance => cluster.Chance;

    public void Begin()
    {
        RestartNext();
        ScheduleDeath(MonthShape.Day / 4);
    }

    public void End() => _isOver = true;

    /// <summary>Most restarts take minutes. Some take nearly as long as the cluster waits before it replaces a member.</summary>
    private void RestartNext()
    {
        var previous = _restarting;
        _restarting = _isOver ? null : Chance.OneOf(cluster.RunningMembers);
        if (previous is { IsRetired: false }) cluster.Start(previous);
        if (_restarting is not { } node) return;

        cluster.Stop(node, Chance.Of(CrashChance) ? node.Crash : node.StopCleanly);
        cluster.Simulation.Checker.Cover("restart");
        var longest = Chance.Of(0.2) ? MonthShape.ReplaceAfter * 9 / 10 : MonthShape.ReplaceAfter / 2;
        cluster.After(Chance.Between(MonthShape.ReplaceAfter / 5, longest), RestartNext);
    }

    private void ScheduleDeath(int milliseconds) => cluster.After(milliseconds, () =>
    {
        if (_isOver) return;
        var first = Chance.OneOf(cluster.RunningMembers);
        Kill(first);
        if (_deaths++ % 2 == 0) cluster.After(Chance.Between(0, MonthShape.ReplaceAfter), () => KillSecond(first));
        ScheduleDeath(Chance.Between(2 * MonthShape.Day, 4 * MonthShape.Day));
    });

    /// <summary>
    /// Half of the pairs are in one data center, and may share a rack. They share no partition there, because the loss of a local majority
    /// is left to an operator.
    /// </summary>
    private void KillSecond(SimNode first)
    {
        var isLocal = Chance.Of(0.5);
        var candidates = cluster.RunningMembers.Where(node => (node.DataCenter == first.DataCenter) == isLocal);
        Kill(Chance.OneOf([.. candidates.Where(node => !isLocal || !SharePartition(first, node))]));
        cluster.Simulation.Checker.Cover("pair died");
    }

    private bool SharePartition(SimNode one, SimNode other) => Enumerable.Range(0, cluster.Ring.Document.Partitions.Length)
        .Select(cluster.Ring.WriteOwnerIdsOf)
        .Any(owners => owners.Contains(one.Id) && owners.Contains(other.Id));

    private void Kill(SimNode node)
    {
        cluster.Stop(node, node.Retire);
        cluster.Simulation.Checker.Cover("member died");
    }
}
