using AkkaKv.Protocol;
using AkkaKv.Storage;

namespace AkkaKv.Simulation.Tests;

/// <summary>Deliberate bugs in the snapshots of vectored reads.</summary>
public enum SnapshotBug
{
    None,
    ComparesValues,
    ComparesRevisions,
    LooksOnce,
    PeerSkipsSecondPass,
    SecondLookIsOnlyLocal,
    FirstLookIsOnlyLocal,
    NoBarrierBetweenLooks,
}

/// <summary>One seeded snapshot of two keys. The keys must have had the values that it returns at one instant during the read.</summary>
/// <remarks>
/// A torn snapshot needs several accepts between two lookups, which a whole simulated cluster hardly ever produces. Here, the production
/// plan, reader and tally run on rows that can change before any lookup.
/// </remarks>
internal sealed class SnapshotRun
{
    private static readonly Ring[] _rings = [StrongRing(nodes: 3), StrongRing(nodes: 5)];
    private static readonly PurgeTable _purges = new(_ => { });

    private readonly Chance _chance;
    private readonly SnapshotBug _bug;
    private readonly Action<string>? _trace;
    private readonly Ring _ring;
    private readonly ReplicaId _self;
    private readonly ChangingKey[] _keys;

    /// <summary>Each pair of values that the keys have had since the read began.</summary>
    private readonly HashSet<(byte, byte)> _instants = [];

    private SnapshotRun(int seed, SnapshotBug bug, Action<string>? trace)
    {
        _chance = new Chance(seed);
        _bug = bug;
        _trace = trace;
        _ring = _chance.OneOf(_rings);
        _self = _chance.OneOf([.. _ring.Members]).ReplicaId;
        _keys = [new($"x{seed}", _ring, _chance), new($"y{seed}", _ring, _chance)];
    }

    /// <summary>Runs a seed; throws <see cref="SimulationFault"/> on a violation. Returns the events that the run covered.</summary>
    public static IReadOnlyDictionary<string, int> Run(int seed, SnapshotBug bug = default, Action<string>? trace = null) =>
        new Dictionary<string, int> { [new SnapshotRun(seed, bug, trace).Run()] = 1 };

    private static Ring StrongRing(int nodes) =>
        new(Simulation.With(Faults.None, 1, nodes: nodes).Ring.Document with { ConflictRules = [new ConflictRule([], ConflictPolicy.Strong)] });

    private string Run()
    {
        Write(_chance.Between(0, 4));
        _instants.Clear();
        RecordInstant();

        var request = new ReadKeys([_keys[0].Key, _keys[1].Key]) { IsSnapshot = _bug != SnapshotBug.LooksOnce };
        var plan = new VectorPlan(_self, _ => ReplicaHealth.Responsive);
        plan.Choose(request, _ring);
        foreach (var part in OrderLooks(plan))
        {
            if (part.FirstLook is null) part.FirstLook = Look(part);
            else part.SecondLook = Look(part);
        }

        if (VectorTally.ChosenRegisters(plan.Parts, _keys.Length) is not [{ } x, { } y]) return "unsettled";
        var values = (ChangingKey.ValueOf(x), ChangingKey.ValueOf(y));
        if (!_instants.Contains(values)) throw new SimulationFault($"The snapshot is {values}, but the keys had {string.Join(", ", _instants)}.");

        var roundTrips = plan.Rounds.Count(round => round.Any(IsRemote));
        return _instants.Count > 1 ? $"settled during writes, round trips: {roundTrips}" : "settled";
    }

    /// <summary>The queries of a round arrive in any order.</summary>
    private List<VectorPart> OrderLooks(VectorPlan plan)
    {
        var rounds = plan.Rounds.Select(round => round.ToList()).ToList();
        foreach (var round in rounds) _chance.Shuffle(round);
        if (_bug == SnapshotBug.FirstLookIsOnlyLocal) rounds[0].RemoveAll(IsRemote);
        if (_bug == SnapshotBug.SecondLookIsOnlyLocal) rounds[^1].RemoveAll(IsRemote);

        var looks = rounds.SelectMany(round => round).ToList();
        if (_bug == SnapshotBug.NoBarrierBetweenLooks) _chance.Shuffle(looks);
        return looks;
    }

    private bool IsRemote(VectorPart part) => part.Replica != _self;

    private RegisterVector Look(VectorPart part)
    {
        var query = _bug == SnapshotBug.PeerSkipsSecondPass ? part.Query! with { IsAtomic = false } : part.Query!;
        return new RegisterVectorReader(row => LookUp(part.Replica, row), _purges).TryRead(query)!;
    }

    private RowLookup LookUp(ReplicaId replica, RowId row)
    {
        if (_chance.Of(0.2)) Write(_chance.Between(1, 6));

        var index = Array.FindIndex(_keys, key => key.Key.Equals(row.Key));
        var record = _keys[index].RecordAt(replica);
        _trace?.Invoke($"{replica} shows key {index}: round {record.Accepted.Round}, value {ChangingKey.ValueOf(record.Register)}");
        var compared = _bug switch
        {
            SnapshotBug.ComparesValues => new Ballot(ChangingKey.ValueOf(record.Register), 1),
            SnapshotBug.ComparesRevisions => new Ballot(record.Register.Revision, 1),
            _ => record.Accepted,
        };
        return new RowLookup(MemoryLookup.Found, RegisterCodec.Encode(record with { Accepted = compared }), IsStable: false);
    }

    private void Write(int accepts)
    {
        for (var accept = 0; accept < accepts; accept++)
        {
            _chance.OneOf(_keys).Step();
            RecordInstant();
        }
    }

    private void RecordInstant() => _instants.Add((_keys[0].ChosenValue, _keys[1].ChosenValue));
}
