using System.Globalization;
using System.Text;
using AkkaKv.Protocol;

namespace AkkaKv.Simulation.Tests;

/// <summary>
/// One seeded run of watchers of keys and prefixes. Clients write ordinary and strong keys at all consistency levels, with and without a
/// TTL, while nodes fail and partitions move. Watchers are slow at times and move between nodes, and the buffers are often tiny.
/// <see cref="WatchHistory"/> checks every event. Once the faults have healed, every watcher's view must equal the store. Half of the
/// runs declare a feed, whose consumers pause for long times, and must never be reset.
/// </summary>
internal sealed class WatchRun
{
    private const string StrongPrefix = "w/strong";

    private readonly List<SimWatcher> _watchers = [];
    private readonly List<string> _keys = ["w/a", "w/b", "w/c", "last/a", "each/a"];

    /// <summary>When each value was sent.</summary>
    private readonly Dictionary<string, long> _sentAt = [];
    private readonly WatchHistory _history;
    private readonly WatchBug _bug;
    private readonly double _ttlChance;
    private readonly int _writeEvery;
    private readonly bool _hasFeed;
    private bool _isWriting = true;
    private bool _isHealed;
    private bool _isPurged;

    private WatchRun(int seed, WatchBug bug, bool isTraced)
    {
        var shape = new Chance(seed ^ 0x5eed);
        var (replicas, spares) = (shape.OneOf([3, 3, 3, 5]), shape.OneOf([0, 0, 1, 2]));
        var faults = StrongShape.DrawFaults(shape);
        faults = faults with
        {
            CrashEveryMilliseconds = faults.CrashEveryMilliseconds * shape.OneOf([0, 1, 1, 10]),
            CleanStopEveryMilliseconds = faults.CleanStopEveryMilliseconds * shape.OneOf([0, 1, 10]),
            PauseEveryMilliseconds = shape.Of(0.1) ? 1_000 : 0,
            RingChangeEveryMilliseconds = spares > 0 ? shape.Between(100, 600) : 0,
        };
        var settings = WatchShape.Default.Settings with
        {
            BufferBytes = shape.OneOf([1_500, 1 << 20, 1 << 20]),
            LogBytes = shape.OneOf([600, 3_000, 1 << 20, 1 << 20]),
            MaxExpiries = shape.OneOf([1, 1_000]),
            ResumeWindow = TimeSpan.FromSeconds(shape.OneOf([0, 120, 120])),
            ProgressInterval = TimeSpan.FromSeconds(shape.OneOf([1, 15])),
        };
        Simulation = Simulation.With(
            faults, seed, shape.Between(replicas, 6), replicas, isTraced: isTraced, spares: spares, isModelled: false,
            watches: new WatchShape(settings, shape.OneOf([1, 2, 255]), bug));
        (_bug, _ttlChance, _writeEvery) = (bug, shape.OneOf([0, 0.4]), shape.OneOf([5, 30, 100]));
        _history = new WatchHistory(Simulation);
        foreach (var node in Simulation.Nodes) node.Disk.OnPersisted = (rowKey, row) => _history.OnPersisted(node, rowKey, row);
        _hasFeed = shape.Of(0.5);
        if (_hasFeed) DeclareFeed(Simulation, "", TimeSpan.FromMinutes(2));
        if (shape.Of(0.3)) return;
        _keys.AddRange([$"{StrongPrefix}1", $"{StrongPrefix}2", $"{StrongPrefix}3"]);
        MakeStrong(Simulation, StrongPrefix);
    }

    public Simulation Simulation { get; }

    private Chance Chance => Simulation.Chance;

    /// <summary>Runs a seed to completion; throws <see cref="SimulationFault"/> on a violation.</summary>
    /// <returns>The events that the run covered.</returns>
    public static IReadOnlyDictionary<string, int> Run(int seed, WatchBug bug = WatchBug.None, Action<string>? trace = null)
    {
        var run = new WatchRun(seed, bug, trace is not null);
        try
        {
            run.Run();
            return run.Simulation.Checker.Coverage;
        }
        finally
        {
            foreach (var line in run.Simulation.Trace.Lines) trace!(line);
        }
    }

    /// <summary>Makes a prefix strong in a cluster that has no data yet.</summary>
    public static void MakeStrong(Simulation simulation, string prefix)
    {
        var document = simulation.Ring.Document;
        simulation.Ring = new Ring(document with
        {
            Epoch = document.Epoch + 1,
            Features = document.Needing(NodeFeature.StrongKeys).Features,
            ConflictRules = document.ConflictRules.Add(new ConflictRule([.. Encoding.UTF8.GetBytes(prefix)], ConflictPolicy.Strong)),
        });
        foreach (var node in simulation.Nodes) node.TakeRing(simulation.Ring);
    }

    /// <summary>Declares or drops a feed on all nodes at once.</summary>
    public static void DeclareFeed(Simulation simulation, string prefix, TimeSpan? retention, long? limitBytes = null)
    {
        var ring = simulation.Ring.Document;
        var edit = new FeedEdit([.. Encoding.UTF8.GetBytes(prefix)], retention) { LimitBytes = limitBytes };
        simulation.Ring = new Ring(edit.ApplyTo(ring with { Epoch = ring.Epoch + 1 }));
        foreach (var node in simulation.Nodes) node.TakeRing(simulation.Ring);
    }

    /// <summary>Purges the partitions of some keys.</summary>
    public static void Purge(Simulation simulation, params IEnumerable<string> keys)
    {
        var ring = simulation.Ring;
        foreach (var partition in keys.Select(key => ring.PartitionOf(Simulation.TokenOf(key))).Distinct())
        {
            var leader = simulation.NodeOf(ring.OwnerIdsOf(partition)[0]);
            Task? purge = null;
            leader.Later(10, () => purge = leader.Purger.Purge.RunAsync(partition, PurgeScope.All, default));
            simulation.RunUntil(() => purge is { IsCompleted: true }, "the purge has ended");
        }
    }

    public void Cover(string what) => Simulation.Checker.Cover(what);

    private void Run()
    {
        Simulation.Trace.Add($"{Simulation.Nodes.Length} nodes, N={Simulation.Ring.Document.Replicas}, {Simulation.Faults}, {Simulation.Watches}");
        if (_hasFeed) StartConsumers();
        if (_hasFeed) AddLateConsumer();
        var faults = new FaultSchedule(Simulation);
        faults.Begin();
        Every(_writeEvery, () => _isWriting, Write);
        Every(50, () => !_isHealed, () => Chance.OneOf(Simulation.Nodes).TakeRing(Simulation.Ring));
        for (var count = Chance.Between(2, 6); count > 0; count--) Simulation.Events.After(Chance.Between(0, 500_000), () => AddWatcher(isConsumer: false));
        Simulation.Wait(Chance.Between(600, 2_000));
        _isWriting = false;
        Simulation.Wait(Chance.Between(0, 300));

        (Simulation.Faults, _isHealed) = (Faults.None, true);
        faults.End();
        Simulation.Settle();
        // The reads repair the replicas and decide unfinished proposals. A lost poll is noticed only after its hold time.
        Simulation.Wait(4_000);
        foreach (var key in _keys) Read(key);
        if (_hasFeed) Purge();
        Simulation.Wait((int)ChangePoll.HoldMilliseconds + 6_000);
        var store = _keys.ToDictionary(key => key, Read);
        Simulation.Wait(1_000);
        foreach (var watcher in _watchers) Verify(watcher, store);
        CloseAll();
    }

    /// <summary>They start in a healthy cluster. <see cref="AddLateConsumer"/> starts one during the faults.</summary>
    private void StartConsumers()
    {
        var faults = Simulation.Faults;
        Simulation.Faults = Faults.None;
        for (var count = Chance.Between(1, 3); count > 0; count--) AddWatcher(isConsumer: true);
        Simulation.RunUntil(() => _watchers.TrueForAll(watcher => watcher.EstablishedAt is not null), "the consumers have started");
        // A member that is down when a watch begins counts as a gap, unless the feed is clearly older than the watch.
        Simulation.Wait(7_000);
        Simulation.Faults = faults;
    }

    private void AddLateConsumer() => Simulation.Events.After(Chance.Between(0, 1_000_000), () => AddWatcher(isConsumer: true));

    /// <summary>Removes the tombstones, so that only the logs know of the deletions that paused consumers have missed.</summary>
    private void Purge()
    {
        var rows = RecordCount();
        _history.IsPruning = true;
        Purge(Simulation, _keys);
        if (RecordCount() < rows) Cover("tombstone purged");
        _isPurged = true;

        int RecordCount() => Simulation.Members.Sum(node => node.Disk.Rows.Count);
    }

    private void AddWatcher(bool isConsumer)
    {
        var request = !isConsumer && Chance.Of(0.3)
            ? new WatchKeys(Chance.OneOf(_keys))
            : new WatchKeys(Chance.OneOf(["", "w/", "w/"])) { IsPrefix = true, Part = Chance.Of(0.3) ? new KeyPart(Chance.Between(0, 1), 2) : default };
        SimWatcher watcher = null!;
        watcher = new SimWatcher(Simulation, $"watcher {_watchers.Count + 1}", request with { IncludesExisting = Chance.Of(0.7) })
        {
            OnState = (key, row) => _history.OnState(watcher, key, row),
            OnUnlisted = key => _history.OnUnlisted(watcher, key),
            OnReset = reason =>
            {
                if (isConsumer) throw new SimulationFault($"{watcher} was reset ({reason}), although its feed has all changes.");
            },
        };
        var (slowChance, moveChance) = (Chance.OneOf([0, 0, 0.2]), Chance.OneOf([0, 0.05, 0.2]));
        watcher.Delay = () => !_isHealed && Chance.Of(slowChance) ? Chance.Between(10_000, 300_000) : 100;
        _watchers.Add(watcher);
        var pausesUntilPurged = isConsumer && Chance.Of(0.4);
        Every(50, () => _watchers.Contains(watcher), () =>
        {
            if (watcher.Failure is { IsTransient: false } and not IndexNotReady) throw new SimulationFault($"{watcher} failed: {watcher.Failure.Message}");
            var isPaused = pausesUntilPurged && !_isPurged && watcher.EstablishedAt is not null;
            if (isPaused || (!_isHealed && Chance.Of(moveChance))) watcher.Disconnect();
            else if (!watcher.IsConnected && Chance.Of(0.5)) Connect(watcher);
        });
    }

    private void Connect(SimWatcher watcher)
    {
        var (cluster, filter) = (Simulation.Ring.Document.ClusterId, new KeyFilter(watcher.Request.Key, watcher.Request.IsPrefix));
        if (_bug == WatchBug.ExpiryNotResumed && ResumeToken.Parse(watcher.Token, cluster, filter) is PrefixToken token)
            watcher.Token = (token with { NextExpiry = ResolvedKey.Never }).Format(cluster, filter);
        watcher.Connect(Chance.OneOf(Simulation.Members));
    }

    private void Write()
    {
        var (key, value) = (Chance.OneOf(_keys), string.Create(CultureInfo.InvariantCulture, $"v{_sentAt.Count + 1}"));
        _sentAt.Add(value, Simulation.Events.Now);
        var level = Chance.OneOf([Consistency.Default, Consistency.One]);
        ClientRequest request = Chance.Between(0, 9) switch
        {
            0 or 1 => new Delete(key) { W = level },
            2 => new Get(key),
            3 => new Put(key, value) { Condition = new WriteCondition(WriteConditionKind.DoesNotExist) },
            _ => new Put(key, value) { W = level, TimeToLive = Chance.Of(_ttlChance) ? TimeSpan.FromMilliseconds(Chance.Between(20, 2_000)) : null },
        };
        Simulation.Submit(Chance.OneOf(Simulation.Members), new Call { Request = request }, _ => { });
    }

    private Found? Read(string key) =>
        Simulation.Answer(Chance.OneOf(Simulation.Members), new Call { Request = new Get(key) { R = Consistency.All } }) switch
        {
            RequestFailure failure => throw new SimulationFault($"A read of {key} in a healthy cluster failed: {failure.Message}"),
            var reply => reply as Found,
        };

    private void Verify(SimWatcher watcher, Dictionary<string, Found?> store)
    {
        if (!watcher.IsCaughtUp) throw new SimulationFault($"{watcher} has not caught up in a healthy cluster.");
        foreach (var (key, stored) in store.Where(entry => watcher.Matches(entry.Key)))
        {
            // Without a listing, a watcher need not know the values from before its start.
            var isNew = stored?.Versions.Any(version =>
                !version.IsDeleted && _sentAt[Encoding.UTF8.GetString(version.Value.Span)] > watcher.EstablishedAt) == true;
            if (!watcher.View.TryGetValue(key, out var seen) && !watcher.IsComplete && !isNew) continue;
            if (seen?.ETag != stored?.ETag || SimWatcher.TextOf(seen) != SimWatcher.TextOf(stored))
                throw new SimulationFault($"{watcher} has {key} = {SimWatcher.TextOf(seen)}, but the store has {SimWatcher.TextOf(stored)}.");
            Cover("view verified");
        }
    }

    /// <summary>Without watchers, all timers must stop and the stores must stop publishing.</summary>
    private void CloseAll()
    {
        foreach (var watcher in _watchers) watcher.Disconnect();
        _watchers.Clear();
        if (_hasFeed) DeclareFeed(Simulation, "", retention: null);
        Simulation.Wait(200_000);
        foreach (var node in Simulation.Members)
        {
            var isIdle = false;
            node.Watches!.Step(hub => isIdle = hub is { Count: 0, DueAt: long.MaxValue });
            if (!isIdle || node.Watches.Log.NeedsSweep) throw new SimulationFault($"{node} is still busy although nothing is watched.");
            if (node.Disk.All.Count(row => ChangeRows.Contains(row.Key)) > 1) throw new SimulationFault($"{node} has kept rows of its change log.");
        }
    }

    private void Every(int milliseconds, Func<bool> isOn, Action action) => Simulation.Events.After(Chance.Between(0, milliseconds * 2_000), () =>
    {
        if (!isOn()) return;
        action();
        Every(milliseconds, isOn, action);
    });
}
