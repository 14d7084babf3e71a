using System.Collections.Immutable;
using System.Text;
using AkkaKv.Protocol;

namespace AkkaKv.Simulation.Tests;

/// <summary>
/// A deterministic, single-threaded simulation of a whole cluster. The same seed always produces the same events and messages.
/// </summary>
/// <remarks>
/// <para><em>Real</em>: the <see cref="RequestPipeline"/> with its router, queue, coordinator, operations and quorums,
/// <see cref="RecordMerge"/>, <see cref="Record"/> and its codec, <see cref="Ring"/>, <see cref="ClaimPlanner"/>, <see cref="Routing"/>,
/// <see cref="RequestCheck"/>, contexts, hybrid clocks, <see cref="Replication"/>, <see cref="LaneProtocol"/> with its frames as bytes,
/// <see cref="StoreReplica"/>, <see cref="HintIndex"/>, <see cref="HandoffScheduler"/>, <see cref="HandoffWorker"/>,
/// <see cref="CatchUp"/>, <see cref="MoveScheduler"/>, <see cref="MoveWorker"/>.</para>
/// <para><em>Simulated</em>: time (<see cref="EventQueue"/>, <see cref="NodeClock"/>); the network (<see cref="SimNetwork"/>: delayed
/// frames, lost messages, links cut in one or both directions); disks (<see cref="SimDisk"/> and <see cref="SimEngine"/>: rows are durable
/// after an fsync, and a crash loses the rest); processes that crash, stop, restart or pause for seconds (<see cref="SimNode"/>); failure
/// detection that is late and sometimes wrong (<see cref="FaultSchedule"/>); clients (<see cref="SimClient"/>).</para>
/// <para><em>Checked</em>: every record carries its causal history as a plain set of writes (<see cref="KeyHistory"/>), which the
/// <see cref="Checker"/> uses to verify these invariants:</para>
/// <list type="bullet">
/// <item>Every record in memory holds exactly the versions that no known write supersedes, and its version vector covers exactly its causal
/// history. No dot is assigned twice.</item>
/// <item>A read returns exactly the maximal versions among the responding replicas, each write once, with a context that covers exactly
/// their history. "Not found" requires R owners that know no value. A default read may instead be marked as sloppy, if R nodes have
/// responded and one of them is an owner or has a record.</item>
/// <item>A read of R owners sees every write acknowledged before it began, if the quorums must intersect (W + R > N in one data center, or
/// two cluster-wide quorums). It never returns older data than its context covers.</item>
/// <item>A write without a context, or a last-write-wins write, replaces every write acknowledged before it was sent, if the two write
/// quorums must intersect.</item>
/// <item>An acknowledged write is on as many disks in each data center as its level requires, counting hinted copies. A rejected write is
/// never applied. A conditional write is applied only if its condition holds.</item>
/// <item>Every request receives one response.</item>
/// <item>A complete key index lists every record on its disk that has a value (<see cref="SimKeyIndex"/>).</item>
/// <item>A value is visible exactly until it expires by the coordinator's clock, and no coordinator uses a clock that it could know is
/// skewed. Under last-write-wins, all readers see the same winner.</item>
/// <item>After all faults have healed, hinted handoff alone makes the owners equal, unless a coordinator died while replicating an
/// acknowledged write. No hints or hinted copies remain.</item>
/// <item>After all keys are read at R = all, the owners hold equal records that include every acknowledged write, and a scan and a listing in
/// key order agree. This still holds two hours later, after compaction has dropped expired values.</item>
/// </list>
/// <para>Independently, the <see cref="ClientOracle"/> checks from requests and responses alone that no acknowledged value is lost.</para>
/// </remarks>
internal sealed class Simulation
{
    private const int MaximumEvents = 2_000_000;

    /// <summary>The partition count in seeds that test moves. They have few keys, and empty partitions only cost time.</summary>
    private const int FewPartitions = PartitionCut.Least;

    private int _lastWrite;
    private int _requests;
    private bool _isListing;
    private ShippedClient? _library;

    private Simulation(
        int seed, Faults? faults, IReadOnlyList<string> names, int replicas, int writeQuorum, int readQuorum,
        PlantedBug bug, bool isTraced, bool isScripted, bool looksInside = true, int dataCenters = 1, int spares = 0, bool isModelled = true,
        WatchShape? watches = null, int partitions = 16, bool hasSloppyReads = true, bool hasSpareSite = false, LaneSettings? lanes = null)
    {
        // Continuations between events must also run on this thread, not on a test runner thread.
        SynchronizationContext.SetSynchronizationContext(null);
        Events = new EventQueue();
        Chance = new Chance(seed);
        Trace = new Trace(Events, isTraced);
        Bug = bug;
        IsScripted = isScripted;
        IsModelled = isModelled;
        HasSloppyReads = hasSloppyReads;
        Watches = watches;
        Lanes = lanes;
        HandsOver = TellsHints = Hedges = !isScripted;
        Faults = faults ?? Faults.Draw(Chance);
        HintLimitBytes = Faults.HintLimitBytes;
        RequiresThirdCopies = Faults.ReplaceAfterMilliseconds > 0;
        RowCacheBytes = isScripted && isModelled ? 0 : (seed % 3) switch { 0 => 0, 1 => 512, _ => 8 * 1024 };
        Network = new SimNetwork(this);
        Moves = new SimMoves(this);
        Checker = new Checker(this, looksInside);
        Oracle = new ClientOracle(this, haveSteadyClocks: Faults.ClockJumpEveryMilliseconds == 0);
        var ids = Enumerable.Range(1, names.Count).Select(place => new ReplicaId((ulong)place)).ToList();
        if (!isScripted) Chance.Shuffle(ids);
        Nodes = [.. ids.Select((id, place) => new SimNode(this, names[place], id) { DataCenter = $"dc{SiteOf(place) + 1}" })];
        var document = Rings.Finalized(RingOf([.. Nodes.Take(names.Count - spares)], partitions, replicas, writeQuorum, readQuorum, isScripted));
        Ring = new Ring(document);
        RingWithoutPolicies = new Ring(document with { ConflictRules = [] });
        foreach (var node in Nodes) node.Disk.Ring = Ring;
        foreach (var node in Nodes) node.Start();

        int SiteOf(int place) => hasSpareSite && place >= names.Count - spares ? dataCenters : place % dataCenters;
    }

    public EventQueue Events { get; }

    public Chance Chance { get; }

    public Trace Trace { get; }

    public PlantedBug Bug { get; }

    /// <summary>True if a test drives the simulation step by step.</summary>
    public bool IsScripted { get; }

    /// <summary>
    /// False if the <see cref="Checker"/> does not track writes, because the run has its own checker, or relies on the
    /// <see cref="Oracle"/> alone.
    /// </summary>
    public bool IsModelled { get; }

    /// <summary>The limits of the nodes' watches; null if the nodes serve none.</summary>
    public WatchShape? Watches { get; }

    /// <summary>Null for tiny frames, which split records.</summary>
    public LaneSettings? Lanes { get; }

    /// <summary>Whether pulls can compare Merkle trees. Set it before the first move.</summary>
    public bool HasMerkleTrees { get; set; }

    /// <summary>The size of each row cache: none, one that evicts constantly, or one that holds all keys.</summary>
    public int RowCacheBytes { get; }

    /// <summary>The setting <c>akkakv.request.sloppy-reads</c>, which a node reads when it starts.</summary>
    public bool HasSloppyReads { get; set; }

    /// <summary>Whether coordinators follow the rule of <see cref="ThirdCopies"/>, as they do with automatic replacement.</summary>
    public bool RequiresThirdCopies { get; set; }

    public Faults Faults { get; set; }

    public SimNetwork Network { get; }

    public Checker Checker { get; }

    public ClientOracle Oracle { get; }

    /// <summary>
    /// True if all clients use one key for a few requests, and then leave it. A lost value then shows in the final read, where a long
    /// history would have replaced it anyway.
    /// </summary>
    public bool HasShortHistories { get; set; }

    public ImmutableArray<SimNode> Nodes { get; }

    /// <summary>The newest committed ring. Nodes may still use older ones.</summary>
    public Ring Ring { get; set; }

    /// <summary>Drives ring changes and partition moves.</summary>
    public SimMoves Moves { get; }

    /// <summary>The event loops on which each process runs transactions and key queues. Set it before the first of those.</summary>
    public int LoopCount { get; set; } = 1;

    /// <summary>The limits of transactions. Set them before a node runs its first.</summary>
    public SizeRules TransactionSizes { get; set; } = new();

    /// <summary>Where large transactions create their files. Set it before a node runs its first transaction.</summary>
    public string SpillDirectory { get; set; } = Path.GetTempPath();

    /// <summary>Ends the threads of the large transactions whose processes have crashed.</summary>
    public CancellationToken Ended { get; set; }

    /// <summary>Far fewer than in production, so that backups can begin and end between faults.</summary>
    public GlobalKeyCopies KeyCopies { get; set; } = new(count: 2);

    /// <summary>True if a node considers every member that it cannot reach to be down.</summary>
    public bool ReportsOutages { get; set; }

    public StepInterceptor InterceptStep { get; set; } = (_, request, send) => send(request);

    /// <summary>Observes or alters the requests that replicas receive, and in a run without a model also those of coordinators.</summary>
    public Func<SimNode, IProtocolMessage, IProtocolMessage> Alter { get; set; } = (_, request) => request;

    /// <summary>The ring without its conflict rules, for <see cref="PlantedBug.PolicyForgotten"/>.</summary>
    public Ring RingWithoutPolicies { get; }

    /// <summary>The size above which a node collapses hints into ranges.</summary>
    public long HintLimitBytes { get; set; }

    /// <summary>Whether nodes send each other hint reports. A scripted test enables this explicitly.</summary>
    public bool TellsHints { get; set; }

    /// <summary>Whether nodes replay hints. A scripted test enables this explicitly.</summary>
    public bool HandsOver { get; set; }

    /// <summary>Whether routers hedge the requests of a silent coordinator. A scripted test enables this explicitly.</summary>
    public bool Hedges { get; set; }

    public ImmutableArray<string> Keys { get; set; } = [];

    /// <summary>With <see cref="HasShortHistories"/>, how many requests a key receives.</summary>
    private int RequestsPerKey => Faults.CrowdSize > 0 ? 3 * Faults.CrowdSize : 7;

    /// <summary>A cluster without random faults or clients; N=3, W=2, R=2. Replica IDs ascend in the order of the names.</summary>
    public static Simulation Scripted(params IReadOnlyList<string> names) =>
        ScriptedIn(1, names);

    /// <summary>A scripted cluster whose nodes are assigned to data centers round-robin, with N=3 in each.</summary>
    public static Simulation ScriptedIn(int dataCenters, IReadOnlyList<string> names, PlantedBug bug = PlantedBug.None, int spares = 0) => new(
        1, Faults.None, names, replicas: 3, writeQuorum: 2, readQuorum: 2, bug, isTraced: false, isScripted: true,
        dataCenters: dataCenters, spares: spares);

    /// <summary>A cluster with the seed's random faults, for a test that supplies its own clients; N=3, W=2, R=2.</summary>
    public static Simulation WithFaults(int seed, int nodes) =>
        With(Faults.Draw(new Chance(seed)) with { StrayCopyEveryMilliseconds = 0 }, seed, nodes);

    /// <summary>A cluster with the given faults, for a test that supplies its own clients.</summary>
    public static Simulation With(
        Faults faults, int seed, int nodes, int replicas = 3, PlantedBug bug = PlantedBug.None, bool isTraced = false, int spares = 0, bool isModelled = true,
        WatchShape? watches = null, int partitions = 16, int dataCenters = 1, bool hasSpareSite = false, LaneSettings? lanes = null) =>
        new(seed, faults, Names(nodes + spares), replicas, writeQuorum: 2, readQuorum: 2, bug, isTraced, isScripted: false, spares: spares, isModelled: isModelled,
            watches: watches, partitions: partitions, dataCenters: dataCenters, hasSpareSite: hasSpareSite, lanes: lanes);

    /// <summary>A, B, C and so on, and numbers after Z.</summary>
    public static IReadOnlyList<string> Names(int count) =>
        [.. Enumerable.Range(0, count).Select(place => place < 26 ? ((char)('A' + place)).ToString() : $"n{place}")];

    /// <summary>Runs a seed to completion. Throws <see cref="SimulationFault"/> on a violation.</summary>
    /// <returns>The coverage counters.</returns>
    public static IReadOnlyDictionary<string, int> Run(
        int seed, PlantedBug bug = PlantedBug.None, Action<string>? trace = null, bool looksInside = true)
    {
        var shape = new Chance(seed ^ 0x5eed);
        var replicas = shape.OneOf([3, 3, 3, 3, 2, 1, 5]);
        var nodes = Math.Max(replicas, shape.Between(3, 7));
        return Run(new Simulation(
            seed, null, Names(nodes), replicas, shape.Between((replicas + 1) / 2, replicas), shape.Between((replicas + 1) / 2, replicas),
            bug, trace is not null, isScripted: false, looksInside), trace);
    }

    /// <summary>Runs a seed with <see cref="HasShortHistories"/>, majority quorums and many hedged writes.</summary>
    public static IReadOnlyDictionary<string, int> RunContended(
        int seed, Action<string>? trace = null, PlantedBug bug = PlantedBug.None, bool isModelled = true)
    {
        var shape = new Chance(seed ^ 0x5eed);
        var replicas = shape.OneOf([3, 3, 3, 5]);
        var faults = (shape.Of(0.3) ? Faults.None : Faults.Draw(new Chance(seed))) with
        {
            PauseEveryMilliseconds = shape.Between(150, 600),
            ArePausesShort = true,
        };
        var majority = (replicas / 2) + 1;
        var nodes = Names(replicas + shape.OneOf([0, 0, 1, 2]));
        if (shape.Of(0.4))
        {
            faults = (shape.Of(0.8) ? Faults.None : faults) with { CutLinksHoldFrames = true, IsolationEveryMilliseconds = shape.Between(150, 400) };
        }

        if (bug == PlantedBug.ShedWriteRunsAnyway || (bug == PlantedBug.None && seed % 9 == 0)) faults = faults.WithCrowd(shape);
        var simulation = new Simulation(
            seed, faults, nodes, replicas, majority, majority, bug, trace is not null, isScripted: false, isModelled: isModelled);
        simulation.HasShortHistories = true;
        return Run(simulation, trace);
    }

    /// <summary>Runs a seed whose requests go through a <see cref="ShippedClient"/>. Only what clients observe is checked.</summary>
    public static IReadOnlyDictionary<string, int> RunShippedClient(int seed, Action<string>? trace, bool omitsEarlyRetryFlags = false)
    {
        var shape = new Chance(seed ^ 0x5eed);
        var faults = (shape.Of(0.4) ? Faults.None : Faults.Draw(new Chance(seed))) with
        {
            PauseEveryMilliseconds = shape.Between(150, 600),
            ArePausesShort = true,
        };
        if (seed % 3 == 1) faults = faults with { OverloadEveryMilliseconds = shape.Between(50, 400) };
        if (seed % 5 == 0) faults = faults.WithCrowd(shape);
        var simulation = With(faults, seed, shape.Between(3, 5), isTraced: trace is not null, isModelled: false);
        simulation.HasShortHistories = true;
        simulation._library = new ShippedClient(simulation) { HidesDelays = shape.Of(0.3), OmitsEarlyRetryFlags = omitsEarlyRetryFlags };
        return Run(simulation, trace);
    }

    /// <summary>Runs a seed in which members join and leave, with or without random faults; N=3, W=2, R=2.</summary>
    public static IReadOnlyDictionary<string, int> RunMoving(
        int seed, PlantedBug bug = PlantedBug.None, Action<string>? trace = null, bool hasFaults = true)
    {
        var shape = new Chance(seed ^ 0x5eed);
        var spares = shape.Between(1, 3);
        var faults = (hasFaults ? Faults.Draw(new Chance(seed)) : Faults.None) with { RingChangeEveryMilliseconds = shape.Between(60, 400) };
        var simulation = new Simulation(
            seed, faults, Names(shape.Between(3, 5) + spares), replicas: 3, writeQuorum: 2, readQuorum: 2, bug, trace is not null, isScripted: false,
            spares: spares, partitions: FewPartitions);
        simulation.Moves.MaximumPartitions = 2 * FewPartitions;
        // The planted bug is found when members join or leave one at a time.
        if (bug != PlantedBug.None) return Run(simulation, trace);
        (simulation.Moves.EditsAtOnce, simulation.Moves.ReplaceChance) = (shape.OneOf([1, 1, 4]), shape.OneOf([0, 0, 0.3]));
        if (shape.Of(0.2)) simulation.Moves.Uninformed = [simulation.Nodes[^1]];
        return Run(simulation, trace);
    }

    /// <summary>Runs a seed in which members are replaced automatically. Only what clients observe is checked.</summary>
    public static IReadOnlyDictionary<string, int> RunReplacing(int seed, Action<string>? trace)
    {
        var shape = new Chance(seed ^ 0x5eed);
        var faults = (shape.Of(0.5) ? Faults.Draw(new Chance(seed)) : Faults.None) with { ReplaceAfterMilliseconds = shape.Between(30, 100) };
        var simulation = With(faults, seed, SimReplacement.DrawNodes(shape), isTraced: trace is not null, spares: shape.Between(0, 2), isModelled: false);
        simulation.HasShortHistories = true;
        return Run(simulation, trace);
    }

    /// <summary>Runs a seed in which two or three members are cut off together, while clients keep using both sides.</summary>
    public static IReadOnlyDictionary<string, int> RunReplacingSeveral(int seed, Action<string>? trace, bool skipsThirdCopies = false)
    {
        var shape = new Chance(seed ^ 0x5eed);
        var faults = (shape.Of(0.3) ? Faults.Draw(new Chance(seed)) : Faults.None) with
        {
            ReplaceAfterMilliseconds = shape.Between(80, 150),
            IsolatedTogether = shape.OneOf([2, 2, 2, 3]),
        };
        var simulation = With(
            faults, seed, shape.Between(8, 12), isTraced: trace is not null, spares: shape.Between(0, 2), isModelled: false);
        simulation.HasShortHistories = true;
        simulation.RequiresThirdCopies = !skipsThirdCopies;
        return Run(simulation, trace);
    }

    /// <summary>
    /// Runs a seed whose keys share one moving partition, so that streams have many frames. Few replicas make a missed row visible, and
    /// only client responses and the final contents are checked. Reads are never degraded, because that would excuse a missed row.
    /// </summary>
    public static IReadOnlyDictionary<string, int> RunStreaming(int seed, PlantedBug bug = PlantedBug.None, Action<string>? trace = null)
    {
        var shape = new Chance(seed ^ 0x5eed);
        var replicas = shape.OneOf([1, 1, 2, 3]);
        var faults = (shape.Of(0.5) ? Faults.None : Faults.Draw(new Chance(seed))) with
        {
            RingChangeEveryMilliseconds = shape.Between(60, 400),
            RefusalChance = 0.15,
        };
        var simulation = new Simulation(
            seed, faults, Names(replicas + 4), replicas, (replicas / 2) + 1, (replicas + 1) / 2, bug, trace is not null, isScripted: false,
            looksInside: false, spares: 3, partitions: FewPartitions, hasSloppyReads: false);
        simulation.Moves.MaximumPartitions = 2 * FewPartitions;
        (simulation.Moves.EditsAtOnce, simulation.Moves.ReplaceChance) = (2, 0.5);
        simulation.Moves.HandoffDelayMicroseconds = shape.OneOf([0, 500_000, 500_000]);
        simulation.Keys =
        [
            .. Enumerable.Range(0, 1_000).Select(number => $"key{number}")
                .Where(key => simulation.Ring.PartitionOf(TokenOf(key)) == seed % FewPartitions).Take(10),
        ];
        return Run(simulation, trace);
    }

    /// <summary>Runs a seed with more keys, which are listed throughout. In half of the seeds, members join and leave; N=3, W=2, R=2.</summary>
    public static IReadOnlyDictionary<string, int> RunListing(
        int seed, PlantedBug bug = PlantedBug.None, Action<string>? trace = null, bool hasFaults = true)
    {
        var shape = new Chance(seed ^ 0x5eed);
        var spares = shape.OneOf([0, 0, 1, 2]);
        var faults = (hasFaults ? Faults.Draw(new Chance(seed)) : Faults.None) with { RingChangeEveryMilliseconds = spares > 0 ? shape.Between(60, 400) : 0 };
        var simulation = With(faults, seed, shape.Between(3, 6), bug: bug, isTraced: trace is not null, spares: spares);
        simulation._isListing = true;
        return Run(simulation, trace);
    }

    /// <summary>Runs a seed in which disks fill up and get space again; N=3, W=2, R=2.</summary>
    public static IReadOnlyDictionary<string, int> RunFilling(int seed, Action<string>? trace)
    {
        var shape = new Chance(seed ^ 0x5eed);
        var faults = Faults.Draw(new Chance(seed)) with { SpaceChangeEveryMilliseconds = shape.Between(10, 100) };
        return Run(With(faults, seed, shape.Between(3, 5), isTraced: trace is not null), trace);
    }

    /// <summary>Runs a seed in a cluster of a given shape.</summary>
    public static IReadOnlyDictionary<string, int> RunIn(
        ClusterShape shape, int seed, Action<string>? trace = null, PlantedBug bug = PlantedBug.None) => Run(
        new Simulation(
            seed, null, Names(shape.Nodes), shape.Replicas, shape.WriteQuorum, shape.ReadQuorum,
            bug, trace is not null, isScripted: false, dataCenters: shape.DataCenters), trace);

    private static Dictionary<string, int> Run(Simulation simulation, Action<string>? trace)
    {
        try
        {
            simulation.Run();
            return simulation.Checker.Coverage;
        }
        catch (Exception e) when (e is not SimulationFault)
        {
            throw new SimulationFault($"Production code threw an exception: {e.Message}", e);
        }
        finally
        {
            foreach (var line in simulation.Trace.Lines) trace!(line);
        }
    }

    public SimNode NodeOf(ReplicaId id) => Nodes.First(node => node.Id == id);

    public SimNode NodeOf(string name) => Nodes.First(node => node.Name == name);

    public IReadOnlyList<SimNode> OwnersOf(string key) => [.. Ring.OwnersOf(TokenOf(key)).Select(owner => NodeOf(owner.ReplicaId))];

    public ConflictPolicy PolicyOf(string key) => Ring.Conflicts.Of(Encoding.UTF8.GetBytes(key));

    public static Token TokenOf(string key) => Token.Of(Encoding.UTF8.GetBytes(key));

    /// <summary>The microseconds between an actor and the thread pool, in which rings may change.</summary>
    public long ThreadDelay() => IsScripted || Chance.Of(0.9) ? 10 : Chance.Between(10, 30_000);

    /// <summary>The key for a client's next request.</summary>
    public string NextKey() => HasShortHistories ? Keys[Math.Min(_requests++ / RequestsPerKey, Keys.Length - 1)] : Chance.OneOf(Keys);

    public ClientWrite NewWrite(bool isDelete) => new(++_lastWrite, isDelete ? null : $"value number {_lastWrite}");

    public ClientWrite NewWrite(ReadOnlyMemory<byte>? value) => new(++_lastWrite, value is { } bytes ? Encoding.UTF8.GetString(bytes.Span) : null);

    /// <summary>Sends a call to a node. There is no response if the node is down or dies.</summary>
    public void Submit(SimNode node, Call call, Action<ClientReply> reply)
    {
        call.IsOfQuietDay = Faults.AreNone;
        if (call.Write is not null) Checker.HistoryOf(call.Key).Sent(call.Write);
        Events.After(Chance.Between(100, 500), () => node.WhenRunning(() => Take(node, call, reply)));
    }

    private void Take(SimNode node, Call call, Action<ClientReply> reply)
    {
        if (!node.IsUp) return;
        if (Trace.IsOn) Trace.Add($"client -> {node} {Trace.Short(call.Request)} {call.Write}");
        node.Router.Accept(call.Request, new SimCaller(call, Tell), call.Request.Timeout);
        node.Sweep();

        void Tell(ClientReply answer)
        {
            if (Trace.IsOn) Trace.Add($"{node} -> client {call}: {Trace.Short(answer)}");
            if (IsModelled) Checker.Tells(call, answer);
            Events.After(Chance.Between(100, 500), () => reply(answer));
        }
    }

    /// <summary>Runs events until a condition holds, and throws if it never does.</summary>
    public void RunUntil(Func<bool> isSo, string what)
    {
        for (var events = 0; !isSo(); events++)
        {
            if (events > MaximumEvents || !Events.Step()) throw new SimulationFault($"The expected condition was never reached: {what}.");
        }
    }

    /// <summary>Tells every node which nodes are up.</summary>
    public void DetectFailures()
    {
        foreach (var node in Nodes)
        {
            foreach (var other in Nodes) node.Believe(other, other.IsUp);
        }
    }

    /// <summary>Runs events for a while.</summary>
    public void Wait(int milliseconds)
    {
        var isLater = false;
        Events.After(milliseconds * 1_000L, () => isLater = true);
        RunUntil(() => isLater, "time passed");
    }

    /// <summary>Runs events until none remain.</summary>
    public void RunUntilQuiet()
    {
        for (var events = 0; Events.Step(); events++)
        {
            if (events > MaximumEvents) throw new SimulationFault("The simulation never became idle.");
        }
    }

    private static RingDocument RingOf(
        IReadOnlyList<SimNode> nodes, int partitions, int replicas, int writeQuorum, int readQuorum, bool isScripted)
    {
        var members = nodes.Select(node =>
            new RingMember(node.Name, node.Id, node.Name, 1, node.DataCenter, "", 1, RingMemberState.Member)).ToList();
        var wished = ClaimPlanner.ReplicasOf(members, replicas, new Dictionary<string, int>());
        // In scripted tests, a partition's owners are consecutive nodes, so that a test can refer to them by name.
        ImmutableArray<int> InTurn(int partition) =>
        [
            .. wished.SelectMany(dataCenter =>
            {
                var places = Enumerable.Range(0, members.Count).Where(place => members[place].DataCenter == dataCenter.Name).ToList();
                return Enumerable.Range(partition, dataCenter.Replicas).Select(turn => places[turn % places.Count]);
            }),
        ];
        var owners = isScripted ? [.. Enumerable.Range(0, partitions).Select(InTurn)] : ClaimPlanner.Claim(members, partitions, wished);
        return new RingDocument
        {
            ClusterId = new Guid(1, 2, 3, [4, 5, 6, 7, 8, 9, 10, 11]),
            Epoch = 1,
            Members = [.. members],
            Partitions = [.. owners.Select(list => new Partition(list, 1))],
            Replicas = wished.Sum(dataCenter => dataCenter.Replicas),
            DataCenters = wished.Length > 1 ? wished : [],
            WriteQuorum = writeQuorum,
            ReadQuorum = readQuorum,
            ContextKey = [.. Enumerable.Range(0, 32).Select(place => (byte)place)],
            ConflictRules = [new ConflictRule([.. "last"u8], ConflictPolicy.LastWriteWins), new ConflictRule([.. "each"u8], ConflictPolicy.KeepConcurrent)],
        };
    }

    private void Run()
    {
        Trace.Add($"{Nodes.Length} nodes, N={Ring.Document.Replicas} W={Ring.Document.WriteQuorum} R={Ring.Document.ReadQuorum}, {Faults}");
        Keys = !Keys.IsEmpty ? Keys : HasShortHistories
            ? [.. Enumerable.Range(0, Faults.CrowdSize > 0 ? 4 : 12).Select(number => $"{Chance.OneOf(["key", "key", "key", "key", "each", "last"])}{number}")]
            : [.. Enumerable.Range(0, _isListing ? 12 : Chance.Between(1, 4)).Select(number => Chance.Of(0.35) ? $"last{number}" : number % 2 == 1 ? $"each{number}" : $"key{number}")];
        var count = HasShortHistories ? Chance.Between(2, 3) : Chance.Between(2, 6);
        if (Faults.CrowdSize > 0) count = Faults.CrowdSize;
        _library?.WarmUp(reads: 80 * Nodes.Length);
        _library?.WarmUpWrites();
        var clients = Enumerable.Range(0, count)
            .Select(_ => new SimClient(this, HasShortHistories ? Keys.Length * RequestsPerKey / count : Chance.Between(10, 40)) { Library = _library })
            .ToList();
        var faults = new FaultSchedule(this);
        faults.Begin();
        foreach (var client in clients) client.Next();
        if (_isListing) new SimLister(this).Next();
        RunUntil(() => clients.TrueForAll(client => client.IsDone), "all clients were done");
        _library?.Close();

        var drawn = Faults;
        Faults = Faults.None;
        faults.End();
        Settle();
        if (drawn.CrowdSize > 0) Wait(SiblingPacer.LongestWaitMilliseconds);
        RunUntilQuiet();
        if (Nodes.FirstOrDefault(node => node.IsUp && node.Host.Admission.TotalCount != 0) is { } leaking)
            throw new SimulationFault($"{leaking} still counts {leaking.Host.Admission.TotalCount} requests although it is idle.");
        Checker.HandedOver(
            areWhole: drawn is { CrashEveryMilliseconds: 0, CleanStopEveryMilliseconds: 0 } && Bug != PlantedBug.DotForgotten,
            // A hinted range does not record which copies were kept only for it. A copy that arrived during its replay may remain,
            // harmlessly, until the next purge.
            hasStrayCopies: drawn.StrayCopyEveryMilliseconds > 0 || drawn.HintLimitBytes < long.MaxValue);
        var lastReads = ReadAll();
        Checker.Converged(lastReads);
        if (HasShortHistories) return;
        ClusterScan.Verify(this);

        // Two hours later, compaction drops expired values, and they must stay expired.
        Events.After(2 * 60 * 60 * 1_000_000L, () => { });
        RunUntilQuiet();
        faults.ExchangeClocks();
        RunUntilQuiet();
        foreach (var node in Nodes.Where(_ => Chance.Of(0.7))) node.Replica.Compact();
        lastReads = ReadAll();
        Checker.Converged(lastReads);
        ClusterScan.Verify(this);
        if (Nodes.Any(node => node.Router.Count + node.Coordinator.Count + node.Coordinator.BackgroundCount > 0))
            throw new SimulationFault("A router or coordinator still holds requests although the cluster is idle.");
    }

    /// <summary>Runs until all moves are complete and every node has adopted the latest ring.</summary>
    public void Settle()
    {
        for (var step = 0; !Moves.IsSettled; step++)
        {
            if (step > 1_000)
                throw new SimulationFault(
                    $"The moves of ring {Ring.Epoch} never completed. {string.Join("; ", Nodes.Select(node => node.StateOfHandoff))}");
            foreach (var node in Nodes) node.TakeRing(Ring);
            Moves.Step();
            Wait(200);
        }

        foreach (var node in Nodes) node.TakeRing(Ring);
    }

    /// <summary>The ring members, which can serve clients once all faults have healed.</summary>
    public IReadOnlyList<SimNode> Members => [.. Nodes.Where(node => Ring.MemberOf(node.Id) is not null)];

    /// <summary>Reads every key at R = all, twice.</summary>
    /// <returns>The writes that the last read of each key saw.</returns>
    private Dictionary<string, DotSet> ReadAll()
    {
        Dictionary<string, DotSet> lastReads = [];
        for (var pass = 0; pass < 2; pass++)
        {
            foreach (var key in Keys)
            {
                var reply = Answer(Chance.OneOf(Members), new Call { Request = new Get(key) { R = Consistency.All } });
                if (reply is not (Protocol.Found or NotFound))
                    throw new SimulationFault($"A read of {key} in a healthy cluster returned {Trace.Short(reply)}.");
                if (IsModelled) lastReads[key] = Checker.KnownBy(key, reply);
                if (pass == 1) Oracle.CheckFinalRead(key, reply);
            }

            RunUntilQuiet();
        }

        return lastReads;
    }

    /// <summary>Sends a call and waits for its response.</summary>
    public ClientReply Answer(SimNode node, Call call)
    {
        ClientReply? answer = null;
        Submit(node, call, reply => answer = reply);
        RunUntil(() => answer is not null, $"{call} at {node} was answered");
        return answer!;
    }
}
