using System.Collections.Immutable;
using AkkaKv.Protocol;

namespace AkkaKv.Simulation.Tests;

/// <summary>
/// One seeded run of transactions and single-key requests during faults. The history must be strictly serializable. After the faults, every
/// key must be usable, and no intent, before-image, decision key or orphaned page may remain.
/// </summary>
internal sealed class TransactionRun
{
    private const int Clients = 4;

    private readonly Dictionary<string, int> _coverage = [];
    private readonly TransactionUpkeep _upkeep;

    /// <summary>The probability that a client's request is delayed, and that the client stops waiting early.</summary>
    private readonly double _clientFaults;
    private int _bits;

    private TransactionRun(int seed, TransactionWorkload workload, TransactionBug bug, bool isTraced)
    {
        var shape = new Chance(seed ^ 0x5eed);
        var spares = shape.Of(0.25) ? 2 : 0;
        var faults = (shape.Of(0.5) ? StrongShape.DrawFaults(shape) : Faults.None with { SuspicionEveryMilliseconds = 2_000 }) with
        {
            ClockJumpEveryMilliseconds = shape.Of(0.15) && !workload.ReplacesMembers ? shape.Between(50, 400) : 0,
            IsOneClockWrong = shape.Of(0.5),
            RingChangeEveryMilliseconds = spares > 0 && !workload.ReplacesMembers ? shape.Between(100, 600) : 0,
            ReplaceAfterMilliseconds = workload.ReplacesMembers ? shape.Between(30, 100) : 0,
        };
        var nodes = workload.ReplacesMembers ? SimReplacement.DrawNodes(shape) : workload.LosesMarker ? shape.Between(5, 7) : shape.Between(3, 4);
        var partitions = workload.ReplacesMembers && nodes < 10 ? 8 : 16;
        Simulation = Simulation.With(faults, seed, nodes, isTraced: isTraced, spares: spares, isModelled: false, partitions: partitions);
        Simulation.Moves.MaximumPartitions = 16;
        Simulation.Ring = new Ring(Simulation.Ring.Document with { Epoch = 2, ConflictRules = [new ConflictRule([], ConflictPolicy.Strong)] });
        if (workload.HasTinyLimits) UseTinyLimits(shape, workload.HasCollections);
        var options = new Chance(seed ^ 0x10ca1);
        if (workload.ReplacesMembers) Simulation.KeyCopies = new GlobalKeyCopies(Simulation.Ring.Document.Partitions.Length);
        Simulation.ReportsOutages = bug == TransactionBug.None && options.Of(0.5);
        foreach (var node in Simulation.Nodes) node.TakeRing(Simulation.Ring);
        if (isTraced) Simulation.Trace.Add($"{workload.Name}, {faults}");
        (Workload, Keys) = (workload, [.. Enumerable.Range(0, workload.Keys).Select(number => $"key{seed % 7}/{number}")]);
        (History, Acknowledged, _clientFaults) = (new SerialHistory(Keys.Length), new long[Keys.Length], shape.OneOf([0, 0, 0.2]));
        (Bugs, _upkeep) = (new TransactionBugs(this, bug), new TransactionUpkeep(this));
        if (bug == TransactionBug.None) Simulation.LoopCount = shape.OneOf([1, 3]);
        var steps = new StepFaults(this, Chance);
        Simulation.InterceptStep = async (node, request, send) =>
        {
            var reply = request switch
            {
                ReadKey marker when LacksMarker(node, marker) => await Later(node, new NotEnoughReplicas(2, 1) { Outage = "Its owners are down." }),
                ClientRequest step when Bugs.Shortcut(step) is { } shortcut => await Later(node, shortcut),
                ClientRequest step => await Bugs.SendStepAsync(node, step, sent => steps.SendAsync(node, sent, send)),
                ReadKeys vector => await Bugs.ReadTogetherAsync(node, vector, send),
                StepVector vector => await Bugs.SendVectorAsync(vector, sent => steps.SendAsync(node, sent, send)),
                _ => await send(request),
            };
            if (reply is KeysRead keys) Cover(keys.Registers.Contains(null) ? "vector: unsettled" : "vector: settled");
            if (request is ReadKey list && KeyLists.Contains(list.Key) && reply is KeyRead { Value: not null }) Cover("key list recovered");
            if (reply is KeyPage page) Bugs.OnListed(node, page);
            if (request is StageIntent stage && reply is KeyRead read) CoverStage(stage, read.Status.ToString());
            if (request is StepVector sent && reply is StepResults results) CoverVector(sent, results);
            if (isTraced) Simulation.Trace.Add($"{node} step {Trace.Short(request)}: {Trace.Short(reply)}");
            return reply;
        };
    }

    /// <summary>The timeout of clients' requests, which leaves time for a recovery.</summary>
    public static TimeSpan Timeout { get; } = TimeSpan.FromMilliseconds(1_500);

    public Simulation Simulation { get; }

    public TransactionWorkload Workload { get; }

    public TransactionBugs Bugs { get; }

    public PipelineClients Pipelines => field ??= new(this);

    public CollectionModel Collections => field ??= new(this);

    public ImmutableArray<string> Keys { get; }

    public SerialHistory History { get; }

    /// <summary>For each key, the bits whose addition has been acknowledged.</summary>
    public long[] Acknowledged { get; }

    /// <summary>The bits that are added outside transactions.</summary>
    public long SingleKeyBits { get; set; }

    public bool IsHealed { get; private set; }

    private Chance Chance => Simulation.Chance;

    /// <summary>Runs a seed to completion; throws <see cref="SimulationFault"/> on a violation.</summary>
    /// <returns>The events that the run covered.</returns>
    public static IReadOnlyDictionary<string, int> Run(int seed, Action<string>? trace = null, TransactionBug bug = default, string? workload = null)
    {
        var all = TransactionWorkload.All;
        var chosen = workload switch
        {
            null => all[seed % all.Count],
            "outages" => TransactionWorkload.Outages,
            "healing" => TransactionWorkload.Healing(seed),
            "large" => TransactionWorkload.Large(seed),
            _ => all.Append(TransactionWorkload.Collections).Single(one => one.Name == workload),
        };
        using var ended = new CancellationTokenSource();
        var run = new TransactionRun(seed, chosen, bug, trace is not null);
        run.Simulation.Ended = ended.Token;
        try
        {
            run.Run();
            return run._coverage;
        }
        finally
        {
            foreach (var line in run.Simulation.Trace.Lines) trace!(line);
            ended.Cancel();
        }
    }

    public void Cover(string what) => _coverage[what] = _coverage.GetValueOrDefault(what) + 1;

    public long NextBit() => 1L << _bits++;

    public SimNode AnyNode()
    {
        if (Workload.PrefersOneNode && Chance.Of(0.95)) return Simulation.Members[0];
        if (!Workload.ReplacesMembers) return Chance.OneOf(Simulation.Members);
        // This includes a replaced node that still considers itself a member.
        return Chance.OneOf([.. Simulation.Nodes.Where(node => node.IsUp && node.Ring.MemberOf(node.Id) is not null).DefaultIfEmpty(Simulation.Nodes[0])]);
    }

    public Task DelayAsync(int milliseconds)
    {
        var delay = new TaskCompletionSource();
        Simulation.Events.After(milliseconds * 1_000L, delay.SetResult);
        return delay.Task;
    }

    /// <summary>Runs a client's request on a node. Returns a timeout if the client stops waiting.</summary>
    public Task<ClientReply> CallAsync(SimNode node, Func<Task<ClientReply>> serve)
    {
        var (response, events, faults) = (new TaskCompletionSource<ClientReply>(), Simulation.Events, IsHealed ? 0 : _clientFaults);
        events.After(Chance.Between(100, Chance.Of(faults) ? 300_000 : 500), () => node.WhenRunning(() =>
        {
            if (node.IsUp) node.Transactions.Engine.Environment.Detach(RespondAsync());
            else response.TrySetResult(new NotReady("it is down"));
        }));
        events.After(Chance.Of(faults) ? Chance.Between(1_000, 50_000) : 2_200_000, () => response.TrySetResult(new RequestTimeout(0, 0)));
        return response.Task;

        async Task RespondAsync()
        {
            var reply = await serve();
            events.After(Chance.Between(100, 500), () => response.TrySetResult(reply));
        }
    }

    private static async Task<ClientReply> Later(SimNode node, ClientReply reply)
    {
        await node.Transactions.DelayAsync(0);
        return reply;
    }

    private bool LacksMarker(SimNode node, ReadKey read) =>
        Workload.LosesMarker && !IsHealed && node == Simulation.Nodes[0] && read.Key.Span.SequenceEqual(TransactionKeys.Snapshot.Span);

    private void UseTinyLimits(Chance shape, bool hasPages)
    {
        Simulation.TransactionSizes = new SizeRules
        {
            Ordinary = TransactionSize.Ordinary with { UsedKeys = shape.Between(1, 4), ChangedKeys = shape.Between(1, hasPages ? 8 : 2) },
            OrdinaryWork = shape.OneOf([4_096, 65_536]),
            SliceKeys = shape.Between(1, hasPages ? 6 : 2),
            KeyListBytes = hasPages ? 400 : 10,
            ResidentBytes = shape.OneOf([0, 500]),
        };
    }

    private void CoverVector(StepVector vector, StepResults results)
    {
        foreach (var (index, step) in vector.Steps.Index())
        {
            var outcome = results.Results[index].Outcome;
            Cover($"vectored step: {outcome}");
            if (step is StageIntent stage) CoverStage(stage, outcome.ToString());
            if (TransactionBugs.IsChained(vector, index)) Cover($"chained: {outcome}");
        }
    }

    private void CoverStage(StageIntent stage, string status)
    {
        Cover($"{(stage.Intent.Changes == 0 ? "lock" : "stage")}: {status}");
        if (KeyLists.Contains(stage.Key)) Cover(Workload.HasCollections ? $"key list: {Collections.Type}" : "key list");
        if (stage.Key.Span.IndexOf("/cleanup/"u8) >= 0 && Collections.Type != CollectionType.SortedSet) Cover("pages gathered");
        if (stage.Intent.Value is { } value && IndexCleanup.IsNeededBy(value)) Cover("stale members");
        if (stage.Intent.Value is null && stage.Key.Span.StartsWith(CollectionKeys.AnchorPrefix))
            Cover(CollectionKeys.Parse(stage.Key.Span)!.Value.Number > 0 ? "subtree swept" : "anchor deleted");
    }

    private void Run()
    {
        var faults = new FaultSchedule(Simulation);
        faults.Begin();
        Every(50, () => Chance.OneOf(Simulation.Nodes).TakeRing(Simulation.Ring));
        Every(100, _upkeep.StartSweepers);
        if (Chance.Of(0.3)) Every(20, _upkeep.Purge);
        List<Task> tasks = [.. Enumerable.Range(0, Clients).Select(_ => new TransactionClient(this).RunAsync())];
        if (Workload.BacksUp) tasks.Add(new SimBackup(this).RunAsync());
        if (Workload.ChangesRule) tasks.Add(MakeOrdinaryAsync());
        var work = Task.WhenAll(tasks);
        Wait(Task.WhenAny(work, DelayAsync(Workload.ReplacesMembers ? 800 : 2_500)));

        IsHealed = true;
        Simulation.Wait(5);
        var hadClockFaults = Simulation.Faults.ClockJumpEveryMilliseconds > 0;
        Simulation.Faults = Faults.None;
        faults.End();
        Simulation.Settle();
        Wait(work);
        if (hadClockFaults) Simulation.Wait(8_000);
        CheckGarbage();
        ReadAllKeys();
        if (Workload.ReplacesMembers) Wait(new AvailabilityCheck(this).RunAsync());
        if (!History.IsStrictlySerializable()) throw new SimulationFault($"The history is not strictly serializable:\n{History}");
        foreach (var (what, times) in Simulation.Checker.Coverage.Where(pair => pair.Key.StartsWith("replace", StringComparison.Ordinal))) _coverage[what] = times;
        _coverage["partition pulled"] = Simulation.Checker.Coverage.GetValueOrDefault("partition pulled");
        _coverage["vector read from disk"] = Simulation.Checker.Coverage.GetValueOrDefault("vector read from disk");
    }

    private async Task MakeOrdinaryAsync()
    {
        await DelayAsync(Chance.Between(10, 200));
        while (Simulation.Ring.IsMoving) await DelayAsync(50);
        var next = RingChange.Apply(Simulation.Ring.Document, [new RuleEdit([], ConflictPolicy.Siblings)]);
        if (Bugs.Bug == TransactionBug.RuleChangeSkipsDrain) next = next with { ConflictRules = [], DeferredRules = null };
        Simulation.Moves.Decide(next);
        Every(30, Simulation.Moves.Step);
    }

    private void CheckGarbage()
    {
        for (var round = 0; ; round++)
        {
            var garbage = _upkeep.Scan(FindLinkedPages());
            var running = Simulation.Members.Sum(node => node.Transactions.Engine.Count);
            foreach (var node in Simulation.Nodes) node.TakeRing(Simulation.Ring);
            if (garbage.Count + running == 0 && Simulation.Ring.Document.DeferredRules is null) return;
            if (round == 30) throw new SimulationFault($"The sweep never finished: {running} transactions, garbage in {string.Join(", ", garbage)}.".Replace('\0', '.'));
            Simulation.Moves.Step();
            _upkeep.StartSweepers();
            Simulation.Wait(2_100);
        }
    }

    private HashSet<string> FindLinkedPages()
    {
        if (!Workload.HasCollections) return [];
        // Collections must not expire while their links are followed.
        Simulation.Wait(1_000);
        var engine = AnyNode().Transactions.Engine;
        var linked = new HashSet<string>();
        foreach (var key in Keys) Wait(AddLinkedPagesAsync(engine, key, linked));
        return linked;
    }

    /// <summary>The sweep may move pages while their links are followed. A broken link counts only if the head has not changed.</summary>
    private static async Task AddLinkedPagesAsync(TransactionEngine engine, string key, HashSet<string> linked)
    {
        KeyRead? head = null;
        var copy = new CollectionCopy(async stored =>
        {
            var read = await engine.Steps.ReadAsync(stored, engine.Environment.DefaultDeadline);
            head ??= read;
            return read is null ? null : read.Value ?? new(default);
        });
        try
        {
            await copy.ReadAsync(key);
        }
        catch (SimulationFault)
        {
            var current = await engine.Steps.ReadAsync(UnicodeText.ToUtf8(key), engine.Environment.DefaultDeadline);
            if (current is null || current.Revision == head!.Revision) throw;
            await AddLinkedPagesAsync(engine, key, linked);
            return;
        }

        if (linked.Overlaps(copy.HiddenKeys)) throw new SimulationFault($"{key} shares a page or anchor with another collection.");
        linked.UnionWith(copy.HiddenKeys);
    }

    private void ReadAllKeys()
    {
        foreach (var (index, key) in Keys.Index())
        {
            if (Workload.HasCollections)
            {
                var range = Pipelines.SendAsync([Collections.ReadAll(index)]);
                Wait(range);
                if (!range.Result) throw new SimulationFault($"{key} cannot be read after the faults.");
                continue;
            }

            var read = new TransactionClient(this).SendAsync(new Get(key) { R = Consistency.All });
            Wait(read);
            if (read.Result is not (Found or NotFound)) throw new SimulationFault($"{key} cannot be read after the faults: {read.Result}");
        }
    }

    private void Every(int milliseconds, Action action) => Simulation.Events.After(Chance.Between(0, milliseconds * 2_000), () =>
    {
        if (IsHealed) return;
        action();
        Every(milliseconds, action);
    });

    private void Wait(Task task)
    {
        Simulation.RunUntil(() => task.IsCompleted, "the clients were done");
        task.GetAwaiter().GetResult();
    }
}
