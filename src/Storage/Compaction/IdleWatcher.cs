namespace AkkaKv.Storage;

/// <summary>
/// Starts the work that becomes due through the passage of time alone, so that space is reclaimed without further writes.
/// </summary>
/// <remarks>
/// On a timer, it tells the scheduler when commits and range drops have stopped and when values have expired. It also flushes a memtable
/// that has been open for a minute and may shadow a good part of the tables, because compaction cannot see the rows that it deletes.
/// While the disk is nearly full, it does not wait for that minute.
/// </remarks>
internal sealed class IdleWatcher : IDisposable
{
    public static readonly TimeSpan Interval = TimeSpan.FromSeconds(10);

    private const int IdleTicks = 3;
    private const int FlushTicks = 6;

    /// <summary>A memtable is flushed early if it has this share of the tables' rows, or shadows this share of their bytes.</summary>
    private const double FlushShare = 0.05;

    private readonly StoreHealth _health;
    private readonly VersionSet _versions;
    private readonly StoreReader _reader;
    private readonly CompactionScheduler _compactions;
    private readonly ShardingOptions _sharding;
    private readonly Action _flush;
    private readonly ITimer _timer;

    /// <summary>This field and the following ones are guarded by the gate.</summary>
    private Unchanged _sequence;

    private Unchanged _drop;
    private Unchanged _memtable;

    /// <summary>The visible sequence number when the memtable was last scanned.</summary>
    private ulong _scannedSequence;

    public IdleWatcher(
        StoreHealth health, VersionSet versions, StoreReader reader, CompactionScheduler compactions, ShardingOptions sharding,
        Action flush, TimeProvider time)
    {
        _health = health;
        _versions = versions;
        _reader = reader;
        _compactions = compactions;
        _sharding = sharding;
        _flush = flush;
        _timer = time.CreateTimer(_ => Tick(), state: null, Interval, Interval);
    }

    public void Dispose() => _timer.Dispose();

    private void Tick()
    {
        var (idleSequence, stoppedDrop, isFlushDue, isScanDue) = (default(ulong?), default(ulong?), false, false);
        lock (_health.Gate)
        {
            if (!_health.AcceptsCommits || _versions.IsClosed)
                return;

            var (open, levels) = (_versions.Current.Open, _versions.Current.Levels);
            if (_sequence.Observe(_versions.VisibleSequence) >= IdleTicks)
                idleSequence = _sequence.Value;
            if (_drop.Observe(levels.Drops.All is [.., var newest] ? newest.Number : 0) >= IdleTicks)
                stoppedDrop = _drop.Value;
            var age = _memtable.Observe(open.FirstSequence);
            if (age >= FlushTicks && !open.IsEmpty && TableBytesOf(levels) >= _sharding.MinimumTableBytes)
            {
                isFlushDue = open.LastSequence - open.FirstSequence + 1 >= FlushShare * _compactions.TableRows;
                isScanDue = age % FlushTicks == 0 && _scannedSequence != _versions.VisibleSequence;
                if (isScanDue)
                    _scannedSequence = _versions.VisibleSequence;
            }

            isFlushDue |= _compactions.IsSpaceLow && age > 0 && !open.IsEmpty;
        }

        _compactions.OnTick(idleSequence, stoppedDrop);
        if (isFlushDue || (isScanDue && ShadowsManyBytes()))
            _flush();
    }

    private bool ShadowsManyBytes()
    {
        try
        {
            using var snapshot = _reader.TakeSnapshot();
            return SpaceEstimator.BytesShadowedByMemtable(snapshot.View) >= FlushShare * TableBytesOf(snapshot.View.Levels);
        }
        catch (ObjectDisposedException)
        {
            // The store has just been closed.
            return false;
        }
    }

    private static long TableBytesOf(StoreVersion levels) => levels.BytesPerLevel.Sum();

    /// <summary>Counts the ticks for which a number has stayed the same.</summary>
    private struct Unchanged
    {
        private long _ticks;

        public ulong Value { get; private set; }

        public long Observe(ulong value)
        {
            (_ticks, Value) = (value == Value ? _ticks + 1 : 0, value);
            return _ticks;
        }
    }
}
