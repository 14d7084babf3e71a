using AkkaKv.Protocol;
using AkkaKv.Storage;

namespace AkkaKv.Simulation.Tests;

/// <summary>
/// Changes the ring and moves partitions, using the real <see cref="RingChange"/> and <see cref="RingMoves"/> with progress reports that
/// may be stale.
/// </summary>
/// <remarks>
/// A ring is committed instantly; <see cref="RingDecisionTests"/> covers the consensus. Each node adopts it after a delay, or when it
/// receives a message from a node that has it. Each node's <see cref="SimMover"/> then moves the data.
/// </remarks>
internal sealed class SimMoves
{
    private readonly Simulation _simulation;
    private readonly MoveReports _reports = new();
    private readonly Dictionary<byte[], DotSet> _histories = new(RowKeyComparer.Instance);

    public SimMoves(Simulation simulation) => _simulation = simulation;

    public Func<SimNode, IRegisterSettler> SettlerOf { get; set; } = node => new CoordinatorSettler(node);

    /// <summary>Whether a node has compared its partitions, as it must before keys become strong.</summary>
    public Func<SimNode, bool> IsCompared { get; set; } = _ => true;

    /// <summary>A handoff repairs the rows that a pull has missed. A delay gives clients time to notice them.</summary>
    public int HandoffDelayMicroseconds { get; set; }

    /// <summary>The maximum number of edits in one ring change.</summary>
    public int EditsAtOnce { get; set; } = 1;

    /// <summary>The limit for splitting partitions. As on real nodes, it must not exceed the number of Merkle tree leaves.</summary>
    public int MaximumPartitions { get; set; } = SimRepair.Shape.Leaves;

    /// <summary>The probability that a change replaces as many members as allowed.</summary>
    public double ReplaceChance { get; set; }

    /// <summary>True to keep partitions pending although their data has arrived.</summary>
    public bool IgnoresPulls { get; set; }

    /// <summary>Nodes that are not sent new rings. They learn of them only from rejected requests and from incoming requests.</summary>
    public IReadOnlyCollection<SimNode> Uninformed { get; set; } = [];

    private Chance Chance => _simulation.Chance;

    private RingDocument Document => _simulation.Ring.Document;

    public bool IsSettled => !_simulation.Ring.IsMoving && Document.PartitionsWanted == 0 && Document.Members.All(member => member.State is RingMemberState.Member or RingMemberState.Removed);

    /// <summary>Makes a random ring change, if it is valid.</summary>
    public void Edit()
    {
        var spares = new Queue<SimNode>(_simulation.Nodes.Where(node => _simulation.Ring.StateOf(node.Id) is null));
        List<RingEdit> edits = Chance.Of(ReplaceChance) ? ReplaceSeveral(spares) : [];
        if (edits.Count == 0) edits.Add(Draw(spares));
        while (edits.Count < EditsAtOnce && Chance.Of(0.7)) edits.Add(Draw(spares));
        try
        {
            Decide(Chance.Of(0.15) ? RingChange.Cancelled(Document) : RingChange.Apply(Document, edits));
        }
        catch (RingChangeException)
        {
            // Too few members would remain, moves are in progress, or the partition count is at its limit.
        }
    }

    /// <summary>Commits an edit, and runs until every node has adopted it and its moves are complete.</summary>
    public void Complete(RingEdit edit)
    {
        Decide(RingChange.Apply(Document, [edit]));
        _simulation.Settle();
        _simulation.RunUntilQuiet();
    }

    /// <summary>Advances the moves by one step, if one is due.</summary>
    public void Step()
    {
        foreach (var node in _simulation.Nodes.Where(node => node.IsUp && Chance.Of(0.8)))
        {
            node.LookAfterHints();
            var report = node.Mover.Report(IsCompared(node));
            _reports.Take(IgnoresPulls ? report with { Pulled = [] } : report, now: 0);
        }

        if (_reports.Next(Document) is { } next) Decide(next);
    }

    /// <summary>Commits a ring, which the nodes receive after a delay.</summary>
    public void Decide(RingDocument document)
    {
        var ring = new Ring(document);
        if (document.Partitions.Length > Document.Partitions.Length) _simulation.Checker.Cover("partitions cut");
        if (document.Partitions.Length < Document.Partitions.Length) _simulation.Checker.Cover("partitions joined");
        if (document.Replicas != Document.Replicas) _simulation.Checker.Cover("number of copies changed");
        if (Document.Members.Zip(document.Members).Any(member => member is ({ State: RingMemberState.Joining }, { IsPresent: false })))
            _simulation.Checker.Cover("join canceled");
        _simulation.Ring = ring;
        _simulation.Checker.Cover("ring changed");
        if (_simulation.Trace.IsOn)
        {
            _simulation.Trace.Add($"ring {ring.Epoch}: {string.Join(' ', document.Members.Select(member => $"{member.Name}={member.State}"))}; "
                + string.Join(' ', document.Partitions.Select((partition, place) => (partition, place)).Where(moving => moving.partition.Phase != MovePhase.None)
                    .Select(moving => $"{moving.place}:{string.Join(',', moving.partition.Owners)}->{string.Join(',', moving.partition.Next)} {moving.partition.Phase}")));
        }

        if (_simulation.IsScripted) return;
        foreach (var node in _simulation.Nodes.Where(node => !Uninformed.Contains(node))) _simulation.Events.After(Chance.Between(0, Chance.Of(0.3) ? 400_000 : 20_000), () => node.TakeRing(ring));
    }

    /// <summary>Notes the causal history of a row that a node has read for another node.</summary>
    public void Remember(StorageRow row, DotSet? history)
    {
        if (history is { IsEmpty: false } known) _histories[[.. row.Key.Span, .. row.Value.Span]] = known;
    }

    /// <summary>The causal history of a received row. It is found by content, because loads copy their rows.</summary>
    public DotSet HistoryOf(StorageRow row) => _histories.GetValueOrDefault([.. row.Key.Span, .. row.Value.Span]);

    private List<RingEdit> ReplaceSeveral(Queue<SimNode> spares)
    {
        var members = Document.Members.Where(member => member.TakesShare).ToList();
        Chance.Shuffle(members);
        List<RingEdit> edits = [];
        while (edits.Count < Math.Min(EditsAtOnce, members.Count) && spares.TryDequeue(out var spare))
            edits.Add(new ReplaceEdit(members[edits.Count].ReplicaId, CardOf(spare), IsLost: false));
        return edits;
    }

    private RingEdit Draw(Queue<SimNode> spares)
    {
        var members = Document.Members.Where(member => member.TakesShare).ToList();
        var doubled = Math.Min(Document.Partitions.Length * 2, MaximumPartitions);
        return Chance.Between(0, 5) switch
        {
            0 when spares.TryDequeue(out var spare) => new JoinEdit(CardOf(spare)),
            1 => new LeaveEdit(Chance.OneOf(members).Name),
            3 => new PartitionsEdit(Chance.Of(0.5) ? doubled : Document.Partitions.Length / 2),
            2 when spares.TryDequeue(out var spare) => new ReplaceEdit(Chance.OneOf(members).ReplicaId, CardOf(spare), IsLost: false),
            4 => new ReplicasEdit(Chance.Between(1, 4)),
            _ => new WeightEdit(Chance.OneOf(members).Name, Chance.Between(1, 3)),
        };
    }

    /// <summary>The card that a node presents when it joins.</summary>
    public static MemberCard CardOf(SimNode node) => new(node.Name, node.Id.Value, node.Name, 1, node.DataCenter, "", 1);
}
