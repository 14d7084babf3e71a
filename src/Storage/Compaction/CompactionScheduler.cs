using System.Diagnostics;

namespace AkkaKv.Storage;

/// <summary>
/// Runs compactions one at a time on the compaction thread. An <see cref="ICompactionPicker"/> chooses the inputs,
/// <see cref="Compactor"/> merges them, and <see cref="VersionSet"/> installs the result.
/// </summary>
/// <remarks>
/// <para><b>Outline:</b></para>
/// <code>
/// until the store closes:
///     delete the files of obsolete tables that no reader holds
///     plan, outside the gate, because table properties may have to be read
///     if there is no work, wait for a new version, a request, the end of a pause or a change reported by IdleWatcher
///     move the inputs if they overlap nothing in the output level; otherwise merge them, subject to the rate limit
///     replace the inputs with the outputs                          VersionSet
/// </code>
/// <para><b>Failures</b> do not stop commits or reads, because the inputs remain live. After an I/O error, compaction pauses for
/// <see cref="LsmStore.CompactionRetry"/>. A corrupt input becomes <i>stuck</i>: it stays in place, and the picker avoids it until a range
/// drop may have removed the corrupt part.</para>
/// <para><b>One thread.</b> No two compactions share an input, so only a range drop can remove an input concurrently, and
/// <see cref="VersionSet"/> checks for that. Compaction reads do not fill the block cache, because gigabytes that are read once would evict
/// the blocks that readers use.</para>
/// </remarks>
internal sealed class CompactionScheduler(
    StoreDirectory directory,
    StorageOptions options,
    StoreHealth health,
    VersionSet versions,
    Flusher flusher,
    PageCachePolicy pageCache,
    TimeProvider time)
{
    /// <summary>Well above the write amplification of sharded compaction.</summary>
    private const int BytesPerCommittedByte = 16;

    private readonly object _gate = health.Gate;

    /// <summary>Owned by the compaction thread.</summary>
    private readonly ICompactionPicker _picker =
        options.Sharding is { } sharding ? new ShardedPicker(options, sharding) : new LeveledPicker(options);

    /// <summary>Owned by the compaction thread.</summary>
    private readonly WriteRateLimiter _rate = new(options.CompactionBytesPerSecond, time);

    /// <summary>Owned by the compaction thread.</summary>
    private PlanRest _rest;

    /// <summary>Callers waiting for a manual compaction. This field and the following ones are guarded by the gate.</summary>
    private readonly List<(ManualCompaction Scope, TaskCompletionSource Completion)> _requests = [];

    /// <summary>Corrupt tables that compactions have encountered. See <see cref="StuckTables"/>.</summary>
    private readonly HashSet<ulong> _stuckTables = [];

    private Exception? _failure;

    /// <summary>The end of the pause that follows an I/O error or opening the store. Null if compaction is not paused.</summary>
    private long? _pausedUntil = options.CompactionDelay > TimeSpan.Zero ? After(options.CompactionDelay, time) : null;

    /// <summary>The last version that needed no compaction. Compared by reference, so every new version is examined.</summary>
    private StoreVersion? _idleVersion;

    /// <summary>Something other than the version has changed since the last plan.</summary>
    private bool _mustPlan;

    /// <summary>The last values that <see cref="OnTick"/> received.</summary>
    private (ulong? IdleSequence, ulong? StoppedDrop) _idle;

    /// <summary>The value of <see cref="IFreeSpace.IsLow"/> at the last plan.</summary>
    private bool _wasSpaceLow;

    /// <summary>The next time at which values in the tables expire, as of the last plan.</summary>
    private long? _nextExpiry;

    /// <summary>The last plan's backlog, and the flush count at that time.</summary>
    private (int Runs, long Flushes) _backlog;

    /// <summary>Written under the gate. The compaction thread also reads it without the gate.</summary>
    private volatile bool _isStopping;

    /// <summary>This field and the following ones are written by the compaction thread and read by any thread.</summary>
    private long _merges;

    private long _moves;
    private long _readBytes;
    private long _writtenBytes;

    /// <summary>
    /// Whether throttled writers can expect compaction to reduce the table count. False while compaction is blocked by a corrupt table or
    /// paused, and once the store is closing.
    /// </summary>
    public bool MayHelp
    {
        get
        {
            Debug.Assert(Monitor.IsEntered(_gate));
            return !_isStopping && versions.Current.Levels != _idleVersion;
        }
    }

    /// <summary>The overlapping tables that wait for compaction, which is what throttles writers. The caller holds the gate.</summary>
    public long Backlog =>
        options.Sharding is null ? versions.Current.Levels[0].Length : _backlog.Runs + flusher.Flushes - _backlog.Flushes;

    /// <summary>Shared with the store's space estimates. Plans remove the results for obsolete tables.</summary>
    public SampleProbes Probes { get; } = new(options.BloomBitsPerKey);

    /// <summary>The rows in all tables, as of the last plan. Guarded by the gate.</summary>
    public long TableRows { get; private set; }

    public bool IsSpaceLow => options.FreeSpace is { IsLow: true };

    private bool IsPaused => _pausedUntil is { } until && time.GetTimestamp() < until;

    public CompactionStatistics Statistics
    {
        get
        {
            Debug.Assert(Monitor.IsEntered(_gate));
            return new CompactionStatistics
            {
                Merges = Volatile.Read(ref _merges),
                Moves = Volatile.Read(ref _moves),
                BytesRead = Volatile.Read(ref _readBytes),
                BytesWritten = Volatile.Read(ref _writtenBytes),
                IsActive = !versions.IsClosed && health.AcceptsCommits && (MayHelp || (_mustPlan && !IsPaused)),
                Backlog = versions.IsClosed ? 0 : Backlog,
                Failure = _failure,
                StuckTables = [.. StuckTables().Order().Select(number => directory.PathOf(FileKind.Table, number))],
            };
        }
    }

    /// <summary>Compacts all tables that exist now into one sorted run.</summary>
    /// <exception cref="StorageReadOnlyException">The store is read-only.</exception>
    /// <exception cref="CompactionFailedException">A table is corrupt, or an I/O error occurred.</exception>
    public Task CompactAllAsync()
    {
        var request = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        lock (_gate)
        {
            ObjectDisposedException.ThrowIf(_isStopping, typeof(LsmStore));
            health.ThrowIfReadOnly();
            _requests.Add((new ManualCompaction(directory.NextFileNumber, versions.VisibleSequence), request));
            Monitor.PulseAll(_gate);
        }

        return request.Task;
    }

    /// <summary>
    /// Called after a range drop, which may have removed the corrupt part of a stuck table. A table that still cannot be compacted becomes
    /// stuck again.
    /// </summary>
    public void RetryStuckTables()
    {
        lock (_gate)
        {
            _stuckTables.Clear();
            _mustPlan = true;
            Monitor.PulseAll(_gate);
        }
    }

    /// <summary>Plans again if the passage of time may have made work due.</summary>
    /// <param name="idleSequence">The visible sequence number, if it has not changed for a while.</param>
    /// <param name="stoppedDrop">The number of the newest pending range drop, if it has not changed for a while.</param>
    public void OnTick(ulong? idleSequence, ulong? stoppedDrop)
    {
        var expiredBefore = options.RowClassifier?.ExpiredBefore;
        lock (_gate)
        {
            if (_idle == (idleSequence, stoppedDrop) && !(expiredBefore >= _nextExpiry) && _wasSpaceLow == IsSpaceLow)
                return;

            (_idle, _mustPlan) = ((idleSequence, stoppedDrop), true);
            Monitor.PulseAll(_gate);
        }
    }

    /// <summary>The body of the compaction thread.</summary>
    public void Run()
    {
        while (WaitForWork(out var levels, out var haveConditionsChanged))
        {
            DeleteObsoleteTables();
            if (levels is null)
                continue;

            IReadOnlyList<CompactionPick> picks = [];
            try
            {
                var startedAt = Stopwatch.GetTimestamp();
                picks = Plan(levels, haveConditionsChanged);
                _rest = picks.Count == 0 ? PlanRest.After(startedAt, levels) : default;
                if (picks.Count == 0)
                    continue;

                // Rewrite if the compression differs. Otherwise sequentially written data would keep its flush compression forever.
                if (picks is [{ IsMove: true } pick] && options.CompressionOf(pick) == options.Compression)
                    Move(pick);
                else
                    Merge(picks, levels);
                Succeed();
            }
            catch (OperationCanceledException)
            {
                // The store is closing or read-only, or a range drop removed an input.
            }
            catch (Exception failure)
            {
                Fail(picks, failure);
            }
            finally
            {
                levels.Release();
            }
        }
    }

    /// <summary>Cancels a running compaction. Recovery deletes any outputs that it leaves behind.</summary>
    public void Stop()
    {
        lock (_gate)
        {
            _isStopping = true;
            Monitor.PulseAll(_gate);
        }

        FailRequests(new ObjectDisposedException(nameof(LsmStore)));
    }

    /// <summary>Fails all pending manual compactions.</summary>
    public void FailRequests(Exception failure)
    {
        // Their continuations run on the thread pool, outside the gate.
        lock (_gate)
        {
            _requests.ForEach(request => request.Completion.SetException(failure));
            _requests.Clear();
        }
    }

    /// <summary>Waits for files to delete or for a version to examine, which the caller must release. Returns false on close.</summary>
    private bool WaitForWork(out StoreVersion? levels, out bool haveConditionsChanged)
    {
        lock (_gate)
        {
            levels = null;
            haveConditionsChanged = false;
            while (!_isStopping)
            {
                // Delete files first, so that the old files are gone when a manual compaction completes.
                if (versions.HasObsoleteTables && health.AcceptsCommits)
                    return true;

                var isPaused = IsPaused;
                var isDue = !isPaused && options.LevelZeroTables != int.MaxValue && (_mustPlan || versions.Current.Levels != _idleVersion);
                if (isDue && _requests.Count == 0 && _rest.MillisecondsLeft(versions.Current.Levels) is > 0 and var rest)
                {
                    Monitor.Wait(_gate, rest);
                    continue;
                }

                if (health.AcceptsCommits && (_requests.Count > 0 || isDue))
                {
                    levels = versions.Current.Levels;
                    levels.Acquire();
                    haveConditionsChanged = _mustPlan || _requests.Count > 0;
                    (_mustPlan, _idleVersion) = (false, null);
                    return true;
                }

                _mustPlan |= isPaused;
                _idleVersion = versions.Current.Levels;
                Monitor.PulseAll(_gate);
                Monitor.Wait(_gate, isPaused ? TimeSpan.FromSeconds(1) : Timeout.InfiniteTimeSpan);
            }

            return false;
        }
    }

    private IReadOnlyList<CompactionPick> Plan(StoreVersion levels, bool haveConditionsChanged)
    {
        var flushes = flusher.Flushes;
        var (tables, expiredBefore) = (levels.DescribedInfos(), options.RowClassifier?.ExpiredBefore);
        Probes.Retain(levels);
        var shadows = Probes.For(levels);
        var availableBytes = Math.Max(options.FreeSpace?.Measure() ?? long.MaxValue, options.MemtableLimitBytes);
        CompactionState state;
        TaskCompletionSource? request = null;
        lock (_gate)
        {
            _wasSpaceLow = IsSpaceLow;
            state = new CompactionState(tables, StuckTables().ToHashSet(), levels.Drops.All)
            {
                IsIdle = _idle.IdleSequence == versions.VisibleSequence,
                HaveDropsStopped = levels.Drops.All.All(drop => drop.Number <= _idle.StoppedDrop),
                ExpiredBefore = expiredBefore,
                Shadows = shadows,
                IsSpaceLow = _wasSpaceLow,
                AvailableBytes = availableBytes,
                HaveConditionsChanged = haveConditionsChanged,
            };

            // A request that arrived after this version was replaced may cover tables that the version lacks.
            if (levels != versions.Current.Levels && _requests.Count > 0)
                return [];
            if (_requests is [var oldest, ..])
                (state, request) = (state with { Manual = oldest.Scope }, oldest.Completion);
        }

        var plan = _picker.Plan(state);
        var properties = tables.SelectMany(level => level).Select(table => table.Properties);
        var nextExpiry = properties.Min(table => table.Summary?.NextExpiryAfter(expiredBefore));
        var rows = properties.Sum(table => (long)table.Rows);
        var bytes = tables.SelectMany(level => level).Sum(table => table.Properties.Summary?.Bytes ?? table.FileBytes);
        directory.BlockSizer.Update(options, rows, bytes);
        lock (_gate)
        {
            (_backlog, _nextExpiry, TableRows) = ((plan.Backlog, flushes), nextExpiry, rows);
            _idleVersion = plan.Picks.Count == 0 && request is null ? levels : null;
            if (plan.IsManualDone && _requests.RemoveAll(pending => pending.Completion == request) > 0)
                request!.SetResult();
            Monitor.PulseAll(_gate);
            return plan.Picks;
        }
    }

    /// <summary>Runs the merges in turn, and installs all their outputs with one edit.</summary>
    private void Merge(IReadOnlyList<CompactionPick> picks, StoreVersion levels)
    {
        var pacer = new WorkPacer(BytesPerCommittedByte, () => versions.CommittedBytes, TimeProvider.System);
        var createdFiles = new List<string>();
        var outputs = new List<(int Level, Table Table)>();
        var readBytes = 0L;
        var isDone = false;
        try
        {
            foreach (var pick in picks)
            {
                using var compactor = NewCompactor(pick, levels, pacer, createdFiles);
                foreach (var info in compactor.Run())
                    outputs.Add((pick.OutputLevel, directory.OpenTable(info)));
                readBytes += compactor.InputBytes;
            }

            if (outputs.Select(output => output.Table.Damage).FirstOrDefault(damage => damage is not null) is { } damage)
                throw new IOException("A newly written table cannot be read back.", damage);

            SyncNames();
            versions.ReplaceTables([.. picks.SelectMany(pick => pick.Inputs).Select(input => input.Table)], outputs);
            isDone = true;
        }
        finally
        {
            var kept = isDone ? outputs.Select(output => FileNames.Of(FileKind.Table, output.Table.Info.Number)).ToHashSet() : [];
            outputs.ForEach(output => output.Table.Release());
            if (health.AcceptsCommits)
                directory.Files.DeleteUnneeded(directory.Location, [.. createdFiles.Where(name => !kept.Contains(name))]);
        }

        _merges += picks.Count;
        _readBytes += readBytes;
        _writtenBytes += outputs.Sum(output => output.Table.Info.FileBytes);
    }

    private Compactor NewCompactor(CompactionPick pick, StoreVersion levels, WorkPacer pacer, List<string> createdFiles) =>
        new(directory.Files, directory.Location, pageCache.Apply(directory.BlockSizer.Apply(options)), pick, levels)
        {
            NextOutput = versions.NextTable,
            CreatedFiles = createdFiles,
            Throttle = bytes =>
            {
                pacer.Rest(bytes, IsUrgent);
                Throttle(bytes);
            },
        };

    /// <summary>Freeing a large file keeps the disk busy, so a paced store rests after each piece.</summary>
    private void DeleteObsoleteTables()
    {
        var pacer = new WorkPacer(bytesPerCommittedByte: 0, () => 0, TimeProvider.System);
        versions.DeleteObsoleteTables(limit: IsUrgent() ? int.MaxValue : 1, Rest);
        if (versions.HasObsoleteTables)
            Rest();

        void Rest() => pacer.Rest(bytes: 0, IsUrgent);
    }

    private bool IsUrgent()
    {
        lock (_gate)
            return !options.IsPaced || _isStopping || _requests.Count > 0 || IsSpaceLow || Backlog > options.LevelZeroTables + 1L;
    }

    private void Move(CompactionPick pick)
    {
        versions.MoveTables([.. pick.Inputs.Select(input => input.Table)], pick.OutputLevel);
        _moves++;
    }

    /// <summary>
    /// The OS reports a failed directory sync only once, possibly to a different caller, and other file names may have been lost with it.
    /// This is therefore the only compaction I/O error that makes the store read-only.
    /// </summary>
    private void SyncNames()
    {
        try
        {
            directory.SyncNames();
        }
        catch (IOException error)
        {
            health.BecomeReadOnly(error);
            throw;
        }
    }

    /// <summary>Waits for the rate limit. Cancels the compaction if the store is closing or read-only.</summary>
    private void Throttle(long bytes)
    {
        var until = After(_rate.Take(bytes), time);
        while (true)
        {
            if (_isStopping || !health.AcceptsCommits)
                throw new OperationCanceledException();

            var left = time.GetElapsedTime(time.GetTimestamp(), until);
            if (left <= TimeSpan.Zero)
                return;
            lock (_gate)
                Monitor.Wait(_gate, TimeSpan.FromMilliseconds(Math.Clamp(left.TotalMilliseconds, 1, 100)));
        }
    }

    private void Succeed()
    {
        lock (_gate)
        {
            if (StuckTables().Count == 0)
                _failure = null;
            _pausedUntil = null;
        }
    }

    private void Fail(IReadOnlyList<CompactionPick> picks, Exception failure)
    {
        lock (_gate)
        {
            _failure = failure;
            if (failure is CorruptionException damage && CorruptInput(picks, damage) is { } number)
                _stuckTables.Add(number);
            else
                _pausedUntil = After(LsmStore.CompactionRetry, time);

            FailRequests(new CompactionFailedException(failure));
        }
    }

    /// <summary>Corrupt tables that compactions have encountered and that are still live.</summary>
    private HashSet<ulong> StuckTables()
    {
        Debug.Assert(Monitor.IsEntered(_gate));
        if (_stuckTables.Count > 0 && !versions.IsClosed)
            _stuckTables.IntersectWith(versions.Current.Levels.Tables.Select(table => table.Info.Number));
        return _stuckTables;
    }

    private static ulong? CorruptInput(IReadOnlyList<CompactionPick> picks, CorruptionException damage) =>
        FileNames.TryParse(Path.GetFileName(damage.File), out var kind, out var number)
        && kind == FileKind.Table
        && picks.SelectMany(pick => pick.Inputs).Any(input => input.Table.Number == number)
            ? number
            : null;

    private static long After(TimeSpan wait, TimeProvider time) =>
        time.GetTimestamp() + (long)(wait.TotalSeconds * time.TimestampFrequency);
}
