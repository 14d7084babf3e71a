namespace AkkaKv.Node;

/// <summary>The unused keys of a <see cref="DecisionPool"/>, indexed by their owners.</summary>
internal sealed class IdleDecisionKeys
{
    /// <summary>No list is empty, and each ends with its most recently used key.</summary>
    private Dictionary<int, List<DecisionKey>> _bySet = [];
    private OwnerSets? _sets;

    public int Count { get; private set; }

    public IEnumerable<DecisionKey> All => _bySet.Values.SelectMany(keys => keys);

    public void Add(DecisionKey key, OwnerSets sets)
    {
        Use(sets);
        var set = sets.Of(key.Token);
        if (_bySet.TryGetValue(set, out var keys)) keys.Add(key);
        else _bySet.Add(set, [key]);
        Count++;
    }

    /// <summary>Takes a decision key that has the same owners as another key; null if there is none.</summary>
    public DecisionKey? TakeNear(ReadOnlyMemory<byte> neighbor, OwnerSets sets)
    {
        Use(sets);
        if (_bySet.GetValueOrDefault(sets.Of(neighbor)) is not [.., var key]) return null;
        Remove(key);
        return key;
    }

    public void Remove(DecisionKey key)
    {
        var set = _sets!.Of(key.Token);
        var keys = _bySet[set];
        keys.RemoveAt(keys.LastIndexOf(key));
        if (keys.Count == 0) _bySet.Remove(set);
        Count--;
    }

    private void Use(OwnerSets sets)
    {
        if (sets == _sets) return;
        _sets = sets;
        _bySet = All.GroupBy(key => _sets.Of(key.Token)).ToDictionary(keys => keys.Key, keys => keys.ToList());
    }
}
