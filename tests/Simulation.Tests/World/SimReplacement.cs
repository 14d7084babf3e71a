namespace AkkaKv.Simulation.Tests;

/// <summary>
/// Isolates a few nodes for times around the replacement delay, and lets every node apply the real <see cref="ReplacementPolicy"/> to its
/// own ring and to the reports of the members that it can reach.
/// </summary>
/// <remarks>A proposal takes time, in which the member may return. A replaced node serves clients until it learns of its replacement.</remarks>
internal sealed class SimReplacement(Simulation simulation)
{
    private const long AmpleBytes = 1L << 40;

    private readonly Dictionary<(SimNode Witness, SimNode Member), long> _downSince = [];
    private readonly List<SimNode> _replaced = [];
    private readonly HashSet<SimNode> _proposing = [];
    private readonly int _delayMilliseconds = simulation.Faults.ReplaceAfterMilliseconds;
    private readonly int _isolatedTogether = simulation.Faults.IsolatedTogether;
    private SimNode? _spare;
    private bool _isOver;

    private Chance Chance => simulation.Chance;

    /// <summary>From 5 to 15. Small clusters are more likely, because a failure in them affects more keys.</summary>
    public static int DrawNodes(Chance chance) => chance.Between(5, chance.Of(0.75) ? 7 : 15);

    public void IsolateNodes()
    {
        if (_isOver || _replaced.Count >= 2) return;
        var candidates = simulation.Members.Where(member => member.Disk.Rows.Count > 0).DefaultIfEmpty(simulation.Members[0]);
        if (_isolatedTogether == 1) Isolate([Chance.OneOf(candidates.ToList())], minimumDelays: 0);
        else Isolate(DrawGroup(), minimumDelays: 3);
    }

    /// <summary>Prefers members that share no partition, because no others are replaced together.</summary>
    private List<SimNode> DrawGroup()
    {
        var members = simulation.Members.ToList();
        Chance.Shuffle(members);
        List<SimNode> group = [];
        while (group.Count < _isolatedTogether)
            group.Add(members.Except(group).MinBy(member => group.Count(other => SharePartition(member, other)))!);
        return group;

        bool SharePartition(SimNode one, SimNode other) => simulation.Ring.OwnerLists
            .Any(list => list.Owners.Count(owner => owner.ReplicaId == one.Id || owner.ReplicaId == other.Id) == 2);
    }

    /// <summary>Cuts nodes off from the others for a number of replacement delays, and up to six more.</summary>
    private void Isolate(List<SimNode> group, int minimumDelays)
    {
        if (_isOver) return;
        var links = simulation.Nodes.Except(group)
            .SelectMany(other => group.SelectMany(node => new[] { (node, other), (other, node) })).ToList();
        foreach (var (from, to) in links) simulation.Network.Cut(from, to);
        simulation.Trace.Add($"cut off {string.Join(' ', group)}");
        simulation.Events.After((1_000 * minimumDelays * _delayMilliseconds) + Chance.Between(0, 6_000 * _delayMilliseconds), () =>
        {
            foreach (var (from, to) in links) simulation.Network.Heal(from, to);
        });
    }

    public void Tick()
    {
        foreach (var node in _replaced.Where(node => node.Ring.MemberOf(node.Id) is null)) node.Retire();
        ObserveDowntimes();
        foreach (var node in simulation.Nodes.Where(node => Chance.Of(0.5) && IsDeciding(node))) Decide(node);
        if (!simulation.Moves.IsSettled) simulation.Moves.Step();
    }

    public void End()
    {
        _isOver = true;
        foreach (var node in _replaced) node.Retire();
    }

    private void ObserveDowntimes()
    {
        foreach (var witness in simulation.Nodes)
        {
            foreach (var member in simulation.Nodes)
            {
                if (witness.IsUp && !witness.IsReachable(member.Id)) _downSince.TryAdd((witness, member), simulation.Events.Now);
                else _downSince.Remove((witness, member));
            }
        }
    }

    private bool IsDeciding(SimNode node) => node is { IsUp: true, IsPaused: false } && !_proposing.Contains(node)
        && node.Ring.Members.FirstOrDefault(member => node.IsReachable(member.ReplicaId))?.ReplicaId == node.Id
        && node.Ring.Members.Any(member => DowntimeOf(node, simulation.NodeOf(member.ReplicaId))?.TotalMilliseconds >= _delayMilliseconds);

    private TimeSpan? DowntimeOf(SimNode witness, SimNode member) =>
        _downSince.TryGetValue((witness, member), out var since) ? TimeSpan.FromMicroseconds(simulation.Events.Now - since) : null;

    private void Decide(SimNode node)
    {
        var verdict = new ReplacementPolicy(Gather(node), TimeSpan.FromMilliseconds(_delayMilliseconds)).Decide();
        if (verdict?.Info.Obstacle is not null) simulation.Checker.Cover("replacement blocked");
        if (verdict?.Info.Obstacle?.EndsWith("network partition", StringComparison.Ordinal) == true)
            simulation.Checker.Cover("network partition recognized");
        if (verdict?.Plan is not { } plan) return;
        _proposing.Add(node);
        simulation.Events.After(Chance.Between(1_000, 50_000), () =>
        {
            _proposing.Remove(node);
            if (!_isOver && simulation.Ring.Epoch == plan.Before.Epoch) Commit(plan, simulation.NodeOf(verdict.Info.Member));
        });
    }

    private void Commit(RingPlan plan, SimNode lost)
    {
        var members = simulation.Members.Count;
        if (simulation.Ring.IsMoving && lost == _spare) simulation.Checker.Cover("spare replaced during its rebuild");
        if (_replaced.Any(earlier => CanAsk(earlier, lost) && earlier.Ring.MemberOf(earlier.Id) is not null))
            simulation.Checker.Cover("replaced as a pair");
        _replaced.Add(lost);
        simulation.Moves.Uninformed = _replaced;
        simulation.Moves.Decide(plan.After);
        simulation.Checker.Cover(simulation.Members.Count == members ? "replaced by a spare" : "replaced by the other members");
        if (simulation.Members.Any(member => CanAsk(member, lost))) simulation.Checker.Cover("replaced after its return");
        if (_replaced.Count > 1) simulation.Checker.Cover("replaced again");
        else if (simulation.Members.Count == members) FailSpare(simulation.NodeOf(plan.After.Members[^1].ReplicaId));
    }

    private void FailSpare(SimNode spare)
    {
        _spare = spare;
        if (Chance.Of(0.7)) simulation.Events.After(Chance.Between(0, 60_000), () => Isolate([spare], minimumDelays: 6));
    }

    private ReplacementEvidence Gather(SimNode node)
    {
        var responding = simulation.Nodes.Where(other => CanAsk(node, other)).ToList();
        var reports = responding.Where(other => node.Ring.MemberOf(other.Id) is not null).ToDictionary(witness => witness.Id, ReportOf);
        var spares = responding.Where(other => node.Ring.StateOf(other.Id) is null);
        return new ReplacementEvidence(node.Ring, reports, [.. spares.Select(spare => new SpareNode(SimMoves.CardOf(spare), AmpleBytes))])
        {
            HasThirdCopies = true,
        };
    }

    private WitnessReport ReportOf(SimNode witness)
    {
        var down = simulation.Nodes.Where(member => DowntimeOf(witness, member) is not null);
        return new WitnessReport(down.ToDictionary(member => member.Id, member => DowntimeOf(witness, member)!.Value), 0, AmpleBytes);
    }

    private bool CanAsk(SimNode node, SimNode other) =>
        other is { IsUp: true, IsPaused: false } && !simulation.Network.IsCut(node, other) && !simulation.Network.IsCut(other, node);
}
