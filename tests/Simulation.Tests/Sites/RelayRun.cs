using AkkaKv.Protocol;

namespace AkkaKv.Simulation.Tests;

/// <summary>
/// One seeded run on two or three data centers, each with a shipped client, while nodes fail, links are cut and keys are purged. In some seeds,
/// a node lacks relays, or a data center is added.
/// </summary>
/// <remarks>
/// <list type="bullet">
/// <item>When a write is acknowledged, enough disks have it: a majority in every data center at <c>each-quorum</c>, for example.</item>
/// <item>The owners in a new data center serve reads only when they have the writes from before it was added.</item>
/// <item>After the faults, hints alone bring each acknowledged write to all owners, unless a process has ended.</item>
/// <item>Contended keys lose no value (<see cref="ClientOracle"/>).</item>
/// <item>A delayed write does not bring a purged key back (<see cref="PurgedKey"/>).</item>
/// <item>While any one remote node hangs, writes succeed if their level can do without it, even before it is suspected.</item>
/// </list>
/// </remarks>
internal sealed class RelayRun
{
    private const int WritesPerClient = 6;
    private const int ContendedRequests = 5;

    private readonly Simulation _simulation;
    private readonly bool _addsSite;

    /// <summary>The acknowledged keys. Each is written once.</summary>
    private readonly List<string> _written = [];
    private PurgedKey? _purged;
    private int _keys;
    private int _activeWriters;

    private RelayRun(int seed, PlantedBug bug, bool isTraced)
    {
        var shape = new Chance(seed ^ 0x5eed);
        _addsSite = shape.Of(0.1) || bug == PlantedBug.ImporterServesUnfinishedPull;
        var replicas = shape.OneOf<int[]>(_addsSite ? [[3], [3], [2, 2]] : [[3, 3], [3, 3], [3, 2], [1, 3], [2, 2, 1], [3, 3, 1]]);
        _simulation = new SiteLayout(replicas) { HasSpareSite = _addsSite, Bug = bug }.Start(Faults.None, seed, isTraced);
        _simulation.Network.WanMicroseconds = shape.OneOf([0, 2_000, 8_000]);
        _simulation.HasShortHistories = true;
        _simulation.HintLimitBytes = shape.Of(0.15) ? 150 : long.MaxValue;
        _simulation.Keys = ["contended0", "contended1"];
    }

    private Chance Chance => _simulation.Chance;

    private Ring Ring => _simulation.Ring;

    public static IReadOnlyDictionary<string, int> Run(int seed, Action<string>? trace) => Run(seed, PlantedBug.None, trace);

    public static IReadOnlyDictionary<string, int> Run(int seed, PlantedBug bug, Action<string>? trace = null)
    {
        var run = new RelayRun(seed, bug, trace is not null);
        try
        {
            run.Run();
            return run._simulation.Checker.Coverage;
        }
        finally
        {
            foreach (var line in run._simulation.Trace.Lines) trace!(line);
        }
    }

    private static bool IsStrong(string key) => key.StartsWith("strong", StringComparison.Ordinal);

    private static bool Holds(SimNode node, string key) => node.Disk.RowOf(key) is { } row && row.Value.AsSpan().IndexOf("value"u8) >= 0;

    private void Run()
    {
        if (_addsSite) AddSite();
        var drawn = DrawFaults();
        _simulation.Faults = drawn;
        var faults = new FaultSchedule(_simulation);
        faults.Begin();
        RunClients();

        _simulation.Faults = Faults.None;
        faults.End();
        while (Ring.PartitionsIn(MovePhase.Pending) > 0) StepMoves();
        _simulation.Settle();
        _simulation.RunUntilQuiet();
        CheckHandoff(areWritersAlive: drawn is { CrashEveryMilliseconds: 0, CleanStopEveryMilliseconds: 0 });
        _purged?.Check();
        CheckFinalReads();
        CheckAvailability();
    }

    private Faults DrawFaults()
    {
        int Every(int least, int most) => Chance.Of(0.4) ? Chance.Between(least, most) : 0;
        return new Faults
        {
            LossChance = Chance.OneOf([0, 0, 0.02, 0.1]),
            SlowChance = Chance.OneOf([0, 0, 0.03]),
            SlowMicroseconds = 100_000,
            SlowSyncChance = Chance.OneOf([0, 0, 0.05]),
            RefusalChance = Chance.OneOf([0, 0, 0.05]),
            CutEveryMilliseconds = Every(5, 50),
            IsolationEveryMilliseconds = Every(150, 400),
            CutLinksHoldFrames = Chance.Of(0.2),
            CrashEveryMilliseconds = Every(40, 200),
            CleanStopEveryMilliseconds = Chance.Of(0.1) ? 200 : 0,
            SuspicionEveryMilliseconds = Every(20, 100),
            PauseEveryMilliseconds = Every(80, 300),
            ArePausesShort = true,
        };
    }

    private void AddSite()
    {
        for (var write = 0; write < 12; write++)
        {
            var put = NewPut(Consistency.All);
            OnResponse(put, _simulation.Answer(_simulation.Nodes[0], new Call { Request = put }));
        }

        _simulation.RunUntilQuiet();
        SiteLayout.AddSpareSite(_simulation);
    }

    /// <summary>Advances the moves, and checks the partitions whose new owners have begun to serve reads.</summary>
    private void StepMoves()
    {
        foreach (var node in _simulation.Nodes.Where(_ => Chance.Of(0.3))) node.TakeRing(Ring);
        _simulation.Moves.Step();
        foreach (var key in _written.Take(12).Where(key => !IsStrong(key)))
        {
            if (_simulation.OwnersOf(key).FirstOrDefault(owner => !Holds(owner, key)) is { } lacking)
                throw new SimulationFault($"{lacking} serves reads of {key}, but has not received it.");
        }

        if (_simulation.Events.Now > 120_000_000) throw new SimulationFault("The data center was never added.");
        _simulation.Wait(20);
    }

    private void RunClients()
    {
        var sites = _simulation.Nodes.Select(node => node.DataCenter).Distinct().Take(Ring.DataCenters.Length - (_addsSite ? 1 : 0));
        var clients = sites.Select(site => new ShippedClient(_simulation, new AkkaKvOptions { DataCenter = site })).ToList();
        var contenders = clients.Take(2).Select(client => new SimClient(_simulation, ContendedRequests) { Library = client }).ToList();
        _activeWriters = clients.Count;
        foreach (var client in clients) Write(client, WritesPerClient);
        foreach (var contender in contenders) contender.Next();
        if (Chance.Of(0.3)) _simulation.Events.After(Chance.Between(0, 100_000), CutOffSite);
        if (!_addsSite && Chance.Of(0.5)) _purged = new PurgedKey(_simulation, "purged");
        _purged?.Start(Chance.OneOf(clients));
        while (_activeWriters > 0 || _purged is { IsDone: false } || !contenders.TrueForAll(contender => contender.IsDone))
        {
            if (_addsSite) StepMoves();
            else _simulation.Wait(20);
        }

        foreach (var client in clients) client.Close();
    }

    /// <summary>Starts an outage of one data center, unless the clients are done. It ends with the other faults at the latest.</summary>
    private void CutOffSite()
    {
        if (_activeWriters == 0) return;
        var site = Chance.OneOf(_simulation.Nodes).DataCenter;
        SiteLayout.SetReachable(_simulation, node => node.DataCenter == site, isReachable: false);
        _simulation.Events.After(
            Chance.Between(50_000, 300_000), () => SiteLayout.SetReachable(_simulation, node => node.DataCenter == site, isReachable: true));
    }

    private void Write(ShippedClient client, int remaining)
    {
        if (remaining == 0)
        {
            _activeWriters--;
            return;
        }

        var put = NewPut(Chance.OneOf([Consistency.Default, Consistency.Default, Consistency.EachQuorum, Consistency.Quorum, Consistency.All]));
        if (!_addsSite && Chance.Of(0.15)) _simulation.Events.After(Chance.Between(0, 10_000), () => BeginPurge(put));
        client.Send(put, reply =>
        {
            OnResponse(put, reply);
            _simulation.Events.After(Chance.Between(0, 20_000), () => Write(client, remaining - 1));
        });
    }

    private Put NewPut(Consistency level) => Chance.Of(0.2)
        ? new Put($"strong{_keys++}", "value")
        : new Put($"key{_keys++}", "value") { W = level, IsStrict = true };

    /// <summary>Raises the purge number of a write's partition on all nodes, while the write may be on its way through a relay.</summary>
    private void BeginPurge(Put put)
    {
        if (!_simulation.Nodes.All(node => node.IsUp)) return;
        var range = Ring.RangeOf(Ring.PartitionOf(Token.Of(put.Key.Span)));
        var number = _simulation.Nodes.Max(node => node.Replica.Purges.Of(range).Number) + 1;
        foreach (var node in _simulation.Nodes) node.Replica.Purges.TryRaise(range, number, id: number);
        _simulation.Checker.Cover("purge begun");
    }

    private void OnResponse(Put put, ClientReply reply)
    {
        if (reply is not Written) return;
        var key = new Call { Request = put }.Key;
        _written.Add(key);

        // While a data center is added, only the levels that name the old owners can be checked against one ring.
        var owners = _simulation.OwnersOf(key).Where(owner => !_addsSite || owner.DataCenter != _simulation.Nodes[^1].DataCenter).ToList();
        var level = IsStrong(key) ? Consistency.Quorum : put.W;
        if (_addsSite && level != Consistency.EachQuorum && level != Consistency.All) return;
        if (!IsMet(level, owners, owner => Holds(owner, key)))
            throw new SimulationFault($"{key} was acknowledged at {level}, but only {string.Join(' ', owners.Where(owner => Holds(owner, key)))} have it.");
        _simulation.Checker.Cover(IsStrong(key) ? "strong write" : $"write at {level}");
    }

    private static bool IsMet(Consistency level, IReadOnlyList<SimNode> owners, Func<SimNode, bool> counts)
    {
        var sites = owners.GroupBy(owner => owner.DataCenter).ToList();
        if (level == Consistency.All) return owners.All(counts);
        if (level == Consistency.Quorum) return HasMajority(owners);
        return level == Consistency.EachQuorum ? sites.TrueForAll(HasMajority) : owners.Any(counts);

        bool HasMajority(IEnumerable<SimNode> group) => 2 * group.Count(counts) > group.Count();
    }

    private void CheckHandoff(bool areWritersAlive)
    {
        if (_simulation.Nodes.FirstOrDefault(node => node.Replica.Hints.Targets.Count > 0) is { } holder)
            throw new SimulationFault($"Hints remain. {holder.StateOfHandoff}");
        if (!areWritersAlive || _addsSite) return;
        foreach (var key in _written.Where(key => !IsStrong(key)))
        {
            if (_simulation.OwnersOf(key).FirstOrDefault(owner => !Holds(owner, key)) is { } lacking)
                throw new SimulationFault($"Neither the write of {key} nor a hint reached {lacking}.");
        }
    }

    private void CheckFinalReads()
    {
        foreach (var key in _written)
        {
            if (ReadAll(key) is not Found and var reply) throw new SimulationFault($"A read of {key} returned {Trace.Short(reply)}.");
        }

        foreach (var key in _simulation.Keys) _simulation.Oracle.CheckFinalRead(key, ReadAll(key));
    }

    private ClientReply ReadAll(string key) => _simulation.Answer(
        Chance.OneOf(_simulation.Members), new Call { Request = IsStrong(key) ? new Get(key) : new Get(key) { R = Consistency.All } });

    private void CheckAvailability()
    {
        var hung = Chance.OneOf(_simulation.Members);
        hung.Pause();
        for (var write = 0; write < 3; write++)
        {
            var put = NewPut(Chance.OneOf([Consistency.Default, Consistency.EachQuorum, Consistency.Quorum]));
            var call = new Call { Request = put };
            var owners = _simulation.OwnersOf(call.Key);
            // The first owner coordinates a strong key, wherever it is.
            if (IsStrong(call.Key) && owners[0] == hung) continue;
            if (!IsMet(IsStrong(call.Key) ? Consistency.Quorum : put.W, owners, owner => owner != hung)) continue;
            var reply = _simulation.Answer(owners.First(owner => owner.DataCenter != hung.DataCenter), call);
            if (reply is not Written) throw new SimulationFault($"While {hung} hangs, {Trace.Short(put)} returned {Trace.Short(reply)}.");
            OnResponse(put, reply);
            _simulation.Checker.Cover("available while a remote node hangs");
        }
    }
}
