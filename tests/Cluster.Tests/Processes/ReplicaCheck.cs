using System.Diagnostics;
using System.Text.Json;

namespace AkkaKv.Cluster.Tests;

/// <summary>Compares the stored records of a key's owners, without triggering read repair.</summary>
internal static class ReplicaCheck
{
    /// <summary>Waits until the owners agree on every key. Only a difference that is observed after the limit is a failure.</summary>
    public static Task UntilOwnersAgreeAsync(HttpClient http, Uri node, IEnumerable<string> keys, TimeSpan limit)
    {
        var watch = Stopwatch.StartNew();
        return Parallel.ForEachAsync(keys, new ParallelOptions { MaxDegreeOfParallelism = 8 }, async (key, stop) =>
            await Eventually.HoldsAsync(limit - watch.Elapsed, async () =>
            {
                using var response = JsonDocument.Parse(await http.GetStringAsync(new Uri(node, $"/cluster/explain?key={key}"), stop));
                return response.RootElement.GetProperty("ownersAgree").GetBoolean();
            }, $"the owners of {key} have the same record"));
    }
}
