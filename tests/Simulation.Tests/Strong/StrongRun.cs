using System.Text;
using AkkaKv.Protocol;
using AkkaKv.Testing;

namespace AkkaKv.Simulation.Tests;

/// <summary>
/// One seeded run of strong keys. Clients use a few keys during a period of faults, in which members may join and leave. Then the
/// faults end, and each majority of the replicas is read in turn. Each key's history must be linearizable.
/// </summary>
internal sealed class StrongRun
{
    private const int LastReads = 4;

    /// <summary>The maximum clock skew between two nodes, in microseconds.</summary>
    public const int ClockSpread = 40_000;

    /// <summary>How many more writers fit into a register that starts out almost full.</summary>
    private const int FreeMemory = 2;

    private readonly Dictionary<string, List<RegisterOperation>> _histories = [];
    private readonly Dictionary<SimNode, StrongNode> _nodes;
    private readonly SortedDictionary<string, int> _coverage = new(StringComparer.Ordinal);
    private readonly Dictionary<(Token Token, ulong Counter), List<(Ballot Ballot, RegisterAccept Request)>> _proposals = [];
    private readonly StrongDisks _disks;
    private readonly StrongShape _shape;
    private int _lastValue;
    private bool _isCalm;

    private StrongRun(int seed, StrongBug bug, bool isTraced, SiteLayout? sites = null)
    {
        Bug = bug;
        _shape = bug == StrongBug.None ? StrongShape.Draw(seed).WithOperator(seed).WithNewKeys(seed) : StrongShape.Draw(seed).For(bug);
        if (sites is not null) _shape = _shape.WithoutRingChanges();
        Simulation = sites?.Start(_shape.Faults, seed, isTraced, isModelled: true)
            ?? Simulation.With(_shape.Faults, seed, _shape.Nodes, _shape.Replicas, InStores(bug), isTraced, _shape.Spares);
        Use(Simulation.Ring.Document with
        {
            ConflictRules = [new ConflictRule([], ConflictPolicy.Strong)],
            WriteQuorum = _shape.Quorums.Write,
            ReadQuorum = _shape.Quorums.Read,
        });
        (Simulation.Moves.SettlerOf, Simulation.Moves.EditsAtOnce) = (SettlerOf, _shape.EditsAtOnce);
        Simulation.Moves.ReplaceChance = _shape.ReplaceChance;
        Simulation.Moves.Uninformed = _shape.AreFoundersUninformed ? Simulation.Nodes[.._shape.Nodes] : _shape.IsOneUninformed ? [Simulation.Nodes[^1]] : [];
        Simulation.HandsOver = !_shape.HandsNothingOver;
        _disks = new StrongDisks(this);
        _nodes = Simulation.Nodes.ToDictionary(
            node => node,
            node => bug == StrongBug.None ? new StrongNode(node, _disks, this)
                : bug >= StrongBug.FailedBallotReused ? new BuggyColdKeyNode(node, _disks, this, bug)
                : new BuggyStrongNode(node, _disks, this, bug, WallClockLeases));
    }

    public Simulation Simulation { get; }

    public StrongBug Bug { get; }

    public StrongWorkload Workload => _shape.Workload;

    /// <summary>Whether clients send some of their reads as reservations.</summary>
    public bool UsesReservations => Bug == StrongBug.None && Chance.Seed % 3 == 0;

    public IReadOnlyList<string> Keys => _shape.Keys;

    /// <summary>How long a lease lasts.</summary>
    public TimeSpan LeaseTime { get; } = TimeSpan.FromMilliseconds(60);

    /// <summary>For a planted bug.</summary>
    public WallClockLeases WallClockLeases { get; } = new();

    public TimeSpan LifeTime { get; } = TimeSpan.FromMilliseconds(100);

    private Chance Chance => Simulation.Chance;

    /// <summary>Runs a seed to completion; throws <see cref="SimulationFault"/> on a violation.</summary>
    /// <returns>The events that the run covered.</returns>
    public static IReadOnlyDictionary<string, int> Run(int seed, StrongBug bug = StrongBug.None, Action<string>? trace = null) =>
        Run(new StrongRun(seed, bug, trace is not null), trace);

    /// <summary>Runs a seed in which an owner is lost and replaced while another data center is cut off.</summary>
    public static IReadOnlyDictionary<string, int> RunRebuilding(int seed, Action<string>? trace)
    {
        var run = new StrongRun(seed, StrongBug.None, trace is not null, SiteLayout.Draw(seed));
        run.Simulation.Events.After(run.Chance.Between(0, 150_000), run.ReplaceOwnerDuringOutage);
        return Run(run, trace);
    }

    private static SortedDictionary<string, int> Run(StrongRun run, Action<string>? trace)
    {
        try
        {
            run.Run();
            return run._coverage;
        }
        finally
        {
            foreach (var line in run.Simulation.Trace.Lines) trace!(line);
        }
    }

    public List<RegisterOperation> HistoryOf(ReadOnlyMemory<byte> key)
    {
        var name = Encoding.UTF8.GetString(key.Span);
        if (!_histories.TryGetValue(name, out var history)) _histories.Add(name, history = []);
        return history;
    }

    public IRegisterSettler SettlerOf(SimNode node) => _nodes[node];

    public string NextValue() => $"v{++_lastValue}";

    public void Cover(string what) => _coverage[what] = _coverage.GetValueOrDefault(what) + 1;

    /// <summary>A key has at most one proposal per ballot, and no other with the counter of the ballot that creates it.</summary>
    public void CheckUnique(RegisterAccept accept)
    {
        var ballot = RegisterCodec.BallotsOf(accept.Record).Accepted;
        var slot = (accept.RowToken!.Value, RegisterCodec.CounterOf(ballot));
        if (!_proposals.TryGetValue(slot, out var proposals)) _proposals.Add(slot, proposals = []);
        if (proposals.Exists(other => ReferenceEquals(other.Request, accept))) return;
        var isCreation = RegisterRecord.IsCreation(ballot);
        if (proposals.Exists(other => other.Ballot == ballot || isCreation || RegisterRecord.IsCreation(other.Ballot)))
            throw new SimulationFault($"A key has two proposals in round {ballot.Round}.");
        proposals.Add((ballot, accept));
    }

    /// <summary>Sends a request to a node, usually the first replica. If that node is down or crashes, there is no response.</summary>
    public void Submit(ClientRequest request, Action<ClientReply> reply)
    {
        var owners = Simulation.OwnersOf(Encoding.UTF8.GetString(request.Key.Span));
        var node = Chance.Of(0.5) ? owners[0] : Chance.OneOf(Simulation.Nodes);
        if (Simulation.Trace.IsOn) Simulation.Trace.Add($"client -> {node} {Trace.Short(request)}");
        Simulation.Events.After(Chance.Between(100, 500), () => node.WhenRunning(() => _nodes[node].Start(request, answer =>
        {
            if (Simulation.Trace.IsOn) Simulation.Trace.Add($"{node} -> client {Trace.Short(request)}: {Trace.Short(answer)}");
            Simulation.Events.After(Chance.Between(100, 500), () => reply(answer));
        })));
    }

    /// <summary>The corresponding bug in the simulated nodes.</summary>
    private static PlantedBug InStores(StrongBug bug) => bug switch
    {
        StrongBug.PromiseToldBeforeSync => PlantedBug.PromiseToldBeforeSync,
        StrongBug.ConsentToldBeforeSync => PlantedBug.ConsentToldBeforeSync,
        StrongBug.ShownBeforeSync => PlantedBug.ShownBeforeSync,
        StrongBug.OlderRingServed => PlantedBug.MoveFenceIgnored,
        StrongBug.PulledBeforeFence => PlantedBug.MovePulledBeforeFence,
        StrongBug.ShorterListNotPulled => PlantedBug.RemainingOwnerDoesNotPull,
        StrongBug.RepairIgnoresPromises => PlantedBug.RepairIgnoresPromises,
        _ => PlantedBug.None,
    };

    /// <summary>Gives all nodes their first ring.</summary>
    private void Use(RingDocument document)
    {
        Simulation.Ring = new Ring(document);
        foreach (var node in Simulation.Nodes)
        {
            node.Disk.Ring = Simulation.Ring;
            node.Replica.Take(Simulation.Ring);
        }
    }

    /// <summary>
    /// Fills the registers with other writers' writes. Their stamps are later than the clients', so the clients' writes are evicted first.
    /// </summary>
    private void FillMemory(string key)
    {
        const ulong Later = 1UL << 40;
        var others = Enumerable.Range(0, Register.RememberedLimit - FreeMemory)
            .Select(other => new RememberedWrite(Chance.Guid(), Later + (ulong)other, new RegisterResponse(IsMade: true, Revision: 1)));
        var record = RegisterRecord.Proposed(new Ballot(1, 1), new Register { Revision = 1, Remembered = [.. others] });
        var row = new Row(RegisterCodec.Encode(record).ToArray(), DotSet.Empty);
        foreach (var owner in Simulation.OwnersOf(key)) owner.Disk.Write(RowKey.Of(Encoding.UTF8.GetBytes(key)), row);
    }

    private void Run()
    {
        if (_shape.IsMemoryFull)
        {
            foreach (var key in Keys) FillMemory(key);
        }

        foreach (var key in Keys.Where(_ => _shape is { PreparePartitionEvery: > 0, PreparesPartitionsFirst: true }))
        {
            PreparePartition(key);
            Simulation.Wait(10);
        }

        var faults = new FaultSchedule(Simulation);
        faults.Begin();
        var clients = StartClients();
        NowAndThen(_shape.PreparePartitionEvery, () => PreparePartition(Chance.OneOf(Keys)));
        NowAndThen(_shape.PurgeEvery, () => new StrongPurges(Simulation, Bug, Cover).Purge(Chance.OneOf(Keys)));
        NowAndThen(_shape.GiveEvery, () => Give(Chance.OneOf(Simulation.Nodes), Chance.OneOf(Simulation.OwnersOf(Keys[0]))));
        NowAndThen(_shape.LoseEvery, () => _disks.Lose(Chance.OneOf(Simulation.OwnersOf(Keys[0]))));
        if (Bug == StrongBug.RestoredCopyKeepsRows) NowAndThen(_shape.LoseEvery, () => _disks.BackUp(Chance.OneOf(Simulation.OwnersOf(Keys[0]))));
        NowAndThen(_shape.RestoreEvery, () => _disks.BackUp(Chance.OneOf(Simulation.OwnersOf(Keys[0]))));
        NowAndThen(_shape.RestoreEvery, () => _disks.Restore(Chance.OneOf(Simulation.OwnersOf(Keys[0]))));
        WaitFor(clients);
        for (var recovery = 0; recovery < _shape.Recoveries; recovery++) Recover();
        _isCalm = true;
        Simulation.RunUntil(() => !_disks.IsBackupInUse, "a restored disk was rejected");
        Simulation.Faults = Faults.None;
        faults.End();
        Simulation.Settle();
        Simulation.RunUntil(() => _disks.AreWhole, "a lost disk was rebuilt");
        string[] ofMoves = ["partition dropped", "ring changed", "partition pulled", "asked by an older ring", "ballots compared"];
        foreach (var what in ofMoves)
            _coverage[what] = Simulation.Checker.Coverage.GetValueOrDefault(what);
        foreach (var key in Keys)
        {
            for (var read = 0; read < LastReads; read++) ReadFromSomeMajority(key);
        }

        CheckHistories();
    }

    private List<StrongClient> StartClients()
    {
        var (least, most) = _shape.Requests;
        var clients = Enumerable.Range(0, Chance.Between(2, 5)).Select(_ => new StrongClient(this, Chance.Between(least, most))).ToList();
        foreach (var client in clients) Simulation.Events.After(Chance.Between(0, _shape.StartsWithinMilliseconds * 1_000), client.Next);
        return clients;
    }

    private void WaitFor(List<StrongClient> clients) =>
        Simulation.RunUntil(() => clients.TrueForAll(client => client.IsDone), "all clients were done");

    private void ReplaceOwnerDuringOutage()
    {
        if (_isCalm) return;
        SiteLayout.SetReachable(Simulation, IsRemote, isReachable: false);
        SiteLayout.Replace(Simulation, Chance.OneOf(Simulation.OwnersOf(Keys[0]).Where(owner => owner.DataCenter == "dc1").ToList()));
        NowAndThen(15, Simulation.Moves.Step);
        Simulation.Events.After(Chance.Between(0, 400_000), () => SiteLayout.SetReachable(Simulation, IsRemote, isReachable: true));

        static bool IsRemote(SimNode node) => node.DataCenter == "dc2";
    }

    private void Recover()
    {
        var isDrained = false;
        Simulation.Events.After(1_000, () => isDrained = true);
        Simulation.RunUntil(() => isDrained, "the last retries arrived");
        CheckHistories();
        var recovery = new StrongRecovery(this, Keys[0]);
        recovery.Recover();
        _proposals.Clear();
        NowAndThen(15, Simulation.Moves.Step);
        WaitFor(StartClients());
        recovery.CheckRevisions();
    }

    private void CheckHistories()
    {
        foreach (var (key, history) in _histories)
        {
            var fault = Workload == StrongWorkload.Leases ? LeaseChecker.Validate(history)
                : RegisterChecker.IsLinearizable(history, ClockSpread) ? null
                : "is not linearizable";
            if (fault is null) continue;
            foreach (var operation in history) Simulation.Trace.Add(operation.Describe(Trace.Short));
            throw new SimulationFault($"The history of {key} {fault}.");
        }
    }

    private void PreparePartition(string key)
    {
        var node = Chance.Of(0.8) ? Simulation.OwnersOf(key)[0] : Chance.OneOf(Simulation.Nodes);
        _nodes[node].PreparePartition(Simulation.TokenOf(key));
    }

    private void Give(SimNode node, SimNode owner) => _ = SimRepair.GiveAsync(node, owner, node.Ring.PartitionOf(Simulation.TokenOf(Keys[0])));

    /// <summary>Repeats an action for as long as faults are injected.</summary>
    /// <param name="milliseconds">The mean interval; 0 for never.</param>
    /// <param name="action">What to do.</param>
    private void NowAndThen(int milliseconds, Action action)
    {
        if (milliseconds == 0) return;
        Simulation.Events.After(Chance.Between(0, milliseconds * 2_000), () =>
        {
            if (_isCalm) return;
            action();
            NowAndThen(milliseconds, action);
        });
    }

    /// <summary>Every acknowledged write must be visible, whichever replicas respond.</summary>
    private void ReadFromSomeMajority(string key)
    {
        var owners = Simulation.OwnersOf(key).ToList();
        Chance.Shuffle(owners);
        var absent = owners.Take((owners.Count - 1) / 2).ToList();
        foreach (var node in absent) node.Pause();
        var isRead = false;
        new StrongClient(this, requests: 0).Read(key, () => isRead = true);
        Simulation.RunUntil(() => isRead, $"{key} was read when all was well");
        foreach (var node in absent) node.Resume();
    }
}
