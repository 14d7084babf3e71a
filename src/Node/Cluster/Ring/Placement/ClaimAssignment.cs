namespace AkkaKv.Node;

/// <summary>
/// Assigns the partitions of one data center to its nodes. Each partition gets N distinct nodes, on distinct racks if there are enough.
/// Each node gets exactly its target number of partitions, and as few partitions as possible move from their current owners.
/// </summary>
/// <remarks>
/// <para>Current owners stay where the rules allow. Free slots go to the nodes that are furthest below their targets. Ties are broken in a
/// pseudo-random order that varies by partition, so each node shares its keys with many others and no single node absorbs the whole load of
/// a failed one.</para>
/// <para>If only nodes that have reached their targets fit a free slot, a chain of swaps (<see cref="SwapChain"/>) frees capacity. Chains
/// of partitions assigned in this run are preferred, because they move no additional data. Finally, cycles of swaps undo unnecessary moves
/// (<see cref="SwapCycle"/>).</para>
/// <para>Invariant: no partition ever violates the rack constraint, and every partition can always be completed.</para>
/// </remarks>
internal sealed class ClaimAssignment
{
    private readonly IReadOnlyList<ClaimNode> _nodes;
    private readonly int _replicas;
    private readonly int _racks;
    private readonly int[] _targets;
    private readonly List<int>[] _owners;
    private readonly List<int>[] _held;
    private readonly int[] _rackLeft;

    // Indexed by [from, to]: how many leading entries in the first node's partition list the second node cannot take. Without this, every
    // swap search would examine the same partitions again.
    private readonly int[,] _skipped;

    // The current owners. Keeping one of these assignments moves no data.
    private readonly HashSet<(int Partition, int Node)> _presentOwners = [];

    /// <summary>
    /// Starts from the current owners in <paramref name="kept"/>, as far as the rules allow. Nodes are identified by their indexes in
    /// <paramref name="nodes"/>.
    /// </summary>
    public ClaimAssignment(IReadOnlyList<ClaimNode> nodes, int replicas, IReadOnlyList<IReadOnlyList<int>> kept)
    {
        _nodes = nodes;
        _replicas = replicas;
        _racks = nodes.Max(node => node.Rack) + 1;
        _owners = [.. kept.Select(_ => new List<int>(replicas))];
        _held = [.. nodes.Select(_ => new List<int>())];
        _rackLeft = new int[_racks];
        _skipped = new int[nodes.Count, nodes.Count];
        for (var partition = 0; partition < kept.Count; partition++)
        {
            foreach (var node in kept[partition])
            {
                _presentOwners.Add((partition, node));
                if (Fits(partition, -1, node)) Apply(new SwapChain.Link(partition, -1, node));
            }
        }

        _targets = ClaimTargets.Of(nodes, kept.Count, replicas, [.. _held.Select(partitions => partitions.Count)]);
    }

    /// <summary>Assigns all partitions.</summary>
    /// <returns>For each partition, indexes into the node list, with the primary owner first.</returns>
    public IReadOnlyList<IReadOnlyList<int>> Run()
    {
        for (var rack = 0; rack < _racks; rack++)
            _rackLeft[rack] = Enumerable.Range(0, _nodes.Count).Where(node => _nodes[node].Rack == rack).Sum(Lacks);
        for (var partition = 0; partition < _owners.Length; partition++)
        {
            while (_owners[partition].Count < _replicas) Fill(partition);
        }

        for (var node = 0; node < _nodes.Count; node++)
        {
            while (Lacks(node) < 0 && TakeOneFrom(node))
            {
            }
        }

        UndoMoves();
        new FirstOwners(_owners, [.. _held.Select(partitions => partitions.Count)]).Balance();
        return _owners;
    }

    private int Lacks(int node) => _targets[node] - _held[node].Count;

    private void Fill(int partition)
    {
        var candidates = Enumerable.Range(0, _nodes.Count).Where(node => Fits(partition, -1, node)).ToList();
        var left = _owners.Length - partition;
        var best = candidates.Where(node => Lacks(node) > 0)
            .DefaultIfEmpty(-1)
            .MaxBy(
                node => node < 0 ? default : (MustBeIn(node, left), (Lacks(node) - Mix(partition, _nodes[node].Place)) / _targets[node]));
        if (best >= 0)
        {
            Apply(new SwapChain.Link(partition, -1, best));
            _rackLeft[_nodes[best].Rack]--;
            return;
        }

        var chain = Chain(candidates.Select(node => new SwapChain.Link(partition, -1, node)));
        if (chain.Count == 0)
        {
            // One node exceeds its target. This is corrected after all slots are filled.
            chain = [new SwapChain.Link(partition, -1, candidates.MinBy(node => (double)(_held[node].Count + 1) / _nodes[node].Weight))];
        }

        foreach (var link in chain) Apply(link);
        _rackLeft[_nodes[chain[^1].To].Rack]--;
    }

    /// <summary>True if the node or its rack needs all remaining partitions to reach its target.</summary>
    private bool MustBeIn(int node, int left) => Lacks(node) >= left || (_racks >= _replicas && _rackLeft[_nodes[node].Rack] >= left);

    /// <summary>Takes a partition from a node that exceeds its target. Returns false if no chain of swaps allows it.</summary>
    private bool TakeOneFrom(int node)
    {
        var first = Enumerable.Range(0, _nodes.Count).OrderByDescending(Lacks)
            .SelectMany(to => Swaps(node, to).Take(1).Select(partition => new SwapChain.Link(partition, node, to)));
        var chain = Chain(first);
        foreach (var link in chain) Apply(link);
        return chain.Count > 0;
    }

    /// <summary>
    /// Undoes unnecessary moves by applying swap cycles until none reduces the move count. Every node keeps its partition count.
    /// </summary>
    private void UndoMoves()
    {
        if (_presentOwners.Count == 0) return;
        var partitions = new int[_nodes.Count, _nodes.Count];
        var costs = new int[_nodes.Count, _nodes.Count];
        for (var node = 0; node < _nodes.Count; node++) FindCheapestSwaps(node);
        while (SwapCycle.Find(costs) is { Count: > 0 } cycle)
        {
            var done = new List<SwapChain.Link>();
            for (var index = 0; index < cycle.Count; index++)
            {
                var (from, to) = (cycle[index], cycle[(index + 1) % cycle.Count]);
                if (Fits(partitions[from, to], from, to))
                {
                    done.Add(new SwapChain.Link(partitions[from, to], from, to));
                    Apply(done[^1]);
                    continue;
                }

                // Another swap of this cycle changed the same partition, and the rules do not allow both. Undo the cycle and exclude this
                // swap.
                for (var last = done.Count - 1; last >= 0; last--)
                    Apply(new SwapChain.Link(done[last].Partition, done[last].To, done[last].From));
                done.Clear();
                costs[from, to] = SwapCycle.None;
                break;
            }

            var affected = done.SelectMany(link => _owners[link.Partition]).Concat(done.Select(link => link.From)).Distinct().ToList();
            foreach (var node in affected) FindCheapestSwaps(node);
        }

        // Finds the cheapest swap by which each other node can replace this one.
        void FindCheapestSwaps(int from)
        {
            for (var to = 0; to < _nodes.Count; to++) costs[from, to] = SwapCycle.None;
            foreach (var partition in _held[from])
            {
                var loss = _presentOwners.Contains((partition, from)) ? 1 : 0;
                for (var to = 0; to < _nodes.Count; to++)
                {
                    var cost = loss - (_presentOwners.Contains((partition, to)) ? 1 : 0);
                    if (cost < costs[from, to] && Fits(partition, from, to)) (costs[from, to], partitions[from, to]) = (cost, partition);
                }
            }
        }
    }

    /// <param name="first">
    /// The possible first links. They are evaluated only up to the first one that is a complete chain by itself.
    /// </param>
    private IReadOnlyList<SwapChain.Link> Chain(IEnumerable<SwapChain.Link> first)
    {
        IEnumerable<int> NewlyAssigned(int from, int to) => Swaps(from, to).Where(partition => !_presentOwners.Contains((partition, from)));
        var free = SwapChain.Find(_nodes.Count, first, node => Lacks(node) > 0, NewlyAssigned);
        return free.Count > 0 ? free : SwapChain.Find(_nodes.Count, first, node => Lacks(node) > 0, Swaps);
    }

    private IEnumerable<int> Swaps(int from, int to)
    {
        var (held, isFirst) = (_held[from], true);
        for (var index = _skipped[from, to]; index < held.Count; index++)
        {
            if (!Fits(held[index], from, to)) continue;
            if (isFirst) _skipped[from, to] = index;
            isFirst = false;
            yield return held[index];
        }

        if (isFirst) _skipped[from, to] = held.Count;
    }

    /// <summary>True if a node may replace an owner of a partition, or be added as an owner if <paramref name="instead"/> is -1.</summary>
    private bool Fits(int partition, int instead, int node)
    {
        var owners = _owners[partition];
        if (owners.Count == _replicas && instead < 0) return false;
        var rack = _nodes[node].Rack;
        var isRackTaken = false;
        foreach (var owner in owners)
        {
            if (owner == node) return false;
            isRackTaken |= owner != instead && _nodes[owner].Rack == rack;
        }

        if (_racks >= _replicas) return !isRackTaken;
        var count = owners.Count + (instead < 0 ? 1 : 0);
        return !isRackTaken || _racks - RacksOf(owners, instead) <= _replicas - count;
    }

    private int RacksOf(List<int> owners, int without)
    {
        var count = 0;
        for (var index = 0; index < owners.Count; index++)
        {
            var isNew = owners[index] != without;
            for (var before = 0; isNew && before < index; before++)
                isNew = owners[before] == without || _nodes[owners[before]].Rack != _nodes[owners[index]].Rack;
            if (isNew) count++;
        }

        return count;
    }

    private void Apply(SwapChain.Link link)
    {
        if (link.From < 0)
        {
            _owners[link.Partition].Add(link.To);
        }
        else
        {
            _owners[link.Partition][_owners[link.Partition].IndexOf(link.From)] = link.To;
            var index = _held[link.From].IndexOf(link.Partition);
            _held[link.From].RemoveAt(index);
            for (var node = 0; node < _nodes.Count; node++)
            {
                if (_skipped[link.From, node] > index) _skipped[link.From, node]--;
            }
        }

        _held[link.To].Add(link.Partition);
        ResetSkips(link.Partition);
    }

    /// <summary>After a partition's owners change, nodes that were skipped for it may be eligible again.</summary>
    private void ResetSkips(int partition)
    {
        var owners = _owners[partition];
        foreach (var owner in owners)
        {
            var index = -1;
            for (var node = 0; node < _nodes.Count; node++)
            {
                if (_skipped[owner, node] == 0 || owners.Contains(node)) continue;
                if (index < 0) index = _held[owner].IndexOf(partition);
                _skipped[owner, node] = Math.Min(_skipped[owner, node], index);
            }
        }
    }

    /// <summary>
    /// A pseudo-random number in [0, 1) that is the same on every machine (the SplitMix64 finalizer; Steele et al., 2014).
    /// Without it, nodes with equal targets would always be assigned together and share all their keys.
    /// </summary>
    private static double Mix(int partition, int index)
    {
        var mixed = ((ulong)(uint)partition << 32 | (uint)index) + 0x9E3779B97F4A7C15;
        mixed = (mixed ^ mixed >> 30) * 0xBF58476D1CE4E5B9;
        mixed = (mixed ^ mixed >> 27) * 0x94D049BB133111EB;
        return ((mixed ^ mixed >> 31) >> 11) * (1.0 / (1UL << 53));
    }
}
