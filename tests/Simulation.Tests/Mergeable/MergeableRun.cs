using AkkaKv.Protocol;

namespace AkkaKv.Simulation.Tests;

/// <summary>
/// One seeded run in which clients change counters, sets and maps. It has a few phases, each with its own kind of trouble. After a phase
/// the cluster heals, all owners are read, and the <see cref="MergeableOracle"/> checks every value that clients have received.
/// </summary>
internal sealed class MergeableRun
{
    /// <summary>Just over the time after which write IDs take a step toward expiry.</summary>
    private const int HorizonMilliseconds = ((int)RecentWrites.HorizonSeconds + 2) * 1_000;

    /// <summary>The prefix whose rule alternates between strong and ordinary.</summary>
    private const string ChangingPrefix = "rule";

    /// <summary>Outlasts one round of a long partition, but not two.</summary>
    private static readonly TimeSpan TimeToLive = TimeSpan.FromSeconds(100);

    private readonly Simulation _simulation;
    private readonly Faults _faults;
    private readonly List<MergeableKey> _keys;
    private readonly List<MergeableClient> _clients;
    private readonly bool _mayUseLibrary;

    private MergeableRun(int seed, MergeableBug bug, bool isTraced)
    {
        var shape = new Chance(seed ^ 0x5eed);
        var dataCenters = shape.OneOf([1, 1, 2]);
        var spares = dataCenters == 1 ? shape.OneOf([0, 0, 2]) : 0;
        _faults = DrawFaults(shape, dataCenters, isMoving: spares > 0);
        _mayUseLibrary = dataCenters == 1 && spares == 0;
        _simulation = Simulation.With(
            _faults, seed, nodes: dataCenters == 1 ? shape.Between(3, 6) : 6, isTraced: isTraced, spares: spares, isModelled: false,
            bug: bug == MergeableBug.SiblingsDropped ? PlantedBug.SiblingsDropped : PlantedBug.None, partitions: PartitionCut.Least,
            dataCenters: dataCenters, lanes: new LaneSettings());
        _simulation.Faults = Faults.None;
        _simulation.Moves.MaximumPartitions = PartitionCut.Least;
        _simulation.Alter = (node, request) => MergeableBugs.Alter(bug, node, Observe(node, request));
        foreach (var node in _simulation.Nodes) node.Disk.OnPersisted = (key, row) => MergeableStates.Observe(node, key, row);
        SetStrongPrefixes("strong");

        _keys = [.. Enumerable.Range(0, shape.OneOf([1, 1, 2])).Select(NewKey)];
        _simulation.Keys = [.. _keys.Select(key => key.Name)];
        var deleteChance = shape.OneOf([0, 0.05, 0.15]);
        _clients =
        [
            .. Enumerable.Range(0, shape.Between(2, 4)).Select(_ => new MergeableClient(_simulation)
            {
                DeleteChance = deleteChance,
                LostResponseChance = shape.OneOf([0, 0.1, 0.4]),
                QuorumChance = shape.OneOf([0.1, 0.3, 0.9]),
                ReusesRetriedWriters = bug == MergeableBug.WriterReusedAfterRetry,
            }),
        ];
    }

    private Chance Chance => _simulation.Chance;

    /// <returns>The coverage counters.</returns>
    public static IReadOnlyDictionary<string, int> Run(int seed, Action<string>? trace, MergeableBug bug = MergeableBug.None)
    {
        var run = new MergeableRun(seed, bug, trace is not null);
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

    private static Faults DrawFaults(Chance shape, int dataCenters, bool isMoving)
    {
        var faults = Faults.Draw(shape);
        return faults with
        {
            RingChangeEveryMilliseconds = isMoving ? shape.Between(60, 400) : 0,
            CutLinksHoldFrames = shape.Of(0.3),
            PauseEveryMilliseconds = shape.Of(0.4) ? shape.Between(150, 600) : 0,
            ArePausesShort = true,

            // The horizons of deletes are only as accurate as the clocks.
            ClockJumpEveryMilliseconds = dataCenters == 1 && shape.Of(0.5) ? faults.ClockJumpEveryMilliseconds : 0,

            // This run has real purges, which stray copies would block.
            PurgeEveryMilliseconds = 0,
            StrayCopyEveryMilliseconds = 0,
        };
    }

    /// <summary>The cluster must be idle and healthy, so that the steps of a rule change can be skipped.</summary>
    private void SetStrongPrefixes(params string[] prefixes)
    {
        var document = _simulation.Ring.Document;
        var rules = document.ConflictRules.RemoveAll(rule => rule.Policy == ConflictPolicy.Strong)
            .AddRange(prefixes.Select(prefix => new ConflictRule([.. UnicodeText.ToUtf8(prefix)], ConflictPolicy.Strong)));
        _simulation.Moves.Decide(RuleChange.Marked(RuleChange.Fenced(document with { Epoch = document.Epoch + 1, ConflictRules = rules })));
        foreach (var node in _simulation.Nodes) node.TakeRing(_simulation.Ring);
        _simulation.RunUntilQuiet();
    }

    private MergeableKey NewKey(int number)
    {
        var name = $"{Chance.OneOf(["key", "key", "key", "each", "each", "last", "last", "strong", ChangingPrefix, ChangingPrefix])}{number}";
        var workload = Chance.OneOf([MergeableWorkload.DistinctAmounts, .. Enum.GetValues<MergeableWorkload>()]);
        var expires = _faults.ClockJumpEveryMilliseconds == 0 && Chance.Of(0.4);
        return new MergeableKey(name, workload, _simulation.PolicyOf(name)) { TimeToLive = expires ? TimeToLive : null };
    }

    private IProtocolMessage Observe(SimNode node, IProtocolMessage request)
    {
        if (request is AssignDotRequest dot)
        {
            if (_simulation.Trace.IsOn) _simulation.Trace.Add($"{node} assigns a dot to {dot.Write.WriteId} after {dot.Observed}");
            if (node.Ring.OwnersOf(Token.Of(dot.Key.Span)).All(owner => owner.ReplicaId != node.Id))
                _simulation.Checker.Cover("fallback coordinator");
            if (dot.Write is Delete) NoteIfAhead(node, dot);
        }

        if (request is PruneRequest { Actors.IsEmpty: false } prune)
            _keys.Find(key => Simulation.TokenOf(key.Name) == RowKey.TokenOf(prune.RowKey.Span))?.PrunedAt.Add(_simulation.Events.Now);
        return request;
    }

    private void NoteIfAhead(SimNode node, AssignDotRequest delete)
    {
        var key = _keys.Find(key => Simulation.TokenOf(key.Name) == Token.Of(delete.Key.Span))!;
        var held = node.Disk.RowOf(key.Name)?.Record.Vector ?? VersionVector.Empty;
        if (!held.Merge(delete.Observed.Record?.Vector ?? VersionVector.Empty).Descends(delete.Supersedes))
            key.DeletedAheadAt.Add(_simulation.Events.Now);
    }

    private void Run()
    {
        _simulation.Trace.Add($"{_simulation.Nodes.Length} nodes, {_faults}");
        foreach (var key in _keys) _simulation.Trace.Add($"{key} on {string.Join(' ', _simulation.OwnersOf(key.Name))}");
        var changing = _keys.FindAll(key => key.Name.StartsWith(ChangingPrefix, StringComparison.Ordinal));
        for (var phases = Chance.Between(1, 3) + changing.Count; phases > 0; phases--)
        {
            if (changing.Count > 0) ChangeRule(changing);
            if (Chance.Of(0.15)) GrowVectors();
            if (Chance.Of(_keys[0].TimeToLive is null ? 0.6 : 0.3)) RunWithFaults();
            else RunWithLongPartition();
            CheckIdleCluster();
            if (Chance.Of(0.3)) PurgeLater();
        }

        if (Chance.Of(0.3)) CheckStatesShrink();
    }

    private void ChangeRule(List<MergeableKey> changing)
    {
        _simulation.RunUntilQuiet();
        var isStrong = !changing[0].IsStrong;
        _simulation.Trace.Add($"{ChangingPrefix} becomes {(isStrong ? "strong" : "ordinary")}");
        SetStrongPrefixes(isStrong ? ["strong", ChangingPrefix] : ["strong"]);
        foreach (var key in changing)
        {
            key.IsStrong = isStrong;
            key.FirstViewOfRule = key.Views.Count;
            if (key.Changes.Count > 0) _simulation.Checker.Cover(isStrong ? "value became strong" : "value became ordinary");
        }

        CheckIdleCluster();
    }

    /// <summary>Random faults, moves and purges.</summary>
    private void RunWithFaults()
    {
        _simulation.Faults = _faults;
        var schedule = new FaultSchedule(_simulation);
        var library = _mayUseLibrary && Chance.Of(0.3) ? new ShippedClient(_simulation) : null;
        _clients[0].Library = library;
        schedule.Begin();
        RunClients(Chance.Between(3, 10), pauseMicroseconds: Chance.OneOf([5_000, 30_000, 150_000]));
        _clients[0].Library = null;
        library?.Close();
        _simulation.Faults = Faults.None;
        schedule.End();
    }

    /// <summary>Both sides accept writes, in some runs for longer than write IDs are normally remembered.</summary>
    private void RunWithLongPartition()
    {
        var bySite = _simulation.Ring.DataCenters.Length > 1 && Chance.Of(0.7);
        var side = _simulation.Nodes.Where(node => bySite ? node.DataCenter == "dc1" : Chance.Of(0.5)).ToHashSet();
        if (!bySite && Chance.Of(0.3)) side = [_simulation.OwnersOf(_keys[0].Name)[0]];
        _simulation.Trace.Add($"partition {string.Join(' ', side)}");
        SiteLayout.SetReachable(_simulation, side.Contains, isReachable: false);
        var expires = _keys[0].TimeToLive is not null;
        var rounds = expires ? Chance.Between(3, 6) : Chance.OneOf([1, 1, 4]);
        for (var round = 0; round < rounds; round++)
        {
            if (round > 0) _simulation.Wait(HorizonMilliseconds);

            // While only one side is in use, a value can expire on the other.
            var router = expires && Chance.Of(0.7) ? Chance.OneOf(_simulation.Nodes) : null;
            foreach (var client in _clients) client.Router = router;
            RunClients(rounds == 1 ? Chance.Between(3, 8) : 2, pauseMicroseconds: 20_000);
        }

        foreach (var client in _clients) client.Router = null;

        // Without hints and reports of them, coordinators do not know that they have missed writes.
        var areHintsLate = Chance.Of(0.4);
        _simulation.Trace.Add(areHintsLate ? "partition heals, but hints are late" : "partition heals");
        DeliverHints(!areHintsLate);
        SiteLayout.SetReachable(_simulation, side.Contains, isReachable: true);
        if (areHintsLate) RemoveAtFirstOwner(_keys[0]);
        RunClients(Chance.Between(0, 2), pauseMicroseconds: 3_000);
        DeliverHints(true);
    }

    /// <summary>If that owner has missed the addition, only the removal's read can find it.</summary>
    private void RemoveAtFirstOwner(MergeableKey key)
    {
        var owner = _simulation.OwnersOf(key.Name)[0];
        var client = new MergeableClient(_simulation) { Router = owner, RemovalChance = 1, ContextChance = 0, QuorumChance = 1 };
        var isDone = false;
        client.Update(key, () => isDone = true);
        _simulation.RunUntil(() => isDone, "the removal ended");
    }

    private void DeliverHints(bool isEnabled)
    {
        _simulation.HandsOver = isEnabled;
        _simulation.TellsHints = isEnabled;
        foreach (var node in _simulation.Nodes) node.LookAfterHints();
    }

    /// <summary>Restarts owners until their dot epochs have made a vector long enough for pruning.</summary>
    private void GrowVectors()
    {
        var key = Chance.OneOf(_keys);
        for (var restart = 0; restart < Pruning.PruneFrom + 2; restart++)
        {
            foreach (var owner in _simulation.OwnersOf(key.Name))
            {
                owner.Crash();
                owner.Start();
            }

            UpdateAndWait(key);
        }

        CheckIdleCluster();
        if (Chance.Of(0.6)) PurgeLater();
    }

    /// <summary>Purges once the retry marks, which keep tombstones and vector entries, have expired.</summary>
    private void PurgeLater()
    {
        _simulation.Wait((int)MarkRetention.Milliseconds + 1_000);
        foreach (var key in _keys) SimPurger.Start(_simulation, key.Name);
        if (Chance.Of(0.5)) _simulation.RunUntilQuiet();
    }

    private void CheckStatesShrink()
    {
        var key = _keys[0];

        // What a node remembers while its clock is ahead expires that much later.
        if (key.IsStrong || _faults.ClockJumpEveryMilliseconds > 0) return;

        // Nothing expires at an owner that still waits for a hint report, such as that of a simulated member that has joined.
        if (_simulation.OwnersOf(key.Name).Any(owner => owner.CatchUp.IsBehind(Simulation.TokenOf(key.Name)))) return;
        for (var update = 0; update < 4; update++)
        {
            _simulation.Wait(HorizonMilliseconds);
            while (!UpdateAndWait(key)) _simulation.Checker.Cover("update repeated in a healthy cluster");
        }

        CheckIdleCluster();
        MergeableStates.CheckBounded(_simulation, key);
    }

    private bool UpdateAndWait(MergeableKey key)
    {
        Chance.OneOf(_clients).Update(key, () => { });
        _simulation.RunUntilQuiet();
        return key.Changes[^1].IsAcknowledged;
    }

    private void RunClients(int requestsPerClient, int pauseMicroseconds)
    {
        var running = _clients.Count;
        foreach (var client in _clients) Next(client, requestsPerClient);
        _simulation.RunUntil(() => running == 0, "all clients were done");

        void Next(MergeableClient client, int left)
        {
            if (left == 0)
            {
                running--;
                return;
            }

            var key = Chance.OneOf(_keys);
            if (Chance.Of(0.03)) SimPurger.Start(_simulation, key.Name);
            _simulation.Events.After(Chance.Between(0, pauseMicroseconds), () => client.Send(key, () => Next(client, left - 1)));
        }
    }

    private void CheckIdleCluster()
    {
        _simulation.Settle();
        _simulation.RunUntilQuiet();
        foreach (var key in _keys)
        {
            foreach (var change in key.Changes)
            {
                change.SettledAt = Math.Min(change.SettledAt, _simulation.Events.Now);
                change.EndedAt = Math.Min(change.EndedAt, change.SettledAt);
            }

            ReadAllOwners(key);
            var oracle = new MergeableOracle(key, _faults, _simulation.Checker.Cover);
            for (; key.CheckedViews < key.Views.Count; key.CheckedViews++) oracle.Check(key.Views[key.CheckedViews]);
            if (!key.IsStrong) MergeableStates.CheckConverged(_simulation, key);
        }
    }

    private void ReadAllOwners(MergeableKey key)
    {
        var beganAt = _simulation.Events.Now;
        var get = new Get(key.Name) { R = key.IsStrong ? Consistency.Default : Consistency.All, IsStrict = true };
        var reply = _simulation.Answer(Chance.OneOf(_simulation.Members), new Call { Request = get });
        var view = key.ViewOf(reply, beganAt, _simulation.Events.Now)
            ?? throw new SimulationFault($"A read of {key} in a healthy cluster returned {Trace.Short(reply)}.");
        key.Views.Add(view with { IsComplete = true });
        _simulation.RunUntilQuiet();
    }
}
