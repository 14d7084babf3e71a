namespace AkkaKv.Storage;

/// <summary>Slows commits, and stalls them, while flushes or compactions are behind. On the log thread.</summary>
/// <remarks>
/// <para>Rows that come faster than the disk can put them in order pile up first as immutable memtables, then as tables of level 0, where
/// each costs every read a look. So commits are first slowed to a rate at which flushes and compactions can catch up; only at a second
/// limit they wait. With that limit alone, writers would run at full speed into a stall of seconds.</para>
/// <para>Level 0 is a reason only while a compaction may help: behind a damaged table, or while the disk is too full for compactions,
/// commits go on.</para>
/// </remarks>
internal sealed class WriteThrottle(
    StorageOptions options, StoreHealth health, VersionSet versions, CompactionScheduler compactions, TimeProvider time)
{
    private static readonly TimeSpan ShortestWait = TimeSpan.FromMilliseconds(1);
    private static readonly TimeSpan LongestWait = TimeSpan.FromSeconds(1);

    private readonly object _gate = health.Gate;

    /// <summary>Owned by the log thread.</summary>
    private readonly RateLimit _slowedRate = new(options.SlowedWriteBytesPerSecond, time);

    /// <summary>Written by the log thread under the gate, as are the fields that follow.</summary>
    private long _slowdowns;

    private TimeSpan _slowedTime;
    private long _stalls;
    private TimeSpan _stalledTime;
    private bool _isStalled;

    private bool IsFlushBehind => versions.Current.Immutable.Length >= options.ImmutableMemtableLimit;

    /// <summary>Before a group of so many bytes.</summary>
    public void SlowDown(long bytes)
    {
        lock (_gate)
        {
            if (!IsFlushBehind && !IsCompactionBehind(options.SlowdownTables))
                return;

            var wait = _slowedRate.Take(bytes);
            if (wait < ShortestWait)
                return;

            // A new version ends the wait early; what is owed then shows in the next one.
            var started = time.GetTimestamp();
            Monitor.Wait(_gate, wait < LongestWait ? wait : LongestWait);
            _slowdowns++;
            _slowedTime += time.GetElapsedTime(started);
        }
    }

    /// <summary>Before the next memtable: waits while there are too many immutable ones, or too many tables in level 0.</summary>
    /// <exception cref="StorageReadOnlyException">The store has stopped writing.</exception>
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

    /// <summary>Statistics of commits, with what held the commits up. REQUIRES: the gate is held.</summary>
    public CommitStatistics AddTo(CommitStatistics statistics) => statistics with
    {
        Slowdowns = _slowdowns,
        SlowedTime = _slowedTime,
        IsStalled = _isStalled,
        Stalls = _stalls,
        StalledTime = _stalledTime,
    };

    private bool IsCompactionBehind(int tables) => versions.Current.Levels[0].Length >= tables && compactions.MayHelp;
}
