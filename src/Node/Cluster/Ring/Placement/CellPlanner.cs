namespace AkkaKv.Node;

/// <summary>Divides the nodes of a data center into cells (<see cref="CellRules"/>), starting from the current ones. Pure.</summary>
/// <remarks>
/// Two failures cost a majority only if the nodes share a partition, so small cells make that rare (Cidon et al., "Copysets", 2013). The
/// ring does not store cells. They follow from its owners, so the ring of an earlier release is usually one large cell, and stays so.
/// </remarks>
internal sealed class CellPlanner(CellRules rules, SharedPartitions shared)
{
    public List<List<int>> Plan(int partitions, CellMode mode)
    {
        List<int> all = [.. Enumerable.Range(0, rules.Nodes.Count)];
        if (mode == CellMode.Ignore || rules.IsSmall(all)) return [all];

        var cells = shared.FindCells().FindAll(cell => rules.CapacityOf(cell) > 0);
        var exempt = mode == CellMode.Regroup ? [] : cells.FindAll(cell => !rules.IsSmall(cell));
        if (cells.Count == 0) cells.Add([]);
        foreach (var node in all.Except(cells.SelectMany(cell => cell)).ToList()) cells.MaxBy(cell => FitOf(node, cell))!.Add(node);
        cells = [.. cells.SelectMany(cell => exempt.Contains(cell) ? [cell] : Split(cell))];
        new CellBalancer(rules, cells, partitions).Run();
        foreach (var cell in cells) cell.Sort();
        return cells;
    }

    /// <summary>A new node goes where it adds the most capacity, or will do so once the other racks have grown too.</summary>
    private (long Gain, int RackDeficit, bool StaysSmall, int Shared, int Room) FitOf(int node, List<int> cell)
    {
        List<int> grown = [.. cell, node];
        var heaviestRack = grown.Max(member => WeightOnRackOf(member, cell));
        var deficit = rules.NeedsEqualRacks ? heaviestRack - WeightOnRackOf(node, cell) : 0;
        return (rules.CapacityOf(grown) - rules.CapacityOf(cell), deficit, rules.IsSmall(grown), shared.Between(node, cell), -cell.Count);
    }

    private List<List<int>> Split(List<int> cell)
    {
        List<List<int>> parts = [cell];
        while (!parts.TrueForAll(rules.IsSmall)) parts = Deal(cell, parts.Count + 1);
        var hasImproved = true;
        while (hasImproved)
        {
            hasImproved = false;
            for (var index = 0; index < parts.Count; index++)
            {
                foreach (var other in parts.Skip(index + 1)) hasImproved |= ReunitePeers(parts[index], other);
            }
        }

        return parts;
    }

    /// <summary>Spreads the weight of each rack evenly.</summary>
    private List<List<int>> Deal(List<int> cell, int count)
    {
        List<List<int>> parts = [.. Enumerable.Range(0, count).Select(_ => new List<int>())];
        foreach (var node in cell.OrderBy(node => (rules.Nodes[node].Rack, -rules.Nodes[node].Weight, node)))
            parts.MinBy(part => (WeightOnRackOf(node, part), rules.NeedsEqualRacks ? 0 : part.Count))!.Add(node);
        return parts;
    }

    /// <summary>Swaps nodes so that fewer partitions span both cells (Kernighan and Lin, 1970). Returns false if none did.</summary>
    private bool ReunitePeers(List<int> left, List<int> right)
    {
        var hasSwapped = false;
        for (var i = 0; i < left.Count; i++)
        {
            for (var j = 0; j < right.Count; j++)
            {
                var joined = shared.Between(left[i], right) + shared.Between(right[j], left) - (2 * shared.Between(left[i], right[j]));
                if (joined <= shared.Between(left[i], left) + shared.Between(right[j], right)) continue;
                var capacity = rules.CapacityOf(left) + rules.CapacityOf(right);
                (left[i], right[j]) = (right[j], left[i]);
                var isValid = rules.IsSmall(left) && rules.IsSmall(right) && rules.CapacityOf(left) + rules.CapacityOf(right) >= capacity;
                if (isValid) hasSwapped = true;
                else (left[i], right[j]) = (right[j], left[i]);
            }
        }

        return hasSwapped;
    }

    private int WeightOnRackOf(int node, List<int> cell) =>
        cell.Where(other => rules.Nodes[other].Rack == rules.Nodes[node].Rack).Sum(other => rules.Nodes[other].Weight);
}
