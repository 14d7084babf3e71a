using AkkaKv.Protocol;

namespace AkkaKv.Simulation.Tests;

/// <summary>One seeded run of the shipped feed processor on a simulated cluster, judged by what its handlers have observed.</summary>
/// <remarks>
/// Workers start, stop, crash, pause and lose their locks, while nodes fail and the <see cref="FaultyHandler"/> misbehaves. Once the faults
/// have healed and the invalid values are corrected, the target must equal the store, except in a range whose handler still hangs. A
/// consumer that starts from now need only have the values that were written after its start. It may be reset only if a rule has changed.
/// </remarks>
internal sealed class ConsumerRun
{
    private const int KeyCount = 24;
    private const int LongestTtlMilliseconds = 4_000;

    /// <summary>Exceeds the longest pause between two attempts of a handler.</summary>
    private const int RecoverySeconds = 90;

    private readonly ConsumerCluster _cluster;
    private readonly ConsumerBug _bug;
    private readonly Faults _faults;
    private readonly AkkaKvFeedOptions _options;
    private readonly ConsumerTarget _target;
    private readonly FaultyHandler _handler;
    private readonly double _ttlChance;
    private readonly double _invalidChance;
    private readonly bool _changesRules;
    private readonly List<string> _keys = [.. Enumerable.Range(0, KeyCount).Select(number => $"{ConsumerCluster.Prefix}{number:00}")];
    private readonly List<SimWorker> _workers = [];
    private readonly List<SimWorker> _running = [];

    /// <summary>When each value was sent.</summary>
    private readonly Dictionary<string, long> _sentAt = [];

    private ConsumerRun(int seed, ConsumerBug bug, bool isTraced)
    {
        var shape = new Chance(seed ^ 0x5eed);
        _bug = bug;
        _cluster = new ConsumerCluster(seed, nodes: shape.Between(3, 5), pageKeys: shape.OneOf([2, 5, 255]), isTraced);
        _faults = shape.Of(0.5) ? Faults.None : DrawFaults(shape);
        _options = new AkkaKvFeedOptions
        {
            Ranges = shape.Between(1, 4),
            LeaseDuration = TimeSpan.FromSeconds(2),
            StartsFromNow = shape.Of(0.3),
            ContinuesWithoutLock = shape.Of(0.3),
        };
        _target = new ConsumerTarget(sweeps: shape.Of(0.5));
        _handler = new FaultyHandler(Simulation, _target, faultChance: shape.OneOf([0, 0.05, 0.2]), hangChance: shape.OneOf([0, 0, 0.05]));
        _ttlChance = shape.OneOf([0, 0.3]);
        _invalidChance = shape.OneOf([0, 0, 0.05]);
        _changesRules = shape.Of(0.3);
    }

    private Simulation Simulation => _cluster.Simulation;

    private Chance Chance => Simulation.Chance;

    /// <summary>Runs a seed to completion; throws <see cref="SimulationFault"/> on a violation.</summary>
    /// <returns>The events that the run covered.</returns>
    public static IReadOnlyDictionary<string, int> Run(int seed, ConsumerBug bug = ConsumerBug.None, Action<string>? trace = null)
    {
        var run = new ConsumerRun(seed, bug, trace is not null);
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

    /// <summary>The faults are rarer than those of strong keys, because a run lasts for several leases.</summary>
    private static Faults DrawFaults(Chance shape)
    {
        var faults = StrongShape.DrawFaults(shape);
        return faults with
        {
            CutEveryMilliseconds = 10 * faults.CutEveryMilliseconds,
            IsolationEveryMilliseconds = 10 * faults.IsolationEveryMilliseconds,
            CrashEveryMilliseconds = 10 * faults.CrashEveryMilliseconds,
            CleanStopEveryMilliseconds = 10 * faults.CleanStopEveryMilliseconds,
            CompactEveryMilliseconds = 10 * faults.CompactEveryMilliseconds,
        };
    }

    private void Run()
    {
        Simulation.Trace.Add($"{_options.Ranges} ranges, from now: {_options.StartsFromNow}, {_faults}");
        foreach (var key in _keys) _cluster.Send(PutOf(key));
        Simulation.Faults = _faults;
        var schedule = new FaultSchedule(Simulation);
        schedule.Begin();
        StartWorker();
        Every(Chance.OneOf([30, 200]), Write);
        Every(Chance.OneOf([300, 1_000]), DisturbWorkers);
        if (_changesRules) Every(2_000, _cluster.ResetWatches);
        Simulation.Wait(Chance.Between(1_000, 8_000));

        _handler.IsHealed = true;
        Simulation.Faults = Faults.None;
        schedule.End();
        Simulation.Settle();
        if (_running.Count == 0) StartWorker();
        Simulation.Wait(LongestTtlMilliseconds + 1_000);
        WriteNewKeys();
        AwaitEqualTarget();
        if (_target.Resets > 0 && !_changesRules) throw new SimulationFault("A range was reset, although its feed has all changes.");
    }

    private void StartWorker()
    {
        var worker = new SimWorker(_cluster, $"worker {_workers.Count + 1}", _options, _handler.HandleAsync, _bug);
        Simulation.Trace.Add($"{worker} starts");
        _workers.Add(worker);
        _running.Add(worker);
    }

    private void DisturbWorkers()
    {
        if (_running.Count == 0 || (_running.Count < 3 && Chance.Of(0.4)))
        {
            StartWorker();
            return;
        }

        var worker = Chance.OneOf(_running);
        var microseconds = Chance.Between(100_000, 4_000_000);
        var fault = Chance.OneOf(["stops", "stops", "crashes", "pauses", "is cut off"]);
        Simulation.Trace.Add($"{worker} {fault}");
        Simulation.Checker.Cover($"worker {fault}");
        switch (fault)
        {
            case "stops":
                worker.Stop();
                _running.Remove(worker);
                break;
            case "crashes":
                worker.Process.Crash();
                _running.Remove(worker);
                break;
            case "pauses":
                worker.Process.Pause(microseconds);
                break;
            default:
                worker.Client.CutOffUntil = Simulation.Events.Now + microseconds;
                break;
        }
    }

    private void Write()
    {
        var key = Chance.OneOf(_keys);
        ClientRequest request = Chance.Of(0.35) ? new Delete(key) : PutOf(key);
        Simulation.Submit(Chance.OneOf(Simulation.Members), new Call { Request = request }, _ => { });
    }

    private Put PutOf(string key) => new(key, Chance.Of(_invalidChance) ? ConsumerTarget.InvalidValue : NewValue())
    {
        TimeToLive = Chance.Of(_ttlChance) ? TimeSpan.FromMilliseconds(Chance.Between(100, LongestTtlMilliseconds)) : null,
    };

    private string NewValue()
    {
        var value = $"v{_sentAt.Count + 1}";
        _sentAt.Add(value, Simulation.Events.Now);
        return value;
    }

    /// <summary>They show that each range is still processed. Overwriting a key instead would hide a lost change.</summary>
    private void WriteNewKeys()
    {
        for (var number = 0; number < 8; number++)
        {
            var key = $"{ConsumerCluster.Prefix}new{number}";
            _keys.Add(key);
            _cluster.Send(new Put(key, NewValue()));
        }
    }

    private void AwaitEqualTarget()
    {
        var deadline = Simulation.Events.Now + (RecoverySeconds * 1_000_000L);
        while (true)
        {
            foreach (var key in _keys.Where(key => _cluster.Read(key).Contains(ConsumerTarget.InvalidValue))) Correct(key);
            Simulation.Wait(2_000);
            if (_keys.Select(DifferenceOf).OfType<string>().FirstOrDefault() is not { } difference) break;
            if (Simulation.Events.Now > deadline) throw new SimulationFault(difference);
        }

        var stalled = _keys.Count(_handler.IsStalled);
        if (stalled < _keys.Count) Simulation.Checker.Cover(stalled > 0 ? "target verified beside a hung range" : "target verified");
    }

    private void Correct(string key)
    {
        Simulation.Checker.Cover("invalid value corrected");
        _cluster.Send(new Put(key, NewValue()));
    }

    private string? DifferenceOf(string key)
    {
        if (_handler.IsStalled(key)) return null;
        var values = _cluster.Read(key);
        var copied = _target.Rows.GetValueOrDefault(key, "");
        var startedAt = _workers.Min(worker => worker.StartedAt);
        var isNew = values.Any(value => _sentAt.GetValueOrDefault(value) > startedAt);
        if (_options.StartsFromNow && copied.Length == 0 && !isNew) return null;
        var stored = ConsumerCluster.TextOf(values);
        return copied == stored ? null : $"The target has {key} = '{copied}', but the store has '{stored}'.";
    }

    private void Every(int milliseconds, Action action) => Simulation.Events.After(Chance.Between(0, milliseconds * 2_000), () =>
    {
        if (_handler.IsHealed) return;
        action();
        Every(milliseconds, action);
    });
}
