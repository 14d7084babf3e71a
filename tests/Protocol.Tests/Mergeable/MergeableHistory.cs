using System.Collections.Immutable;
using System.Globalization;

namespace AkkaKv.Protocol.Tests;

/// <summary>
/// A random history of one key on three owners and a fallback node. Beside each record, it keeps a model that forgets nothing: the set of
/// all operations that have reached the replica.
/// </summary>
/// <param name="seed">The seed.</param>
/// <param name="type">The type of the value.</param>
/// <param name="hasRetries">True for retries and for contexts that are ahead of the replica; false for deletes.</param>
internal sealed class MergeableHistory(int seed, MergeableType type, bool hasRetries)
{
    private const int Fallback = 3;

    private readonly Random _random = new(seed);
    private readonly MergeableReplica[] _replicas = [new(1), new(2), new(3), new(4)];
    private readonly ImmutableHashSet<Operation>[] _known = [[], [], [], []];
    private readonly List<MergeableUpdate> _sent = [];
    private readonly HashSet<WriteId> _replacing = [];
    private int _steps;

    /// <summary>The states that can still be in flight: those since the last purge.</summary>
    public List<Snapshot> Snapshots { get; } = [];

    public int PrunedActors { get; private set; }

    public void Step()
    {
        var index = _random.Next(_replicas.Length);
        var replica = _replicas[index];
        replica.Now = MergeableReplica.StartMilliseconds + ++_steps;
        switch (_random.Next(20))
        {
            case < 8: Apply(index, NewUpdate()); break;
            case < 10 when hasRetries && _sent.Count > 0: Retry(index, Pick(_sent)); break;
            case < 10 when !hasRetries: Delete(index); break;
            case < 16 when Snapshots.Count > 0: Receive(index, Pick(Snapshots)); break;
            case < 18: replica.BeginEpoch(); break;
            case 18: Purge(); break;
            default: HandOff(); break;
        }

        if (replica.Record is { } record) Snapshots.Add(new Snapshot(record, _known[index]));
    }

    /// <summary>The JSON that a replica with these operations must return. An absent key counts as empty.</summary>
    public string Expected(ImmutableHashSet<Operation> known)
    {
        var removed = known.SelectMany(operation => operation.Removed).Where(removal => known.Contains(removal.Target))
            .Select(removal => (removal.Target.Id, removal.Name)).ToHashSet();
        var live = known.SelectMany(operation => operation.Written.Select(write => (Operation: operation, write.Name, write.Value)))
            .Where(write => !removed.Contains((write.Operation.Id, write.Name))).ToList();
        if (type == MergeableType.Counter)
            return live.DistinctBy(write => write.Operation.Id).Sum(write => write.Value).ToString(CultureInfo.InvariantCulture);

        var winners = live.GroupBy(write => write.Name, (_, same) => same.MaxBy(write => write.Operation.Step))
            .OrderBy(write => write.Name, StringComparer.Ordinal);
        return type == MergeableType.Set
            ? $"[{string.Join(',', winners.Select(write => $"\"{write.Name}\""))}]"
            : $"{{{string.Join(',', winners.Select(write => FormattableString.Invariant($"\"{write.Name}\":{write.Value}")))}}}";
    }

    public string Read(Record record) => MergeableReplica.JsonOf(record, MergeableReplica.StartMilliseconds) ?? Expected([]);

    /// <summary>The record after a replica has merged its siblings into one, by an update that changes nothing.</summary>
    public Record Merged(Record record, ulong replicaId)
    {
        var replica = new MergeableReplica(replicaId) { Record = record };
        Assert.Null(replica.Update(EmptyUpdate()));
        return replica.Record!;
    }

    private static List<(string Name, long Value)> WritesOf(MergeableUpdate update) => update switch
    {
        UpdateCounter counter => [("", counter.Add)],
        UpdateSet set => [.. set.Add.Select(member => (member, 0L))],
        _ => [.. ((UpdateMap)update).Put.Select(put => (put.Name, long.Parse(put.Json.Span, CultureInfo.InvariantCulture)))],
    };

    private static IEnumerable<(Operation Target, string Name)> AllWrites(ImmutableHashSet<Operation> known) =>
        known.SelectMany(operation => operation.Written.Select(write => (operation, write.Name)));

    private MergeableUpdate EmptyUpdate() => type switch
    {
        MergeableType.Counter => new UpdateCounter(MergeableReplica.Key, 0),
        MergeableType.Set => new UpdateSet(MergeableReplica.Key),
        _ => new UpdateMap(MergeableReplica.Key),
    };

    private MergeableUpdate NewUpdate()
    {
        MergeableUpdate update = EmptyUpdate() switch
        {
            UpdateCounter counter => counter with { Add = seed % 2 == 0 ? 1 : _random.Next(-1_000_000, 1_000_000) },
            UpdateSet set => set with { Add = Names(), Remove = Names() },
            var map => (UpdateMap)map with
            {
                Put = [.. Names().Select(name => new MapField(name, _steps.ToString(CultureInfo.InvariantCulture)))],
                Remove = Names(),
            },
        };
        update = update with { WriteId = new WriteId(new Guid(_steps, 0, 0, [1, 0, 0, 0, 0, 0, 0, 0]), 1) };
        _sent.Add(update);
        return update;
    }

    private ImmutableArray<string> Names() => [.. "abcdefgh".Where(_ => _random.Next(8) == 0).Select(letter => letter.ToString())];

    private void Apply(int index, MergeableUpdate update)
    {
        var context = _random.Next(3) == 0 && Snapshots.Count > 0 ? Pick(Snapshots) : null;
        if (context is not null && !hasRetries) Receive(index, context);
        Assert.Null(_replicas[index].Update(update, context?.Record.Vector));

        var known = _known[index];
        var id = update.WriteId!.Value.AsFirst();
        if (known.Any(operation => operation.Id == id)) return;
        var written = WritesOf(update);
        var removed = AllWrites(context?.Known ?? known).Where(write => update.Removals.Contains(write.Name));
        var replaces = type != MergeableType.Counter && !update.WriteId.Value.IsRetry;
        var replaced = AllWrites(known).Where(write => replaces && written.Exists(own => own.Name == write.Name)).ToList();
        if (replaced.Count > 0) _replacing.Add(id);
        _known[index] = known.Add(new Operation(id, _steps, written, [.. removed, .. replaced]));
    }

    /// <summary>If a canceled first attempt has replaced an element, either may stay. The model avoids that case.</summary>
    private void Retry(int index, MergeableUpdate update)
    {
        if (_replacing.Contains(update.WriteId!.Value)) return;
        Apply(index, update with { WriteId = update.WriteId.Value.AsRetry() });
    }

    private void Delete(int index)
    {
        var context = _random.Next(2) == 0 && Snapshots.Count > 0 ? Pick(Snapshots) : null;

        // A node closes its epoch if a context has one of its dots that it lacks.
        var replica = _replicas[index];
        if (context?.Record.Vector.CounterOf(replica.Actor) > (replica.Record?.Vector.CounterOf(replica.Actor) ?? 0)) replica.BeginEpoch();
        replica.Delete(context?.Record.Vector);
        var seen = context?.Known ?? _known[index];
        _known[index] = _known[index].Union(seen).Add(new Operation(default, _steps, [], [.. AllWrites(seen)]));
    }

    private void Receive(int index, Snapshot snapshot)
    {
        _replicas[index].Receive(snapshot.Record);
        _known[index] = _known[index].Union(snapshot.Known);
    }

    private void Send(int source, int target)
    {
        if (_replicas[source].Record is { } record) Receive(target, new Snapshot(record, _known[source]));
    }

    private void HandOff()
    {
        Send(Fallback, _random.Next(Fallback));
        _replicas[Fallback].Record = null;
        _replicas[Fallback].BeginEpoch();
        _known[Fallback] = [];
    }

    /// <summary>Some owners keep the pruned entries, as they do if they write before the command arrives.</summary>
    private void Purge()
    {
        HandOff();
        foreach (var (source, target) in new[] { (1, 0), (2, 0), (0, 1), (0, 2) }) Send(source, target);
        if (_replicas[0].Record is not { Siblings.Length: 1 } record) return;

        var closed = record.Vector.Entries.Select(entry => entry.Actor).Except(_replicas.Select(replica => replica.Actor)).ToList();
        var pruned = record.WithoutForgettableCopies().Without(closed);
        PrunedActors += record.Vector.Entries.Length - pruned.Vector.Entries.Length;
        foreach (var owner in _replicas.Take(Fallback).Where(_ => _random.Next(4) > 0)) owner.Record = pruned;
        Snapshots.Clear();
        _sent.Clear();
    }

    private T Pick<T>(List<T> items) => items[_random.Next(items.Count)];

    /// <summary>One attempt of an update, or a delete.</summary>
    public sealed class Operation(WriteId id, int step, List<(string Name, long Value)> written, List<(Operation Target, string Name)> removed)
    {
        public WriteId Id => id;

        public int Step => step;

        public List<(string Name, long Value)> Written => written;

        public List<(Operation Target, string Name)> Removed => removed;
    }

    public sealed record Snapshot(Record Record, ImmutableHashSet<Operation> Known);
}
