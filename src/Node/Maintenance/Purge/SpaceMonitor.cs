using System.Collections.Immutable;
using AkkaKv.Storage;

namespace AkkaKv.Node;

/// <summary>Estimates the keys and reclaimable bytes in a node's stores, and caches the total. Thread-safe.</summary>
/// <remarks>
/// An estimate scans the memtables and may read table metadata from disk. It therefore runs on the thread pool, only on demand, and stays
/// cached long enough to use about 1% of a core however often it is requested.
/// </remarks>
internal sealed class SpaceMonitor(ImmutableArray<IStorageEngine> stores, TimeProvider time)
{
    private const long MinimumCacheMilliseconds = 1000;
    private const long MaximumCacheMilliseconds = 30_000;
    private const int CacheTimePerComputeTime = 100;

    private readonly Lock _gate = new();
    private Task _refresh = Task.CompletedTask;
    private long _staleAt = long.MinValue;
    private volatile SpaceEstimate? _latest;

    /// <summary>The latest estimate for all records; null before the first one is complete.</summary>
    public SpaceEstimate? Latest => _latest;

    /// <summary>The current size of all tables.</summary>
    public long TableBytes => stores.Sum(store => store.Statistics.Tables.BytesPerLevel.Sum());

    /// <summary>Updates <see cref="Latest"/> if it is stale. Concurrent callers share one update.</summary>
    public Task RefreshAsync()
    {
        lock (_gate)
        {
            if (_refresh.IsCompleted && Monotonic.Milliseconds(time) >= _staleAt) _refresh = Task.Run(Update);
            return _refresh;
        }
    }

    /// <summary>Updates <see cref="Latest"/> even if it is recent.</summary>
    public Task ForceRefreshAsync()
    {
        lock (_gate) return _refresh = _refresh.ContinueWith(_ => Update(), TaskScheduler.Default);
    }

    /// <summary>Estimates one token range, bypassing the cache. Reads from disk on the calling thread.</summary>
    public SpaceEstimate Estimate(TokenRange range)
    {
        var (from, until) = (RowKey.First(range.First), RowKey.EndOf(range.Last));
        return stores.Select(store => store.EstimateSpace(from, until)).Aggregate((sum, next) => new SpaceEstimate
        {
            LiveRows = sum.LiveRows + next.LiveRows,
            TombstoneRows = sum.TombstoneRows + next.TombstoneRows,
            ExpiredRows = sum.ExpiredRows + next.ExpiredRows,
            TableBytes = sum.TableBytes + next.TableBytes,
            ReclaimableBytes = sum.ReclaimableBytes + next.ReclaimableBytes,
        });
    }

    private void Update()
    {
        var start = Monotonic.Milliseconds(time);
        try
        {
            _latest = Estimate(TokenRange.All);
        }
        catch (Exception e) when (e is StorageException or IOException or ObjectDisposedException)
        {
            // A store is closed or unreadable, which the disk findings report. Keep the previous estimate.
        }

        var end = Monotonic.Milliseconds(time);
        var lifetime = Math.Clamp((end - start) * CacheTimePerComputeTime, MinimumCacheMilliseconds, MaximumCacheMilliseconds);
        lock (_gate) _staleAt = end + lifetime;
    }
}
