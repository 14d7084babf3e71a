using AkkaKv.Storage;

namespace AkkaKv.Node;

/// <summary>The outcome of purging a partition.</summary>
/// <param name="Removed">The number of removed records.</param>
/// <param name="BlockedBy">Why the purge did not finish, as a clause; null if it did.</param>
internal readonly record struct PurgeResult(long Removed, string? BlockedBy)
{
    /// <summary>Why a purge that finished had to keep some records, as a clause; null if it kept none.</summary>
    public string? HeldBackBy { get; init; }
}

/// <summary>
/// Decides when a node purges each of the partitions that it leads, from the stores' estimates of tombstones and expired records. The
/// caller supplies the time. Not thread-safe.
/// </summary>
/// <remarks>
/// <para>A purge scans the partition, so it must free a fair share of it (<see cref="IsWorthPurging"/>). It also has a fixed cost: the
/// participants sync files, and the owners close a dot epoch. The fewer records there are, the longer a partition therefore waits.</para>
/// <para>An estimate can stay high after a purge, because compaction has not yet removed the purged rows, or because the records cannot be
/// purged yet. Purges that remove little are then repeated with exponential backoff, until the estimate changes.</para>
/// </remarks>
/// <param name="intervalMilliseconds">The minimum time between two purges of a partition.</param>
/// <param name="startedAt">Monotonic milliseconds. Partitions that have not been purged yet wait from this time.</param>
internal sealed class PurgeSchedule(long intervalMilliseconds, long startedAt)
{
    /// <summary>A partition with this many records to purge waits for one interval, and one with half as many for two.</summary>
    public const long RecordsPerInterval = 5000;

    /// <summary>The longest wait, in intervals.</summary>
    public const long MaximumIntervals = 60;

    /// <summary>The approximate size of a tombstone with its key.</summary>
    private const long TombstoneBytes = 100;

    /// <summary>A node serves the purges of about this many leaders.</summary>
    private const int LeadersPerNode = 3;

    /// <summary>Purges must keep up with deletions, so the pauses of a pass over all partitions take at most this many intervals.</summary>
    private const int PauseIntervalsPerPass = 3;

    private readonly Dictionary<TokenRange, Attempt> _attempts = [];

    /// <summary>Why the latest purge of a partition that still needs one left records; null if there is no such partition.</summary>
    public string? BlockedBy => _attempts.Values.Where(attempt => attempt.Obstacle is not null).MaxBy(attempt => attempt.At)?.Obstacle;

    /// <summary>True if tombstones and expired records make up a third of the records, or their tombstones a tenth of the bytes.</summary>
    public static bool IsWorthPurging(SpaceEstimate estimate) =>
        RecordsOf(estimate) is > 0 and var records
        && (2 * records >= estimate.LiveRows || (estimate.TableBytes > 0 && 10 * records * TombstoneBytes >= estimate.TableBytes));

    /// <summary>False if the partition cannot be due whatever its estimate is, so that the caller need not compute one.</summary>
    public bool MayBeDue(TokenRange partition, long now) =>
        now - (_attempts.GetValueOrDefault(partition)?.At ?? startedAt) >= intervalMilliseconds;

    /// <summary>True if the partition should be purged now.</summary>
    public bool IsDue(TokenRange partition, SpaceEstimate estimate, long now)
    {
        var last = _attempts.GetValueOrDefault(partition);
        if (!IsWorthPurging(estimate))
        {
            if (last is not null) _attempts[partition] = last with { Setbacks = 0, BlockedBy = null, Obstacle = null };
            return false;
        }

        var records = RecordsOf(estimate);
        var backoff = 1L << Math.Min(SetbacksOf(last, records), 30);
        var intervals = last?.BlockedBy is null ? Math.Max(backoff, RecordsPerInterval / records) : backoff;
        return now - (last?.At ?? startedAt) >= intervalMilliseconds * Math.Min(intervals, MaximumIntervals);
    }

    /// <summary>Records the result of a purge.</summary>
    /// <param name="partition">The partition.</param>
    /// <param name="estimate">Its estimate before the purge.</param>
    /// <param name="result">The result.</param>
    /// <param name="now">Monotonic milliseconds.</param>
    public void Record(TokenRange partition, SpaceEstimate estimate, PurgeResult result, long now)
    {
        var records = RecordsOf(estimate);
        var isSetback = result.BlockedBy is not null || 4 * result.Removed < records;
        var setbacks = isSetback ? SetbacksOf(_attempts.GetValueOrDefault(partition), records) + 1 : 0;
        _attempts[partition] = new Attempt(now, records, setbacks, result.BlockedBy, result.BlockedBy ?? result.HeldBackBy);
    }

    /// <summary>The pause after a purge. Deletions spread evenly, so all partitions become due together.</summary>
    /// <param name="elapsedMilliseconds">The duration of the purge.</param>
    /// <param name="share">The fraction of a node's time that purges should take.</param>
    /// <param name="partitions">The number of partitions that this node leads.</param>
    public TimeSpan PauseAfter(long elapsedMilliseconds, double share, int partitions) => TimeSpan.FromMilliseconds(
        Math.Min(LeadersPerNode * elapsedMilliseconds * (1 - share) / share, PauseIntervalsPerPass * intervalMilliseconds / partitions));

    /// <summary>Forgets the partitions that this node no longer leads.</summary>
    public void Retain(IEnumerable<TokenRange> partitions)
    {
        foreach (var partition in _attempts.Keys.Except(partitions).ToList()) _attempts.Remove(partition);
    }

    private static long RecordsOf(SpaceEstimate estimate) => estimate.TombstoneRows + estimate.ExpiredRows;

    private static int SetbacksOf(Attempt? last, long records) =>
        last is not null && (last.BlockedBy is not null || 4 * Math.Abs(records - last.Records) <= last.Records) ? last.Setbacks : 0;

    /// <summary>A partition's latest purge.</summary>
    /// <param name="At">When it ended.</param>
    /// <param name="Records">The estimated number of records to purge when it started.</param>
    /// <param name="Setbacks">The number of consecutive purges that were blocked or removed little.</param>
    /// <param name="BlockedBy">Why it did not finish; null if it did.</param>
    /// <param name="Obstacle">Why it did not finish, or else why it held records back; null for neither.</param>
    private sealed record Attempt(long At, long Records, int Setbacks, string? BlockedBy, string? Obstacle);
}
