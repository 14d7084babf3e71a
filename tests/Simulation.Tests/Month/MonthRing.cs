using AkkaKv.Protocol;

namespace AkkaKv.Simulation.Tests;

/// <summary>
/// Changes the ring without an operator. The shipped <see cref="ReplacementPolicy"/> replaces dead members, the cluster grows and shrinks
/// as an autoscaler would ask it to, and moves advance by the members' reports.
/// </summary>
internal sealed class MonthRing(MonthCluster cluster)
{
    private const long AmpleBytes = 1L << 40;
    private const int TickMilliseconds = MonthShape.Hour / 10;

    /// <summary>A dead member must be replaced, and a change must be complete, within this time.</summary>
    private const int DeadlineMilliseconds = MonthShape.Day / 2;

    private readonly Queue<Func<RingEdit>> _resizes = [];
    private long _settledAt;
    private bool _growsNext = true;

    public bool IsSettled => _resizes.Count == 0 && Simulation.Moves.IsSettled && !Simulation.Members.Any(member => member.IsRetired);

    private Simulation Simulation => cluster.Simulation;

    public void Begin() => cluster.Every(TickMilliseconds, Tick);

    /// <summary>Alternately adds a node to every data center, and removes one from each.</summary>
    public void Resize()
    {
        foreach (var site in cluster.Ring.DataCenters) _resizes.Enqueue(_growsNext ? () => Join(site) : () => Leave(site));
        _growsNext = !_growsNext;
    }

    private void Tick()
    {
        if (IsSettled) _settledAt = cluster.Now;
        if (cluster.Now - _settledAt > DeadlineMilliseconds) throw new SimulationFault($"The ring needs an operator: {Describe()}");

        foreach (var node in Simulation.Nodes.Where(node => !node.IsRetired && node.Ring.StateOf(node.Id) == RingMemberState.Removed))
            cluster.Stop(node, node.Retire);
        if (Decide()?.Plan is { } plan) Commit(plan.After, "member replaced");
        else if (!Simulation.Moves.IsSettled) Simulation.Moves.Step();
        else if (_resizes.Count > 0) Commit(RingChange.Apply(cluster.Ring.Document, [.. TakeResizes()]), "cluster resized");
    }

    private IEnumerable<RingEdit> TakeResizes()
    {
        while (_resizes.TryDequeue(out var edit)) yield return edit();
    }

    private JoinEdit Join(string site) => new(cluster.CardOf(cluster.Spares.First(spare => spare.DataCenter == site)));

    private LeaveEdit Leave(string site) =>
        new(cluster.Chance.OneOf([.. cluster.RunningMembers.Where(member => member.DataCenter == site)]).Name);

    private void Commit(RingDocument ring, string coverage)
    {
        Simulation.Moves.Decide(ring);
        Simulation.Checker.Cover(coverage);
    }

    /// <summary>Planning is slow, so the policy runs only once the leader has seen a member down for long enough.</summary>
    private ReplacementVerdict? Decide()
    {
        var running = cluster.RunningMembers;
        var delay = TimeSpan.FromMilliseconds(MonthShape.ReplaceAfter);
        if (!cluster.Ring.Members.Any(member => running.Take(2).Any(node => node.DowntimeOf(member.ReplicaId) >= delay))) return null;

        var reports = running.ToDictionary(witness => witness.Id, ReportOf);
        var spares = cluster.Spares.Select(spare => new SpareNode(cluster.CardOf(spare), AmpleBytes));
        var evidence = new ReplacementEvidence(cluster.Ring, reports, [.. spares]) { HasThirdCopies = true };
        return new ReplacementPolicy(evidence, delay).Decide();
    }

    private WitnessReport ReportOf(SimNode witness)
    {
        var down = cluster.Ring.Members.Select(member => member.ReplicaId).Where(member => !witness.IsReachable(member));
        return new WitnessReport(down.ToDictionary(member => member, witness.DowntimeOf), 0, AmpleBytes);
    }

    private string Describe()
    {
        var changing = cluster.Ring.Document.Members.Where(member => member.State is not (RingMemberState.Member or RingMemberState.Removed));
        return $"{cluster.Ring.PartitionsIn(MovePhase.Pending)} partitions are pending and {cluster.Ring.PartitionsIn(MovePhase.Moved)} moved; "
            + $"members {string.Join(", ", changing.Select(member => $"{member.Name} {member.State}"))}; "
            + $"replacement {Decide()?.Info.Member}: {Decide()?.Info.Obstacle}.";
    }
}
