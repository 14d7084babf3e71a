namespace AkkaKv.Node;

/// <param name="Keys">The number of keys.</param>
/// <param name="Expiring">The number of keys with an expiry time.</param>
/// <param name="AverageTimeToLive">Their average time to live, in milliseconds.</param>
internal readonly record struct DatabaseSize(long Keys, long Expiring, long AverageTimeToLive);

/// <summary>Counts the keys of each database for <c>INFO</c>. A large one is estimated, at most once a minute. Thread-safe.</summary>
internal sealed class DatabaseSizes(int databases)
{
    private const int ExactCount = 2_000;

    private static readonly TimeSpan EstimateLifetime = TimeSpan.FromMinutes(1);
    private static readonly TimeSpan TimeLimit = TimeSpan.FromSeconds(2);

    private readonly Measurement?[] _latest = new Measurement?[databases];

    private sealed record Measurement(DatabaseSize Size, long TakenAt, bool IsExact);

    /// <summary>The databases that the user may read, and that had keys when they were last counted.</summary>
    public IEnumerable<(int Database, DatabaseSize Size)> Latest(RedisSession session) =>
        Readable(session).Select(database => (database, Size: _latest[database]?.Size ?? default)).Where(entry => entry.Size.Keys > 0);

    /// <summary>Completes on the connection's loop. A database that cannot be listed keeps its last size.</summary>
    public Task RefreshAsync(RedisSession session) => Task.WhenAll(Readable(session).Select(database => CountAsync(session, database)));

    private IEnumerable<int> Readable(RedisSession session) =>
        Enumerable.Range(0, session.Services.Cluster.Ring is null ? 0 : _latest.Length)
            .Where(database => session.Connection.MayRead(session.Services.Prefixes[database].Span));

    private async Task CountAsync(RedisSession session, int database)
    {
        var (cluster, prefix) = (session.Services.Cluster, session.Services.Prefixes[database]);
        if (_latest[database] is { IsExact: false } earlier && cluster.Time.GetElapsedTime(earlier.TakenAt) < EstimateLifetime) return;
        var (listing, lives) = (new KeyListing(session, prefix), new List<TimeSpan>());
        while (listing.CanContinue && listing.Count < ExactCount && listing.Elapsed < TimeLimit)
        {
            var rows = await listing.NextAsync().ConfigureAwait(false);
            lives.AddRange(rows.Select(row => row.Row.Versions[0].TimeToLive).OfType<TimeSpan>());
        }

        if (listing.Failure is not null) return;

        var estimate = listing.IsComplete ? null : await KeySample.EstimateAsync(cluster, prefix, TimeLimit).ConfigureAwait(false);
        var (keys, average) = (Math.Max(listing.Count, estimate ?? 0), lives.DefaultIfEmpty().Average(life => life.TotalMilliseconds));
        var size = new DatabaseSize(keys, keys * lives.Count / Math.Max(1, listing.Count), (long)average);
        _latest[database] = new Measurement(size, cluster.Time.GetTimestamp(), listing.IsComplete);
    }
}
