using System.Collections.Immutable;

namespace AkkaKv.Simulation.Tests;

/// <summary>
/// Computes the minimum number of replica moves from one assignment to any assignment with the same node loads and rack spread as a second
/// one. This is a minimum-cost flow from partitions through racks to nodes, solved from the second assignment by canceling negative cycles
/// (Klein, 1967). It shares no code with the planner that it evaluates.
/// </summary>
internal sealed class LeastMoves
{
    private readonly int _partitions;
    private readonly int _racks;
    private readonly int[] _rackOf;
    private readonly int _least;
    private readonly int _most;
    private readonly bool[,] _had;
    private readonly bool[,] _has;
    private readonly int[,] _onRack;

    private LeastMoves(ImmutableArray<ImmutableArray<int>> before, ImmutableArray<ImmutableArray<int>> after, int[] rackOf, int replicas)
    {
        _partitions = after.Length;
        _rackOf = rackOf;
        _racks = after.SelectMany(owners => owners).Select(node => rackOf[node]).Distinct().Count();
        // Use distinct racks if there are at least as many racks as replicas. Otherwise put at least one replica on each rack.
        (_least, _most) = _racks >= replicas ? (0, 1) : (1, replicas - _racks + 1);
        _had = new bool[_partitions, rackOf.Length];
        _has = new bool[_partitions, rackOf.Length];
        _onRack = new int[_partitions, rackOf.Max() + 1];
        for (var partition = 0; partition < _partitions; partition++)
        {
            foreach (var node in before[partition]) _had[partition, node] = true;
            foreach (var node in after[partition])
            {
                _has[partition, node] = true;
                _onRack[partition, rackOf[node]]++;
            }
        }
    }

    /// <summary>Returns the minimum number of moves.</summary>
    /// <param name="before">The current owners of each partition.</param>
    /// <param name="after">An assignment with the target loads.</param>
    /// <param name="rackOf">The rack of each node, numbered from 0.</param>
    /// <param name="replicas">The number of replicas per partition.</param>
    public static int Between(ImmutableArray<ImmutableArray<int>> before, ImmutableArray<ImmutableArray<int>> after, int[] rackOf, int replicas)
    {
        var flow = new LeastMoves(before, after, rackOf, replicas);
        while (flow.Cycle() is { Count: > 0 } cycle) flow.Cancel(cycle);
        return (from partition in Enumerable.Range(0, flow._partitions)
                from node in Enumerable.Range(0, rackOf.Length)
                where flow._has[partition, node] && !flow._had[partition, node]
                select node).Count();
    }

    private int PlaceOf(int partition, int rack) => _partitions + partition * _onRack.GetLength(1) + rack;

    private int PlaceOf(int node) => _partitions * (1 + _onRack.GetLength(1)) + node;

    private void Cancel(List<int> cycle)
    {
        for (var i = 0; i < cycle.Count; i++)
        {
            var (from, to) = (cycle[i], cycle[(i + 1) % cycle.Count]);
            var (rackPlace, other) = from >= _partitions && from < PlaceOf(0) ? (from, to) : (to, from);
            var (partition, rack) = Math.DivRem(rackPlace - _partitions, _onRack.GetLength(1));
            if (other < _partitions) _onRack[partition, rack] += rackPlace == to ? 1 : -1;
            else _has[partition, other - PlaceOf(0)] = rackPlace == from;
        }
    }

    /// <summary>Finds a cycle of changes that reduces the moves (Bellman-Ford). There is none if the assignment is optimal.</summary>
    private List<int> Cycle()
    {
        var distance = new int[PlaceOf(_rackOf.Length)];
        var before = new int[distance.Length];
        Array.Fill(before, -1);
        var isShorter = true;
        while (isShorter)
        {
            isShorter = false;
            for (var partition = 0; partition < _partitions; partition++)
            {
                for (var node = 0; node < _rackOf.Length; node++)
                {
                    var rack = PlaceOf(partition, _rackOf[node]);
                    var worth = _had[partition, node] ? 1 : 0;
                    if (_has[partition, node]) Go(PlaceOf(node), rack, worth);
                    else Go(rack, PlaceOf(node), -worth);
                    if (_onRack[partition, _rackOf[node]] < _most) Go(partition, rack, 0);
                    if (_onRack[partition, _rackOf[node]] > _least) Go(rack, partition, 0);
                }
            }

            if (isShorter && CycleIn(before) is { Count: > 0 } cycle) return cycle;
        }

        return [];

        void Go(int from, int to, int cost)
        {
            if (distance[from] + cost >= distance[to]) return;
            (distance[to], before[to], isShorter) = (distance[from] + cost, from, true);
        }
    }

    private static List<int> CycleIn(int[] before)
    {
        var seenFrom = new int[before.Length];
        for (var start = 0; start < before.Length; start++)
        {
            var place = start;
            for (; place >= 0 && seenFrom[place] == 0; place = before[place]) seenFrom[place] = start + 1;
            if (place < 0 || seenFrom[place] != start + 1) continue;
            List<int> cycle = [place];
            for (var next = before[place]; next != place; next = before[next]) cycle.Add(next);
            cycle.Reverse();
            return cycle;
        }

        return [];
    }
}
