namespace AkkaKv.Node;

/// <summary>
/// Measures a <em>cell</em>: nodes of one data center that share partitions only with each other. Nodes are indexes into the data center's
/// list. Pure.
/// </summary>
internal sealed class CellRules(IReadOnlyList<ClaimNode> nodes, int replicas)
{
    public const int PeerLimit = 10;

    /// <summary>A load per weight at which rounding does not matter, because all usual replica counts divide it.</summary>
    private const double ExactLoad = 5_040;

    private readonly int _racks = nodes.Max(node => node.Rack) + 1;

    public IReadOnlyList<ClaimNode> Nodes => nodes;

    /// <summary>True if every rack holds exactly one replica, so that a cell needs the same weight on each.</summary>
    public bool NeedsEqualRacks => _racks == replicas;

    private bool HasDistinctRacks => _racks >= replicas;

    /// <summary>True if no node of a cell can get too many peers. With many replicas, the limit leaves room to split a cell.</summary>
    public bool IsSmall(IReadOnlyCollection<int> cell)
    {
        if (replicas == 1 || cell.Count == 0) return true;
        var strangers = HasDistinctRacks ? cell.CountBy(node => nodes[node].Rack).Min(rack => rack.Value) : 1;
        return cell.Count - strangers <= Math.Max(PeerLimit, 2 * (replicas - 1));
    }

    /// <summary>The number of partitions that a cell can hold, if no node gets more than a load for each unit of its weight.</summary>
    public long CapacityOf(IReadOnlyCollection<int> cell, double loadPerWeight = ExactLoad)
    {
        var rooms = cell.Select(node => (nodes[node].Rack, Room: (long)((loadPerWeight * nodes[node].Weight) + 1e-9))).ToArray();
        var low = 0L;
        var high = rooms.Sum(node => node.Room) / replicas;
        if (CanHold(rooms, high)) return high;
        while (low < high)
        {
            var middle = (low + high + 1) / 2;
            if (CanHold(rooms, middle)) low = middle;
            else high = middle - 1;
        }

        return low;
    }

    /// <summary>Brackets the lowest load per weight at which cells can hold a number of partitions together.</summary>
    public (double TooLow, double Enough) FindLoad(IReadOnlyList<List<int>> cells, int partitions)
    {
        var tooLow = 0.0;
        var enough = (double)partitions;
        // Weights are at most 1,000, so two loads at which a capacity changes differ by more than this.
        while (enough - tooLow > 1e-7)
        {
            var middle = (tooLow + enough) / 2;
            if (cells.Sum(cell => CapacityOf(cell, middle)) >= partitions) enough = middle;
            else tooLow = middle;
        }

        return (tooLow, enough);
    }

    /// <summary>The same conditions as those of <see cref="ClaimTargets"/>.</summary>
    private bool CanHold((int Rack, long Room)[] rooms, long partitions)
    {
        var byRack = new long[_racks];
        foreach (var (rack, room) in rooms) byRack[rack] += Math.Min(room, partitions);
        var total = 0L;
        foreach (var room in byRack)
        {
            if (!HasDistinctRacks && room < partitions) return false;
            total += HasDistinctRacks ? Math.Min(room, partitions) : room;
        }

        return total >= partitions * replicas;
    }
}
