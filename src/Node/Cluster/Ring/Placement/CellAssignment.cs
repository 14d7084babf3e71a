using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Divides a data center's partitions among its cells, and runs a <see cref="ClaimAssignment"/> in each. Pure.</summary>
/// <param name="rules">The data center.</param>
/// <param name="cells">Its cells, which contain every node once.</param>
/// <param name="replicas">N.</param>
/// <param name="kept">The current owners of each partition that may stay.</param>
internal sealed class CellAssignment(CellRules rules, List<List<int>> cells, int replicas, IReadOnlyList<IReadOnlyList<int>> kept)
{
    /// <summary>The partitions of each cell.</summary>
    private readonly SortedSet<int>[] _held = [.. cells.Select(_ => new SortedSet<int>())];

    private IEnumerable<int> CellIndexes => Enumerable.Range(0, cells.Count);

    /// <inheritdoc cref="ClaimAssignment.Run"/>
    public IReadOnlyList<IReadOnlyList<int>> Run()
    {
        if (cells.Count == 1) return new ClaimAssignment(rules.Nodes, replicas, kept).Run();
        Divide();
        var owners = new IReadOnlyList<int>[kept.Count];
        foreach (var cell in CellIndexes.Where(cell => _held[cell].Count > 0))
        {
            var assignment = new ClaimAssignment(NodesOf(cell), replicas, [.. _held[cell].Select(partition => KeptIn(cell, partition))]);
            foreach (var (partition, members) in _held[cell].Zip(assignment.Run()))
                owners[partition] = [.. members.Select(member => cells[cell][member])];
        }

        return owners;
    }

    private void Divide()
    {
        List<int> unassigned = [];
        for (var partition = 0; partition < kept.Count; partition++)
        {
            if (kept[partition].Count == 0) unassigned.Add(partition);
            else AddToClosest(partition, CellIndexes);
        }

        var quotas = FindQuotas();
        foreach (var cell in CellIndexes) unassigned.AddRange(Release(cell, quotas[cell]));
        foreach (var partition in unassigned) AddToClosest(partition, CellIndexes.Where(cell => _held[cell].Count < quotas[cell]));
        Invariant.Assert(_held.Select(partitions => partitions.Count).SequenceEqual(quotas));
    }

    private void AddToClosest(int partition, IEnumerable<int> candidates) =>
        _held[candidates.MaxBy(cell => kept[partition].Count(cells[cell].Contains))].Add(partition);

    /// <summary>Minimizes the highest load per weight. Within that, cells keep their number of partitions.</summary>
    private int[] FindQuotas()
    {
        var (tooLow, enough) = rules.FindLoad(cells, kept.Count);
        int[] quotas = [.. cells.Select(cell => (int)rules.CapacityOf(cell, tooLow))];
        long[] limits = [.. cells.Select(cell => rules.CapacityOf(cell, enough))];
        for (var missing = kept.Count - quotas.Sum(); missing > 0; missing--)
        {
            var open = CellIndexes.Where(cell => quotas[cell] < limits[cell]);
            quotas[open.MaxBy(cell => (quotas[cell] < _held[cell].Count, limits[cell] - quotas[cell]))]++;
        }

        return quotas;
    }

    /// <summary>Takes away a cell's surplus. It prefers the partitions whose owners would have to give one up in any case.</summary>
    private List<int> Release(int cell, int quota)
    {
        List<int> released = [];
        if (_held[cell].Count <= quota) return released;
        var groups = _held[cell].GroupBy(partition => string.Join(',', KeptIn(cell, partition).Order()))
            .Select(alike => (Owners: KeptIn(cell, alike.First()), Partitions: new Stack<int>(alike))).ToList();
        var loads = new int[cells[cell].Count];
        foreach (var owner in _held[cell].SelectMany(partition => KeptIn(cell, partition))) loads[owner]++;
        var targets = ClaimTargets.Of(NodesOf(cell), quota, replicas, loads);
        while (_held[cell].Count > quota)
        {
            var (owners, partitions) = groups.Where(group => group.Partitions.Count > 0).MinBy(group => CostOfReleasing(group.Owners));
            foreach (var owner in owners) loads[owner]--;
            released.Add(partitions.Pop());
            _held[cell].Remove(released[^1]);
        }

        return released;

        (int Moves, int Owners, int Deficit) CostOfReleasing(List<int> owners) =>
            (owners.Count(owner => loads[owner] <= targets[owner]), owners.Count, owners.Sum(owner => targets[owner] - loads[owner]));
    }

    /// <summary>A partition's current owners in a cell, as indexes into that cell.</summary>
    private List<int> KeptIn(int cell, int partition) =>
        [.. kept[partition].Select(node => cells[cell].IndexOf(node)).Where(member => member >= 0)];

    /// <summary>The nodes of a cell, with its racks numbered from 0.</summary>
    private List<ClaimNode> NodesOf(int cell)
    {
        var nodes = cells[cell].ConvertAll(node => rules.Nodes[node]);
        var racks = nodes.Select(node => node.Rack).Distinct().ToList();
        return nodes.ConvertAll(node => node with { Rack = racks.IndexOf(node.Rack) });
    }
}
