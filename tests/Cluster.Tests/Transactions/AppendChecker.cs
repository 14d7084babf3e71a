namespace AkkaKv.Cluster.Tests;

/// <summary>A transaction that has read some lists, and then appended its ID to some.</summary>
/// <param name="Id">A unique positive number.</param>
/// <param name="Invoked">When it was sent.</param>
/// <param name="Completed">When it was acknowledged; null if its outcome is unknown.</param>
/// <param name="Reads">The lists that it has read.</param>
/// <param name="Appends">The keys of the lists that it appends to.</param>
internal sealed record AppendCall(int Id, long Invoked, long? Completed, Dictionary<string, int[]> Reads, params string[] Appends);

/// <summary>Checks a list-append history for strict serializability, as Elle does (Kingsbury and Alvaro, 2020).</summary>
/// <remarks>A final list shows the order of its writes, and a read shows its place in that order. These dependencies must have no cycle.</remarks>
internal static class AppendChecker
{
    /// <summary>Returns the violation, or null. The history omits the transactions that have certainly failed.</summary>
    public static string? Check(IEnumerable<AppendCall> history, Dictionary<string, int[]> final)
    {
        var appended = final.SelectMany(list => list.Value.Select(id => (list.Key, Id: id))).ToLookup(pair => pair.Id, pair => pair.Key);
        var committed = history.Where(call => call.Completed is not null || appended.Contains(call.Id)).ToList();
        if (appended.Select(keys => keys.Key).Except(committed.Select(call => call.Id)).FirstOrDefault() is > 0 and var failed)
            return $"Transaction {failed} failed, but took effect.";

        // Write-write edges, then write-read and read-write edges.
        List<(int From, int To)> edges = [.. final.Values.SelectMany(list => list.Zip(list.Skip(1)))];
        foreach (var call in committed)
        {
            if (!appended[call.Id].Order().SequenceEqual(call.Appends.Order())) return $"Transaction {call.Id} did not append exactly once to each list.";
            foreach (var (key, read) in call.Reads)
            {
                var list = final[key];
                if (!list.AsSpan().StartsWith(read)) return $"Transaction {call.Id} read a value of {key} that is not a prefix of the final one.";
                if (read.Length > 0) edges.Add((read[^1], call.Id));
                if (read.Length < list.Length && list[read.Length] != call.Id) edges.Add((call.Id, list[read.Length]));
            }
        }

        return FindCycle([.. edges, .. RealTimeEdges(committed)]) is { } cycle ? $"These transactions form a cycle: {string.Join(", ", cycle)}." : null;
    }

    /// <summary>Each moment is a vertex with a negative number, which keeps the number of edges linear.</summary>
    private static IEnumerable<(int, int)> RealTimeEdges(List<AppendCall> calls) => calls
        .SelectMany(call => new[] { (Time: call.Invoked, IsEnd: false, call.Id), (Time: call.Completed ?? long.MaxValue, IsEnd: true, call.Id) })
        .Order()
        .SelectMany((moment, index) => new[] { (~index, ~(index + 1)), moment.IsEnd ? (moment.Id, ~index) : (~index, moment.Id) });

    private static IEnumerable<int>? FindCycle(List<(int From, int To)> edges)
    {
        var (successors, incoming) = (edges.ToLookup(edge => edge.From, edge => edge.To), edges.CountBy(edge => edge.To).ToDictionary());
        var ready = new Queue<int>(successors.Select(group => group.Key).Except(incoming.Keys));
        while (ready.TryDequeue(out var vertex))
        {
            foreach (var next in successors[vertex])
            {
                if (--incoming[next] == 0 && incoming.Remove(next)) ready.Enqueue(next);
            }
        }

        if (incoming.Count == 0) return null;

        // Every remaining vertex has a remaining predecessor, so walking backward reaches a cycle.
        var (predecessors, path, current) = (edges.ToLookup(edge => edge.To, edge => edge.From), new List<int>(), incoming.Keys.First());
        for (var seen = new HashSet<int>(); seen.Add(current); current = predecessors[current].First(incoming.ContainsKey)) path.Add(current);
        return path.SkipWhile(vertex => vertex != current).Where(vertex => vertex > 0).Reverse();
    }
}
