using System.Globalization;

namespace AkkaKv.Benchmarks;

/// <summary>A workload that runs against every system.</summary>
/// <param name="Name">The name in the report.</param>
/// <param name="WriteShare">The fraction of writes, from 0 to 1.</param>
/// <param name="W">The write quorum.</param>
/// <param name="R">The read quorum.</param>
/// <param name="Concurrency">The number of requests in flight.</param>
/// <param name="TakesFewer">Whether a system with too few connections runs at lower concurrency instead of being skipped.</param>
/// <param name="IsAtHalfLoad">Runs at a fixed rate: by default, half of the peak throughput for the same request mix.</param>
/// <param name="IsSkewed">Chooses keys from a Zipf distribution.</param>
/// <param name="IsOneRow">Sends every request to the same key.</param>
internal sealed record ClusterWorkload(
    string Name, double WriteShare, int W, int R, int Concurrency, bool TakesFewer = false, bool IsAtHalfLoad = false, bool IsSkewed = false,
    bool IsOneRow = false)
{
    public RequestMix Mix => new(WriteShare, W, R, IsSkewed, IsOneRow);
}

/// <summary>The requests that a workload sends, regardless of its concurrency or rate.</summary>
internal readonly record struct RequestMix(double WriteShare, int W, int R, bool IsSkewed, bool IsOneRow);

internal static class ClusterWorkloads
{
    /// <summary>The connection count for clients that send one request at a time per connection.</summary>
    public const int PlainConnections = 64;

    private const int Quorum = 2;

    /// <summary>Runs first and is not reported. It opens connections and lets the JIT compile the hot paths.</summary>
    public static ClusterWorkload WarmUp { get; } = new("warm-up", 0.5, Quorum, Quorum, PlainConnections);

    public static ClusterWorkload SyncedWrites(int concurrency) =>
        new($"synced writes, {Text(concurrency)} in flight", 1, Quorum, Quorum, concurrency);

    public static ClusterWorkload Mixed(int concurrency) => new($"mixed 50/50, {Text(concurrency)} in flight", 0.5, Quorum, Quorum, concurrency);

    /// <summary>The default workloads.</summary>
    public static IReadOnlyList<ClusterWorkload> Standard(IReadOnlyList<int> concurrencies) =>
    [
        .. concurrencies.Select(SyncedWrites),
        .. concurrencies.Select(many => new ClusterWorkload($"quorum reads, {Text(many)} in flight", 0, Quorum, Quorum, many)),
        .. concurrencies.Select(many => new ClusterWorkload($"reads R=1, {Text(many)} in flight", 0, Quorum, 1, many)),
        .. concurrencies.Select(many => Ycsb('A', writeShare: 0.5, many)),
        .. concurrencies.Select(many => Ycsb('B', writeShare: 0.05, many)),
        .. concurrencies.Select(many => Ycsb('C', writeShare: 0, many)),
        new ClusterWorkload($"synced writes to one key, {Text(PlainConnections)} in flight", 1, Quorum, Quorum, PlainConnections, IsOneRow: true),
        new ClusterWorkload("synced writes at half load", 1, Quorum, Quorum, concurrencies[^1], TakesFewer: true, IsAtHalfLoad: true),
        new ClusterWorkload("quorum reads at half load", 0, Quorum, Quorum, concurrencies[^1], TakesFewer: true, IsAtHalfLoad: true),
    ];

    /// <summary>The request mix and key distribution of a YCSB core workload. An update replaces the whole value.</summary>
    private static ClusterWorkload Ycsb(char letter, double writeShare, int concurrency) =>
        new($"YCSB {letter}, {Text(concurrency)} in flight", writeShare, Quorum, Quorum, concurrency, IsSkewed: true);

    private static string Text(int number) => number.ToString(CultureInfo.InvariantCulture);
}
