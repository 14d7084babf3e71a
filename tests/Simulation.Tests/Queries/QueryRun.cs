using System.Text;
using AkkaKv.Protocol;

namespace AkkaKv.Simulation.Tests;

/// <summary>
/// One seeded run of index queries. Clients write ordinary, strong and mergeable values while nodes fail, partitions move, and indexes are
/// declared, built and replaced. <see cref="ModelQuery"/> checks every result. Once the faults have healed, queries must equal the store.
/// </summary>
internal sealed class QueryRun
{
    public const string FieldIndexName = "field";
    public const string WholeIndex = "whole";

    private static readonly string[] Names =
    [
        "key1", "key2", "key3", "key4", "key5", "each1", "last1", "key1map", "strong1", "strong2", "strong3", "strong1map",
        "whole/1set", "whole/2set", "whole/1counter", "whole/2counter",
    ];

    private readonly Simulation _simulation;
    private readonly List<QueriedKey> _keys;
    private bool _isRunning = true;

    private QueryRun(int seed, PlantedBug bug, bool isTraced)
    {
        var shape = new Chance(seed ^ 0x5eed);
        var dataCenters = shape.OneOf([1, 1, 1, 1, 2]);
        var spares = dataCenters == 1 ? shape.OneOf([0, 0, 1, 2]) : 0;

        // The model orders the writes of a key by time, and it does not know about purges.
        var faults = Faults.Draw(shape) with
        {
            RingChangeEveryMilliseconds = spares > 0 ? shape.Between(60, 400) : 0,
            ClockJumpEveryMilliseconds = 0,
            ClockLagMilliseconds = 0,
            PurgeEveryMilliseconds = 0,
            StrayCopyEveryMilliseconds = 0,
        };
        _simulation = Simulation.With(
            faults, seed, dataCenters == 1 ? shape.Between(3, 5) : 6, bug: bug, isTraced: isTraced, spares: spares, isModelled: false,
            partitions: PartitionCut.Least, dataCenters: dataCenters, lanes: new LaneSettings());
        _simulation.Moves.MaximumPartitions = PartitionCut.Least;
        _keys = [.. Names.Select(name => new QueriedKey(_simulation, name))];
        WatchRun.MakeStrong(_simulation, "strong");
    }

    private Chance Chance => _simulation.Chance;

    /// <summary>Runs a seed to completion; throws <see cref="SimulationFault"/> on a violation.</summary>
    /// <returns>The events that the run covered.</returns>
    public static IReadOnlyDictionary<string, int> Run(int seed, PlantedBug bug = PlantedBug.None, Action<string>? trace = null)
    {
        var run = new QueryRun(seed, bug, trace is not null);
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

    /// <summary>Commits a ring in which the index is new. The nodes do not have the ring yet.</summary>
    public static void Declare(Simulation simulation, string name, string prefix, string path)
    {
        var ring = simulation.Ring.Document;
        var index = new FieldIndex(ring.Epoch + 1, name, [.. Encoding.UTF8.GetBytes(prefix)], FieldPath.Parse(path));
        simulation.Ring = new Ring(ring with { Epoch = ring.Epoch + 1, Indexes = ring.Indexes.RemoveAll(old => old.Name == name).Add(index) });
    }

    private void Run()
    {
        var duration = Chance.Between(300, 900);
        DeclareAt(Chance.OneOf([0, 0, duration / 3]), FieldIndexName, "", "$.v");
        DeclareAt(Chance.OneOf([0, duration / 3]), WholeIndex, "whole/", "$");
        if (Chance.Of(0.2)) DeclareAt(duration / 2, FieldIndexName, "", "$.v");
        var faults = new FaultSchedule(_simulation);
        faults.Begin();
        Every(8, () => Chance.OneOf(_keys).Write());
        Every(150, Transact);
        Every(25, () => NewQuery(allowsIncomplete: Chance.Of(0.2)).Begin());
        Every(5, () => Chance.OneOf(_simulation.Nodes).TakeRing(_simulation.Ring));
        _simulation.Wait(duration);

        (_simulation.Faults, _isRunning) = (Faults.None, false);
        faults.End();
        _simulation.Settle();
        _simulation.Wait(3_000);
        CompareWithStore();
        if (!Chance.Of(0.2)) return;

        // Compaction drops the expired values without a note.
        _simulation.Wait(2 * 60 * 60 * 1_000);
        faults.ExchangeClocks();
        _simulation.Wait(8_000);
        foreach (var node in _simulation.Nodes) node.Replica.Compact();
        CompareWithStore();
    }

    private void DeclareAt(int milliseconds, string name, string prefix, string path) =>
        _simulation.Events.After(milliseconds * 1_000L, () => Declare(_simulation, name, prefix, path));

    private void Transact()
    {
        var strong = _keys.FindAll(key => key.IsStrong && char.IsDigit(key.Name[^1]));
        if (Chance.OneOf(_simulation.Members) is { IsUp: true, IsPaused: false } node) Chance.OneOf(strong).WriteWith(Chance.OneOf(strong), node);
    }

    private ModelQuery NewQuery(bool allowsIncomplete)
    {
        var values = Chance.OneOf([QueriedKey.Numbers, QueriedKey.Numbers, QueriedKey.Strings]);
        var query = new QueryIndex(Chance.Of(0.7) ? FieldIndexName : WholeIndex)
        {
            Limit = Chance.OneOf([1, 3, 1_000, 1_000]),
            AllowIncomplete = allowsIncomplete,
        };

        // The upper bound leaves out most terms of the values that exceed the limit.
        var until = values == QueriedKey.Numbers ? IndexValue.FromJson("2003") : null;
        query = Chance.Between(0, 3) switch
        {
            0 => query with { EqualTo = Value() },
            1 => query with { From = Value(), Until = until },
            2 => query with { Until = Value() },
            _ => query with { From = IndexValue.FromJson(values[0]), Until = until },
        };
        return new ModelQuery(_simulation, query, _keys);

        IndexValue Value() => IndexValue.FromJson(Chance.OneOf(values));
    }

    private void CompareWithStore()
    {
        // The first reads repair the replicas.
        ReadStore();
        _simulation.Wait(100);
        var store = ReadStore();
        foreach (var node in _simulation.Nodes) node.Disk.Keys!.CompletesFields = true;
        for (var count = 0; count < 4; count++)
        {
            var query = NewQuery(allowsIncomplete: false);
            query.Begin();
            _simulation.RunUntil(() => query.IsDone || query.Failure is not null, "the query has ended");
            if (query.Failure is { } failure) throw new SimulationFault($"A query in a healthy cluster failed: {failure.Message}");
            if (query.DifferenceFrom(store) is null) continue;

            // The query's own consensus round can complete a failed write that only one replica had accepted.
            store = ReadStore();
            if (query.DifferenceFrom(store) is { } fault) throw fault;
        }
    }

    private List<ScanRow> ReadStore()
    {
        List<ScanRow> rows = [];
        foreach (var key in _keys.Where(key => key.Writes > 0))
        {
            var get = new Get(key.Name) { R = key.IsStrong ? Consistency.Default : Consistency.All, Timeout = TimeSpan.FromSeconds(20) };
            var reply = _simulation.Answer(Chance.OneOf(_simulation.Members), new Call { Request = get });
            if (reply is RequestFailure failure) throw new SimulationFault($"A read of {key.Name} in a healthy cluster failed: {failure.Message}");
            if (reply is Found found) rows.Add(new ScanRow(get.Key, found));
        }

        return rows;
    }

    private void Every(int milliseconds, Action action) => _simulation.Events.After(Chance.Between(0, milliseconds * 2_000), () =>
    {
        if (!_isRunning) return;
        action();
        Every(milliseconds, action);
    });
}
