using System.Text;
using AkkaKv.Protocol;

namespace AkkaKv.Simulation.Tests;

/// <summary>
/// Changes the ring and moves partitions, using the real <see cref="RingChange"/> and <see cref="RingMoves"/> with progress reports that
/// may be stale.
/// </summary>
/// <remarks>
/// A ring is committed instantly; <see cref="RingDecisionTests"/> covers the consensus. Each node adopts it after a delay, or when it
/// receives a message from a node that has it. New owners stream keys one at a time from the real sources over the network, store them with
/// the real <see cref="BulkLoad"/>, and retry until they have them all.
/// </remarks>
internal sealed class SimMoves
{
    private readonly Simulation _simulation;
    private readonly Reports _reports = new();

    public SimMoves(Simulation simulation) => _simulation = simulation;

    /// <summary>If set, replaces <see cref="PullRun"/> for streaming a partition to a node.</summary>
    public Action<SimNode, int, long, IReadOnlyList<SimNode>>? PullWith { get; set; }

    /// <summary>If set, replaces <see cref="SimStorage"/> for storing records that a peer pushes.</summary>
    public Action<SimNode, RecordPush, long, Action<ReplicaReply>>? StoreWith { get; set; }

    /// <summary>Whether a node has compared its partitions, as it must before keys become strong.</summary>
    public Func<SimNode, bool> IsCompared { get; set; } = _ => true;

    /// <summary>The maximum number of edits in one ring change.</summary>
    public int EditsAtOnce { get; set; } = 1;

    /// <summary>The probability that a change replaces as many members as allowed.</summary>
    public double ReplaceChance { get; set; }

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
            _reports.Take(node, IsCompared(node));
        }

        if (RingMoves.Next(Document, _reports) is { } next) Decide(next);
    }

    /// <summary>Commits a ring, which the nodes receive after a delay.</summary>
    public void Decide(RingDocument document)
    {
        var ring = new Ring(document);
        if (document.Partitions.Length > Document.Partitions.Length) _simulation.Checker.Cover("partitions cut");
        if (document.Partitions.Length < Document.Partitions.Length) _simulation.Checker.Cover("partitions joined");
        if (document.Replicas != Document.Replicas) _simulation.Checker.Cover("number of copies changed");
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

    /// <summary>Starts streaming a node's incoming partitions after it adopts a ring.</summary>
    public void Pull(SimNode node)
    {
        var ring = node.Ring;
        for (var number = 0; number < ring.Document.Partitions.Length; number++)
        {
            var partition = ring.PartitionAt(number);
            if (partition.Phase != MovePhase.Pending || node.Disk.Pulled.Contains((number, partition.ChangedInEpoch))) continue;
            if (!RingMoves.PullersOf(ring.Document, partition).Any(place => ring.Document.Members[place].ReplicaId == node.Id)) continue;
            var arrival = Enumerable.Range(0, ring.Document.Members.Length).First(place => ring.Document.Members[place].ReplicaId == node.Id);
            var sources = RingMoves.SourcesOf(ring.Document, partition, arrival);
            IReadOnlyList<SimNode> nodes = [.. sources.Select(place => _simulation.NodeOf(ring.Document.Members[place].ReplicaId))];
            if (PullWith is { } pull) pull(node, number, partition.ChangedInEpoch, nodes);
            else new PullRun(this, node, number, partition.ChangedInEpoch, nodes).Begin();
        }
    }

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
        return Chance.Between(0, 5) switch
        {
            0 when spares.TryDequeue(out var spare) => new JoinEdit(CardOf(spare)),
            1 => new LeaveEdit(Chance.OneOf(members).Name),
            3 => new PartitionsEdit(Chance.Of(0.5) ? Document.Partitions.Length * 2 : Document.Partitions.Length / 2),
            2 when spares.TryDequeue(out var spare) => new ReplaceEdit(Chance.OneOf(members).ReplicaId, CardOf(spare), IsLost: false),
            4 => new ReplicasEdit(Chance.Between(1, 4)),
            _ => new WeightEdit(Chance.OneOf(members).Name, Chance.Between(1, 3)),
        };
    }

    /// <summary>The card that a node presents when it joins.</summary>
    public static MemberCard CardOf(SimNode node) => new(node.Name, node.Id.Value, node.Name, 1, node.DataCenter, "", 1);

    /// <summary>Streams one partition to one node, until it is complete or a newer ring ends the move.</summary>
    private sealed class PullRun(SimMoves moves, SimNode node, int partition, long epoch, IReadOnlyList<SimNode> sources)
    {
        private int _source;
        private string _after = "";
        private int _step;

        private Simulation Simulation => moves._simulation;

        public void Begin() => node.Later(10, Ask);

        private void Ask()
        {
            // A move's epoch is valid for only one partition count.
            if (partition >= node.Ring.Document.Partitions.Length) return;
            var place = node.Ring.PartitionAt(partition);
            if (place.Phase != MovePhase.Pending || place.ChangedInEpoch != epoch) return;
            if (_source == sources.Count)
            {
                node.Disk.Pulled.Add((partition, epoch));
                Simulation.Checker.Cover("partition pulled");
                return;
            }

            var step = ++_step;
            // Retry if the request or its response is lost.
            node.Later(60_000, () =>
            {
                if (step == _step) Ask();
            });
            var source = sources[_source];
            var after = _after;
            var range = node.Ring.RangeOf(partition);
            var purgeNumber = node.Replica.Purges.Of(range).Number;
            Simulation.Network.Send(node, source, "pull", () => Serve(source, after, range, purgeNumber, (key, row, under) =>
            {
                if (step == _step) Take(key, row, under);
            }));
        }

        private void Serve(SimNode source, string after, TokenRange range, ulong purgeNumber, Action<string?, Row?, ulong> answer)
        {
            if (source.Replica.TakenEpoch < epoch && Simulation.Bug != PlantedBug.MovePulledBeforeFence) return;
            source.Replica.Purges.Adopt(range, purgeNumber);
            var under = source.Replica.Purges.Of(range).Number;
            var key = source.Disk.Rows.Keys.FirstOrDefault(key =>
                string.CompareOrdinal(key, after) > 0 && node.Ring.PartitionOf(Simulation.TokenOf(key)) == partition);
            var row = key is null ? null : source.Disk.RowOf(key);
            Simulation.Network.Send(source, node, "pulled", () => answer(key, row, under));
        }

        private void Take(string? key, Row? row, ulong purgeNumber)
        {
            // The response may be duplicated.
            var step = ++_step;
            if (key is null)
            {
                (_source, _after) = (_source + 1, "");
                Ask();
                return;
            }

            node.Later(60_000, () =>
            {
                if (step == _step) Ask();
            });
            Load(key, row!, purgeNumber, step);
        }

        private async void Load(string key, Row row, ulong purgeNumber, int step)
        {
            // The seeds that expose the other planted bugs are rare, and depend on the timing of the ordinary write path.
            var ingests = Simulation.Bug is PlantedBug.None or PlantedBug.KeyIndexMissesBulkLoad && !Simulation.IsScripted && Simulation.Chance.Of(0.8);
            var token = Simulation.TokenOf(key);
            try
            {
                using var load = node.Replica.CreateLoader(new Writer(node, row.Known), row.Known, ingests).Begin(new TokenRange(token, token));
                load.Add(RowKey.Of(Encoding.UTF8.GetBytes(key)), row.Value, purgeNumber);
                if (ingests) await PauseAsync(Simulation.Chance.Between(0, 20_000));
                await load.CommitAsync(default);
                if (step != _step) return;
                _after = key;
                Ask();
            }
            catch (RefusalException)
            {
                // The pending timer retries.
                Simulation.Checker.Cover("load rejected");
            }
            catch (Exception e)
            {
                // An exception that is thrown inside an event ends the run.
                Simulation.Events.After(0, () => throw new SimulationFault(e.Message, e));
            }
        }

        private Task PauseAsync(long microseconds)
        {
            var pause = new TaskCompletionSource();
            node.Later(microseconds, pause.SetResult);
            return pause.Task;
        }
    }

    private sealed class Writer(SimNode node, DotSet known) : IRecordWriter
    {
        public Task<ReplicaReply> StoreAsync(ReplicaStore store, long ringEpoch, CancellationToken cancellation)
        {
            var response = new TaskCompletionSource<ReplicaReply>();
            node.Replica.Handle(store, null, known, (reply, _) => response.TrySetResult(reply), ringEpoch);
            return response.Task;
        }
    }

    private sealed class Reports : IMoveProgress
    {
        private readonly Dictionary<ReplicaId, (long Taken, HashSet<(int, long)> Pulled, bool HoldsOnlyItsOwn)> _known = [];

        public void Take(SimNode node, bool isCompared) =>
            _known[node.Id] = (node.Replica.TakenEpoch, [.. node.Disk.Pulled], isCompared && node.HoldsOnlyItsOwn);

        public long PersistedBy(ReplicaId member) => _known.GetValueOrDefault(member).Taken;

        public bool HasPulled(ReplicaId member, int partition, long epoch) =>
            _known.TryGetValue(member, out var known) && known.Pulled.Contains((partition, epoch));

        public bool HoldsOnlyItsOwn(ReplicaId member, long epoch) => PersistedBy(member) >= epoch && _known[member].HoldsOnlyItsOwn;
    }
}
