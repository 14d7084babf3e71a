namespace AkkaKv.Node;

/// <summary>
/// Chooses each partition's primary (first) owner, which orders the partition's writes while it is up. Every node is the primary for the
/// same fraction of its partitions. This moves no data and changes as few primaries as possible.
/// </summary>
internal sealed class FirstOwners
{
    private readonly List<int>[] _owners;
    private readonly List<int>[] _firsts;
    private readonly int[] _targets;

    // Indexed by [from, to]: how many leading entries in the first node's list of primary partitions the second node does not own.
    private readonly int[,] _skipped;

    /// <summary>Starts from each partition's current owners, with the current primary first.</summary>
    public FirstOwners(List<int>[] owners, int[] loads)
    {
        _owners = owners;
        _firsts = [.. loads.Select(_ => new List<int>())];
        _skipped = new int[loads.Length, loads.Length];
        for (var partition = 0; partition < owners.Length; partition++) _firsts[owners[partition][0]].Add(partition);

        // Each target is load / N, rounded down. The nodes with the largest remainders get one more, and ties go to the nodes that are
        // currently primary most often.
        var replicas = owners[0].Count;
        _targets = [.. loads.Select(load => load / replicas)];
        var missing = owners.Length - _targets.Sum();
        foreach (var node in Enumerable.Range(0, loads.Length).OrderByDescending(node => loads[node] % replicas)
            .ThenByDescending(node => _firsts[node].Count - _targets[node]).Take(missing))
        {
            _targets[node]++;
        }
    }

    /// <summary>Moves the chosen primaries to the front of the lists.</summary>
    public void Balance()
    {
        for (var node = 0; node < _firsts.Length; node++)
        {
            while (_firsts[node].Count > _targets[node] && TakeOneFrom(node))
            {
            }
        }
    }

    private bool TakeOneFrom(int node)
    {
        var first = Enumerable.Range(0, _firsts.Length)
            .SelectMany(to => Swaps(node, to).Take(1).Select(partition => new SwapChain.Link(partition, node, to)));
        var chain = SwapChain.Find(_firsts.Length, first, to => _firsts[to].Count < _targets[to], Swaps);
        foreach (var link in chain)
        {
            var owners = _owners[link.Partition];
            owners.Remove(link.To);
            owners.Insert(0, link.To);
            var index = _firsts[link.From].IndexOf(link.Partition);
            _firsts[link.From].RemoveAt(index);
            for (var other = 0; other < _firsts.Length; other++)
            {
                if (_skipped[link.From, other] > index) _skipped[link.From, other]--;
            }

            _firsts[link.To].Add(link.Partition);
        }

        return chain.Count > 0;
    }

    private IEnumerable<int> Swaps(int from, int to)
    {
        if (from == to) yield break;
        var (firsts, isNone) = (_firsts[from], true);
        for (var index = _skipped[from, to]; index < firsts.Count; index++)
        {
            if (!_owners[firsts[index]].Contains(to)) continue;
            if (isNone) _skipped[from, to] = index;
            isNone = false;
            yield return firsts[index];
        }

        if (isNone) _skipped[from, to] = firsts.Count;
    }
}
