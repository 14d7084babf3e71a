using System.Text;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Combines the members' reports of an index. Pure.</summary>
internal static class IndexSummary
{
    /// <param name="ring">The ring.</param>
    /// <param name="index">One of its indexes.</param>
    /// <param name="reports">For each reachable member, its latest report; null if it has not reported yet.</param>
    public static IndexInfo Of(Ring ring, FieldIndex index, IReadOnlyDictionary<ReplicaId, IReadOnlyList<LocalIndexInfo>?> reports)
    {
        // A member that reports without this index has yet to receive the ring, and would reject its queries.
        var parts = reports.Where(report => report.Value is not null)
            .ToDictionary(report => report.Key, report => report.Value!.FirstOrDefault(part => part.Id == index.Id));
        var quorums = ring.OwnerLists.SelectMany(list => list.Owners.GroupBy(ring.DataCenterOf, owner => owner.ReplicaId));
        return new IndexInfo
        {
            Name = index.Name,
            Prefix = Encoding.UTF8.GetString(index.Prefix.AsSpan()),
            Path = index.Path.ToString(),
            IsReady = parts.Values.All(part => part is not null) && quorums.All(IsBuilt),
            Progress = Math.Floor(1_000 * parts.Values.Select(part => part?.Progress ?? 0).DefaultIfEmpty().Average()) / 1_000,
            Bytes = parts.Values.Sum(part => part?.Bytes ?? 0),
            Building = [.. parts.Keys.Where(member => !IsComplete(member)).Select(ring.NameOf).Order(StringComparer.Ordinal)],
        };

        bool IsComplete(ReplicaId member) => parts.GetValueOrDefault(member) is { Progress: >= 1 };

        // Members that are down have findings of their own, and do not make a built index unready.
        bool IsBuilt(IEnumerable<ReplicaId> owners) =>
            owners.Count(IsComplete) >= Math.Min(ring.Document.ReadQuorum, owners.Count(reports.ContainsKey));
    }

    /// <summary>Describes a build, as a sentence.</summary>
    public static string Describe(IndexInfo index)
    {
        var members = index.Building.Count is > 0 and <= 3 ? $" on {Phrases.List(index.Building)}" : "";
        return FormattableString.Invariant($"The index {index.Name} is being built{members}; {Math.Floor(100 * index.Progress)}% is done.");
    }

    public static IEnumerable<Finding> FindingsOf(ClusterView view) =>
        from index in view.Indexes
        where index.Building.Count > 0
        select new Finding(
            "index-building", index.Name, Describe(index),
            $"No action is needed. {(index.IsReady ? "Queries use the other replicas" : "Its queries fail until it is ready")}.");
}
