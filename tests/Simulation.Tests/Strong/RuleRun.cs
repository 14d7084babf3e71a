using System.Globalization;
using System.Text;
using AkkaKv.Protocol;

namespace AkkaKv.Simulation.Tests;

/// <summary>
/// One seeded run of a key that becomes strong and then ordinary, twice. Clients write and read it through the nodes' real routers and
/// coordinators while members join and leave. <see cref="RuleHistory"/> checks the responses.
/// </summary>
internal sealed class RuleRun
{
    private const string Key = "key";
    private const int RequestsPerPhase = 40;

    private static readonly TimeSpan CompareInterval = TimeSpan.FromMilliseconds(500);

    private readonly Dictionary<(SimNode Node, int Incarnation), RepairLog> _repairs = [];
    private readonly HashSet<RepairLog> _comparing = [];

    /// <summary>The last ring that each log was given.</summary>
    private readonly Dictionary<RepairLog, Ring> _compared = [];
    private readonly SortedDictionary<string, int> _coverage = new(StringComparer.Ordinal);
    private readonly RuleHistory _history = new();
    private readonly RuleBug _bug;
    private readonly WriterPool _writers;
    private readonly Dictionary<(int Period, ulong Counter), Ballot> _proposed = [];

    /// <summary>The epochs of the rings that made the key ordinary, each of which ends a period as a strong key.</summary>
    private readonly List<long> _ordinaryEpochs = [];

    /// <summary>True if a move begins with the rule change, and stays pending until the key is strong.</summary>
    private readonly bool _hasSlowMoves;
    private FaultSchedule _faults = null!;
    private int _requestsLeft = RequestsPerPhase;
    private int _lastValue;
    private int _working;
    private bool _isOver;

    /// <summary>The mean time between membership changes, in milliseconds; 0 for never.</summary>
    private int _editEvery;

    private RuleRun(int seed, RuleBug bug, bool isTraced)
    {
        _bug = bug;
        var shape = new Chance(seed ^ 0x5eed);
        var replicas = shape.OneOf([3, 3, 5]);
        var spares = shape.Between(0, 2);
        _editEvery = spares > 0 ? shape.Between(50, 400) : 0;
        var faults = StrongShape.DrawFaults(shape) with { HasSimilarProposers = shape.Of(0.5) };
        Simulation = Simulation.With(
            faults, seed, nodes: shape.Between(replicas, 6), replicas, isTraced: isTraced, spares: spares, isModelled: false);
        var lead = shape.OneOf([-faults.ClockLagMilliseconds, -faults.ClockLagMilliseconds, 500, 4_000, 3_600_000]);
        var clock = new NodeClock(Simulation.Events) { Lead = TimeSpan.FromMilliseconds(lead) };
        _writers = new WriterPool(new WriteIdSource(Chance.Guid()) { Time = clock });
        Simulation.Network.Drops = (from, _, message) =>
        {
            if (message is RegisterAccept accept) CheckUnique(from, accept);
            return false;
        };
        Simulation.Moves.IsCompared = IsCompared;
        _hasSlowMoves = spares > 0 && bug == RuleBug.None && seed % 3 == 0;
    }

    public Simulation Simulation { get; }

    private Chance Chance => Simulation.Chance;

    private bool IsStrong => Simulation.Ring.Conflicts.IsStrong(Encoding.UTF8.GetBytes(Key));

    /// <summary>Runs a seed to completion; throws <see cref="SimulationFault"/> on a violation.</summary>
    /// <returns>The events that the run covered.</returns>
    public static IReadOnlyDictionary<string, int> Run(int seed, RuleBug bug = RuleBug.None, Action<string>? trace = null)
    {
        var run = new RuleRun(seed, bug, trace is not null);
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

    public void Cover(string what) => _coverage[what] = _coverage.GetValueOrDefault(what) + 1;

    private void Run()
    {
        _faults = Faulty();
        _working = Chance.Between(2, 4);
        for (var client = 0; client < _working; client++) Next();
        Every(() => 15, Simulation.Moves.Step);
        // A node that was down when a ring was decided learns of it later.
        Every(() => 50, () => Chance.OneOf(Simulation.Nodes).TakeRing(Simulation.Ring));
        Every(() => 20, () => Compare(Chance.OneOf(Simulation.Nodes)));
        Every(() => _editEvery, Simulation.Moves.Edit);
        Wait(0, 200);
        var edits = _editEvery;
        for (var cycle = 0; cycle < 2; cycle++)
        {
            Simulation.Moves.IgnoresPulls = _hasSlowMoves;
            if (_hasSlowMoves) Simulation.Moves.Edit();
            MakeStrong();
            Simulation.Moves.IgnoresPulls = false;
            if (Simulation.Ring.IsMoving) Cover("became strong during a move");
            _history.BecameStrong(Simulation.Events.Now);
            (_editEvery, _requestsLeft) = (edits, RequestsPerPhase);
            Wait(50, 500);
            _editEvery = 0;
            Simulation.RunUntil(IsOrdinaryAgain, "the key could become ordinary again");
            // With few requests, some replicas still hold the register when the key becomes strong again.
            _requestsLeft = Chance.OneOf([0, 0, 2, RequestsPerPhase]);
            Wait(0, 200);
        }

        _isOver = true;
        Simulation.RunUntil(() => _working == 0, "all clients were done");

        Simulation.Faults = Faults.None;
        _faults.End();
        Simulation.Settle();
        Simulation.RunUntil(() => Simulation.Nodes.All(node => node.HoldsOnlyItsOwn), "all was handed over");
        for (var read = 0; read < 2; read++)
        {
            var isRead = false;
            Ask(new Get(Key) { R = Consistency.All }, () => isRead = true);
            Simulation.RunUntil(() => isRead, "the key was read when all was well");
            if (_history.Operations[^1] is not { Request: Get { R: var level }, Reply: not null } || level != Consistency.All) throw new SimulationFault("All is well, and the key cannot be read.");
        }

        foreach (var what in (string[])["given", "ring changed", "partition pulled", "asked by an older ring"])
            _coverage[what] = Simulation.Checker.Coverage.GetValueOrDefault(what);
        _coverage["answered strongly"] = _history.Strong;
        if (_history.Fault is not { } fault) return;
        foreach (var operation in _history.Operations) Simulation.Trace.Add(operation.Describe(Trace.Short));
        throw new SimulationFault(fault);
    }

    private void MakeStrong()
    {
        var changed = RingChange.Apply(Simulation.Ring.Document, [new RuleEdit([], ConflictPolicy.Strong)]);
        Simulation.Moves.Decide(_bug == RuleBug.StrongAtOnce ? AtOnce(changed) : changed);
        // Constant membership changes would keep the key from becoming strong.
        if (Chance.Of(0.7)) _editEvery = 0;
        Wait(0, _editEvery == 0 ? 300 : 1_500, () => IsStrong);
        _editEvery = 0;
        _requestsLeft += Chance.OneOf([2, RequestsPerPhase]);
        Wait(0, 2_000, () => IsStrong);
        if (IsStrong) return;

        // Nodes that keep crashing never finish comparing their partitions.
        var drawn = Simulation.Faults;
        Simulation.Faults = Faults.None;
        _faults.End();
        // Stray copies of a pending partition are handed off only after its move.
        Wait(1_000, 1_000, () => IsStrong);
        Simulation.Moves.IgnoresPulls = false;
        Simulation.RunUntil(() => IsStrong, "the key became strong");
        Simulation.Faults = drawn;
        _faults = Faulty();
    }

    /// <summary>Once the key is ordinary, replicas treat equal dots as the same value.</summary>
    /// <remarks>
    /// A later period may reuse the counter of a proposal that no replica has accepted. A node with an outdated ring still proposes in the
    /// earlier period.
    /// </remarks>
    private void CheckUnique(SimNode proposer, RegisterAccept accept)
    {
        var period = _ordinaryEpochs.Count(epoch => epoch <= proposer.Ring.Epoch);
        var ballot = RegisterCodec.BallotsOf(accept.Record).Accepted;
        var counter = RecordCodec.Decode(accept.Record).Vector.CounterOf(VersionActor.Agreement);
        if (!_proposed.TryAdd((period, counter), ballot) && _proposed[(period, counter)] != ballot)
            throw new SimulationFault($"Same dot: {ballot} and {_proposed[(period, counter)]}.");
    }

    private static RingDocument AtOnce(RingDocument ring) => ring with
    {
        ConflictRules = [new ConflictRule([], ConflictPolicy.Strong)],
        Partitions = [.. ring.Partitions.Select(partition => partition with { ChangedInEpoch = ring.Epoch })],
    };

    /// <summary>Makes the key ordinary, unless partitions are moving.</summary>
    private bool IsOrdinaryAgain()
    {
        if (Simulation.Ring.IsMoving) return false;
        _history.BecameOrdinary(Simulation.Events.Now);
        var ordinary = RingChange.Apply(Simulation.Ring.Document, [new RuleEdit([], ConflictPolicy.Siblings)]);
        _ordinaryEpochs.Add(ordinary.Epoch);
        Simulation.Moves.Decide(ordinary);
        return true;
    }

    private FaultSchedule Faulty()
    {
        var faults = new FaultSchedule(Simulation);
        faults.Begin();
        return faults;
    }

    private void Wait(int leastMilliseconds, int mostMilliseconds, Func<bool>? isEnough = null)
    {
        var isLater = false;
        Simulation.Events.After(Chance.Between(leastMilliseconds * 1_000, mostMilliseconds * 1_000), () => isLater = true);
        Simulation.RunUntil(() => isLater || isEnough?.Invoke() == true, "time passed");
    }

    private void Every(Func<int> milliseconds, Action action) => Simulation.Events.After(Chance.Between(0, Math.Max(20, milliseconds()) * 2_000), () =>
    {
        if (_isOver) return;
        if (milliseconds() > 0) action();
        Every(milliseconds, action);
    });

    /// <summary>A client's next request.</summary>
    private void Next()
    {
        if (_isOver)
        {
            _working--;
            return;
        }

        Simulation.Events.After(Chance.Between(1_000, 40_000), () =>
        {
            if (_requestsLeft == 0)
            {
                Next();
                return;
            }

            _requestsLeft--;
            if (Chance.Of(0.5)) Ask(new Get(Key) { R = Level() }, Next);
            else Write(new Put(Key, string.Create(CultureInfo.InvariantCulture, $"v{++_lastValue}")) { W = Level() });
        });
    }

    /// <summary>Sends a put. Some are retried later, as if the response had been lost.</summary>
    private void Write(Put put)
    {
        if (Chance.Of(0.6))
        {
            Ask(put, Next);
            return;
        }

        var id = _writers.Take(default);
        Ask(put with { WriteId = id }, () => Simulation.Events.After(Chance.Between(1_000, 150_000), () =>
        {
            Cover("retried");
            Ask(put with { WriteId = (_bug == RuleBug.RetryGetsNewId ? _writers.Take(default) : id).AsRetry() }, Next);
        }));
    }

    private Consistency Level() => Chance.OneOf([Consistency.Default, Consistency.One, Consistency.Quorum]);

    /// <summary>Sends a request to a random node, and gives up if there is no response.</summary>
    private void Ask(ClientRequest request, Action then)
    {
        var operation = _history.Begin(request, Simulation.Events.Now, isFinal: _working == 0);
        Simulation.Submit(Chance.OneOf(Simulation.Members), new Call { Request = request }, reply =>
        {
            if (operation.IsOver) return;
            operation.IsOver = true;
            Cover(reply.GetType().Name);
            _history.End(operation, reply, Simulation.Events.Now);
            then();
        });
        Simulation.Events.After(1_000_000, () =>
        {
            if (operation.IsOver) return;
            operation.IsOver = true;
            Cover("given up");
            then();
        });
    }

    /// <summary>Mimics the repair actor: compares the partition that is due with the peer that the real plan selects.</summary>
    private async void Compare(SimNode node)
    {
        var (ring, log) = (node.Ring, RepairsOf(node));
        if (!node.IsUp || node.IsPaused || !_comparing.Add(log)) return;
        if (_compared.GetValueOrDefault(log) != ring) log.Use(_compared[log] = ring, node.Id);
        while (RepairPlan.Next(ring, node.Id, log, node.IsReachable, node.Time.GetUtcNow(), CompareInterval) is var (partition, peer))
        {
            var other = Simulation.NodeOf(peer);
            // If the peer's process exits, the second part never completes.
            var late = new TaskCompletionSource<bool>();
            node.Later(500_000, () => late.TrySetResult(false));
            var isEqual = await SimRepair.GiveAsync(node, other, partition) && await await Task.WhenAny(SimRepair.GiveAsync(other, node, partition), late.Task);
            log.Add(partition, peer, new ExchangeReport { Outcome = isEqual ? ExchangeOutcome.Equal : ExchangeOutcome.Failed }, ring.Epoch);
            if (!isEqual || node.Ring != ring) break;
        }

        _comparing.Remove(log);
    }

    private RepairLog RepairsOf(SimNode node)
    {
        if (!_repairs.TryGetValue((node, node.Incarnation), out var log)) _repairs.Add((node, node.Incarnation), log = new RepairLog(node.Time));
        return log;
    }

    private bool IsCompared(SimNode node) =>
        !node.Ring.Conflicts.HasBecoming || RepairsOf(node).IsComparedSince(node.Replica.TakenEpoch);
}
