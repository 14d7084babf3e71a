using System.Text.Json;

namespace AkkaKv.Protocol;

/// <summary>Finds the earlier form of each item of an array, so that its unknown members follow it.</summary>
/// <remarks>
/// The strongest evidence is used first: a known origin, an equal item, an equal key, and then the place between the items that are already
/// paired. The work is linear in the size of the arrays.
/// </remarks>
internal sealed class ItemPairing
{
    /// <summary>How far an edited item without a key is searched for.</summary>
    private const int MaximumShift = 32;

    private readonly IReadOnlyList<JsonTree> _sources;
    private readonly IReadOnlyList<JsonTree> _targets;
    private readonly Func<int, int, bool> _canPair;
    private readonly int?[] _sourceByTarget;
    private readonly bool[] _isSourcePaired;

    private ItemPairing(IReadOnlyList<JsonTree> sources, IReadOnlyList<JsonTree> targets, Func<int, int, bool> canPair)
    {
        _sources = sources;
        _targets = targets;
        _canPair = canPair;
        _sourceByTarget = new int?[targets.Count];
        _isSourcePaired = new bool[sources.Count];
    }

    /// <summary>Returns the index of each target's source; null for a new item. No source is used twice.</summary>
    /// <param name="sources">The earlier items.</param>
    /// <param name="targets">The later items.</param>
    /// <param name="canPair">Can reject a pair, given the indexes of its source and target.</param>
    public static int?[] Pair(IReadOnlyList<JsonTree> sources, IReadOnlyList<JsonTree> targets, Func<int, int, bool> canPair)
    {
        var pairing = new ItemPairing(sources, targets, canPair);
        pairing.PairByOrigin();
        pairing.PairUnmovedItems();
        pairing.PairBy(item => item);
        if (pairing.FindKey() is { } key) pairing.PairBy(item => item[key]);
        pairing.PairGaps();
        return pairing._sourceByTarget;
    }

    /// <summary>The number of equal values at the same paths. Defaults are too common to count.</summary>
    public static int Similarity(JsonTree source, JsonTree? target)
    {
        if (target is null || source.Kind != target.Kind) return 0;
        return source.Kind switch
        {
            JsonValueKind.Object => source.Members.Sum(member => Similarity(member.Value, target[member.Name])),
            JsonValueKind.Array => source.Items.Zip(target.Items, Similarity).Sum(),
            _ => !source.IsDefault && source.IsEquivalentTo(target) ? 1 : 0,
        };
    }

    private void PairByOrigin()
    {
        var sources = Enumerable.Range(0, _sources.Count).ToLookup(source => _sources[source].Origin);
        for (var target = 0; target < _targets.Count; target++)
        {
            if (_targets[target].Origin is not { } origin) continue;
            foreach (var source in sources[origin]) TryPair(source, target);
        }
    }

    /// <summary>Only their positions tell equal items apart.</summary>
    private void PairUnmovedItems()
    {
        var count = Math.Min(_sources.Count, _targets.Count);
        for (var index = 0; index < count; index++)
        {
            if (_sources[index].IsEquivalentTo(_targets[index])) TryPair(index, index);
            else if (_sources.Count != _targets.Count) break;
        }

        for (var back = 1; back <= count && _sources[^back].IsEquivalentTo(_targets[^back]); back++)
            TryPair(_sources.Count - back, _targets.Count - back);
    }

    private void PairBy(Func<JsonTree, JsonTree?> keyOf)
    {
        var waiting = Enumerable.Range(0, _sources.Count).Where(source => !_isSourcePaired[source])
            .GroupBy(source => keyOf(_sources[source])!.Fingerprint)
            .ToDictionary(same => same.Key, same => new Queue<int>(same));
        for (var target = 0; target < _targets.Count; target++)
        {
            if (_sourceByTarget[target] is not null || keyOf(_targets[target]) is not { } key) continue;
            if (waiting.TryGetValue(key.Fingerprint, out var sources) && sources.TryDequeue(out var source)) TryPair(source, target);
        }
    }

    /// <summary>A member that is unique among the sources and recurs in the targets. Numbers are often equal by chance.</summary>
    private string? FindKey()
    {
        if (_sources.Count == 0) return null;
        return _sources[0].Members.Select(member => (member.Name, member.Value.Kind, Matches: CountMatches(member.Name)))
            .Where(key => key.Matches > 0)
            .OrderByDescending(key => IsNamedLikeAnId(key.Name))
            .ThenByDescending(key => key.Kind is JsonValueKind.String or JsonValueKind.Object)
            .ThenByDescending(key => key.Matches)
            .Select(key => key.Name)
            .FirstOrDefault();
    }

    /// <summary>The number of the sources' values of a member that a target has too; 0 if they are not unique.</summary>
    private int CountMatches(string name)
    {
        var values = new HashSet<string>(StringComparer.Ordinal);
        foreach (var source in _sources)
        {
            if (source[name] is not { } value || !values.Add(value.Fingerprint)) return 0;
        }

        var matches = _targets.Select(target => target[name]?.Fingerprint).OfType<string>().Where(values.Contains).ToList();
        var isUnique = matches.Distinct().Count() == matches.Count;
        return isUnique ? matches.Count : 0;
    }

    public static bool IsNamedLikeAnId(string name) => name == "id" || name.EndsWith("_id", StringComparison.Ordinal)
        || name.EndsWith("Id", StringComparison.Ordinal) || name.EndsWith("ID", StringComparison.Ordinal);

    /// <summary>Pairs the remaining items that follow the same paired item.</summary>
    private void PairGaps()
    {
        var sourceGaps = GapsOf(_sources.Count, source => _isSourcePaired[source] ? source : null);
        var targetGaps = GapsOf(_targets.Count, target => _sourceByTarget[target]);
        foreach (var (predecessor, targets) in targetGaps)
        {
            if (!sourceGaps.TryGetValue(predecessor, out var sources)) continue;
            if (sources.Count == targets.Count)
            {
                foreach (var (source, target) in sources.Zip(targets)) TryPair(source, target);
            }
            else
            {
                PairMostSimilar(sources, targets);
            }
        }
    }

    /// <summary>The runs of unpaired items, by the source index of the paired item before them; -1 at the start.</summary>
    private static Dictionary<int, List<int>> GapsOf(int count, Func<int, int?> pairedSourceOf)
    {
        var gaps = new Dictionary<int, List<int>>();
        var predecessor = -1;
        for (var index = 0; index < count; index++)
        {
            if (pairedSourceOf(index) is { } source) predecessor = source;
            else if (gaps.TryGetValue(predecessor, out var gap)) gap.Add(index);
            else gaps[predecessor] = [index];
        }

        return gaps;
    }

    private void PairMostSimilar(List<int> sources, List<int> targets)
    {
        var candidates = new List<(int Source, int Target, int Similarity, int Shift)>();
        for (var place = 0; place < targets.Count; place++)
        {
            var end = Math.Min(sources.Count, place + MaximumShift + 1);
            for (var other = Math.Max(0, place - MaximumShift); other < end; other++)
            {
                var similarity = Similarity(_sources[sources[other]], _targets[targets[place]]);
                if (similarity > 0) candidates.Add((sources[other], targets[place], similarity, Math.Abs(other - place)));
            }
        }

        foreach (var pair in candidates.OrderByDescending(pair => pair.Similarity).ThenBy(pair => pair.Shift))
            TryPair(pair.Source, pair.Target);
    }

    private void TryPair(int source, int target)
    {
        if (_isSourcePaired[source] || _sourceByTarget[target] is not null || !_canPair(source, target)) return;
        _isSourcePaired[source] = true;
        _sourceByTarget[target] = source;
    }
}
