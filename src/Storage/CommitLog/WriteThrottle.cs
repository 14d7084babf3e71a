using System.Diagnostics;

namespace AkkaKv.Storage;

/// <summary>Slows or stalls commits while flushes or compactions are behind. Runs on the log thread.</summary>
/// <remarks>
/// <para>Rows that arrive faster than they can be flushed and compacted accumulate first as immutable memtables and then as level 0 tables,
/// each of which adds a lookup to every read. At a first limit, commits are slowed to a rate that lets background work catch up. At a
/// second limit, they stall. With only the second limit, writers would run at full speed into stalls of several seconds.</para>
/// <para>Level 0 throttles commits only while compaction can make progress. Commits continue if compaction is blocked by a corrupt table or
/// a full disk.</para>
/// </remarks>
internal sealed class WriteThrottle(
    StorageOptions options, StoreHealth health, VersionSet versions, CompactionScheduler compactions, TimeProvider time)
{
    private static readonly TimeSpan ShortestWait = TimeSpan.FromMilliseconds(1);
    private static readonly TimeSpan LongestWait = TimeSpan.FromSeconds(1);

    private readonly object _gate = health.Gate;

    /// <summary>Owned by the log thread.</summary>
    private readonly WriteRateLimiter _slowedRate = new(options.SlowedWriteBytesPerSecond, time);

    /// <summary>This field and the following ones are written by the log thread under the gate.</summary>
    private long _slowdowns;

    private TimeSpan _slowedTime;
    private long _stalls;
    private TimeSpan _stalledTime;
    private bool _isStalled;

    private bool IsFlushBehind => versions.Current.Immutable.Length >= options.ImmutableMemtableLimit;

    /// <summary>How close a store is to a stall, from 0 to 1.</summary>
    /// <param name="options">Provides the limits of the backlog.</param>
    /// <param name="lastMemtableFullness">The used share of the active memtable if no other can follow it yet; otherwise 0.</param>
    /// <param name="backlog">The tables that wait for compaction.</param>
    public static double PressureOf(StorageOptions options, double lastMemtableFullness, long backlog)
    {
        var flush = (2 * lastMemtableFullness) - 1;
        var compaction = (backlog - options.SlowdownTables + 1.0) / (options.StopTables - options.SlowdownTables + 1.0);
        return Math.Clamp(Math.Max(flush, compaction), 0, 1);
    }

    /// <summary>Called before each group, with the group's size and the used share of the active memtable.</summary>
    public void SlowDown(long bytes, double fullness)
    {
        lock (_gate)
        {
            if (!IsFlushBehind && !IsCompactionBehind(options.SlowdownTables))
                return;

            var pressure = PressureOf(options, IsFlushBehind ? fullness : 0, compactions.MayHelp ? compactions.Backlog : 0);
            var wait = _slowedRate.Take(options.IsPaced ? (long)(2 * pressure * bytes) : bytes);
            if (wait < ShortestWait)
                return;

            // A new version ends the wait early. The remaining delay carries over to the next group.
            var started = time.GetTimestamp();
            Monitor.Wait(_gate, wait < LongestWait ? wait : LongestWait);
            _slowdowns++;
            _slowedTime += time.GetElapsedTime(started);
        }
    }

    /// <summary>Called before switching memtables. Waits while there are too many immutable memtables or level 0 tables.</summary>
    /// <exception cref="StorageReadOnlyException">The store is read-only.</exception>
    public void WaitForCapacity()
    {
        lock (_gate)
        {
            if (health.AcceptsCommits && MustWait())
            {
                _stalls++;
                _isStalled = true;
                var started = time.GetTimestamp();
                while (health.AcceptsCommits && MustWait())
                    Monitor.Wait(_gate);
                _isStalled = false;
                _stalledTime += time.GetElapsedTime(started);
            }

            health.ThrowIfReadOnly();
        }

        bool MustWait() => IsFlushBehind || IsCompactionBehind(options.StopTables);
    }

    /// <summary>Adds the slowdown and stall counters to the commit statistics.</summary>
    public CommitStatistics AddTo(CommitStatistics statistics)
    {
        Debug.Assert(Monitor.IsEntered(_gate));
        return statistics with
        {
            Slowdowns = _slowdowns,
            SlowedTime = _slowedTime,
            IsStalled = _isStalled,
            Stalls = _stalls,
            StalledTime = _stalledTime,
        };
    }

    private bool IsCompactionBehind(int tables) => compactions.Backlog >= tables && compactions.MayHelp;
}
