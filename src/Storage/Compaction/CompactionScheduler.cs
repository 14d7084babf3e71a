using System.Diagnostics;

namespace AkkaKv.Storage;

/// <summary>
/// Runs compactions one at a time on the compaction thread. <see cref="CompactionPicker"/> chooses the inputs, <see cref="Compactor"/>
/// merges them, and <see cref="VersionSet"/> installs the result.
/// </summary>
/// <remarks>
/// <para><b>Outline:</b></para>
/// <code>
/// until the store closes:
///     delete the files of obsolete tables that no reader holds
///     pick all tables for a manual compaction; otherwise an oversized level or a table with deleted rows
///     if there is no work, wait for a new version, a request or the end of a pause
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
    StoreDirectory directory, StorageOptions options, StoreHealth health, VersionSet versions, TimeProvider time)
{
    private readonly object _gate = health.Gate;
    private readonly CompactionPicker _picker = new(options);

    /// <summary>Owned by the compaction thread.</summary>
    private readonly RateLimit _rate = new(options.CompactionBytesPerSecond, time);

    /// <summary>Callers waiting for a manual compaction. This field and the following ones are guarded by the gate.</summary>
    private readonly List<TaskCompletionSource> _requests = [];

    /// <summary>Corrupt tables that compactions have encountered. See <see cref="StuckTables"/>.</summary>
    private readonly HashSet<ulong> _stuckTables = [];

    private Exception? _failure;

    /// <summary>The end of the pause that follows an I/O error or opening the store. Null if compaction is not paused.</summary>
    private long? _pausedUntil = options.CompactionDelay > TimeSpan.Zero ? After(options.CompactionDelay, time) : null;

    /// <summary>The last version that needed no compaction. Compared by reference, so every new version is examined.</summary>
    private StoreVersion? _idleVersion;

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
                Failure = _failure,
                StuckTables = [.. StuckTables().Order().Select(number => directory.PathOf(FileKind.Table, number))],
            };
        }
    }

    /// <summary>Compacts all tables into the last level.</summary>
    /// <exception cref="StorageReadOnlyException">The store is read-only.</exception>
    /// <exception cref="CompactionFailedException">A table is corrupt, or an I/O error occurred.</exception>
    public Task CompactAllAsync()
    {
        var request = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        lock (_gate)
        {
            ObjectDisposedException.ThrowIf(_isStopping, typeof(LsmStore));
            health.ThrowIfReadOnly();
            _requests.Add(request);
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
            Monitor.PulseAll(_gate);
        }
    }

    /// <summary>The body of the compaction thread.</summary>
    public void Run()
    {
        while (WaitForWork(out var pick, out var levels))
        {
            versions.DeleteObsoleteTables();
            if (pick is null)
                continue;

            try
            {
                // Rewrite if the compression differs. Otherwise sequentially written data would keep its flush compression forever.
                if (pick.IsMove && options.CompressionOf(levels!, pick.OutputLevel) == options.Compression)
                    Move(pick);
                else
                    Merge(pick, levels!);
                Succeed();
            }
            catch (OperationCanceledException)
            {
                // The store is closing or read-only, or a range drop removed an input.
            }
            catch (Exception failure)
            {
                Fail(pick, failure);
            }
            finally
            {
                levels!.Release();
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
            _requests.ForEach(request => request.SetException(failure));
            _requests.Clear();
        }
    }

    /// <summary>Waits for files to delete or for a compaction, whose version the caller must release. Returns false on close.</summary>
    private bool WaitForWork(out CompactionPick? pick, out StoreVersion? levels)
    {
        lock (_gate)
        {
            (pick, levels) = (null, null);
            while (!_isStopping)
            {
                // Delete files first, so that the old files are gone when a manual compaction completes.
                if (versions.HasObsoleteTables && health.AcceptsCommits)
                    return true;

                pick = NextPick();
                if (pick is not null)
                {
                    _idleVersion = null;
                    levels = versions.Current.Levels;
                    levels.Acquire();
                    return true;
                }

                _idleVersion = versions.Current.Levels;
                Monitor.PulseAll(_gate);
                if (_pausedUntil is null)
                    Monitor.Wait(_gate);
                else
                    Monitor.Wait(_gate, TimeSpan.FromSeconds(1));
            }

            return false;
        }
    }

    private CompactionPick? NextPick()
    {
        Debug.Assert(Monitor.IsEntered(_gate));
        if (!health.AcceptsCommits)
            return null;

        var levels = versions.Current.Levels.DescribedInfos();
        var drops = versions.Current.Levels.Drops.All;
        if (_requests.Count == 0)
        {
            if (_pausedUntil is { } until && time.GetTimestamp() < until)
                return null;
            return options.LevelZeroTables == int.MaxValue ? null : _picker.Pick(levels, StuckTables(), drops);
        }

        var pick = CompactionPicker.PickAll(levels)
            ?? CompactionPicker.PickForDrops(levels, StuckTables(), drops)
            ?? CompactionPicker.PickForDeletes(levels, StuckTables(), minRatio: 0);
        if (pick is null)
        {
            _requests.ForEach(request => request.SetResult());
            _requests.Clear();
        }

        return pick;
    }

    private void Merge(CompactionPick pick, StoreVersion levels)
    {
        using var compactor = new Compactor(directory.Files, directory.Location, options, pick, levels)
        {
            NextOutput = versions.NextTable,
            Throttle = Throttle,
        };
        var outputs = new List<(int Level, Table Table)>();
        var isDone = false;
        try
        {
            foreach (var info in compactor.Run())
            {
                var table = directory.OpenTable(info);
                outputs.Add((pick.OutputLevel, table));
                if (table.Damage is not null)
                    throw new IOException("A newly written table cannot be read back.", table.Damage);
            }

            SyncNames();
            versions.ReplaceTables([.. pick.Inputs.Select(input => input.Table.Number)], outputs);
            isDone = true;
        }
        finally
        {
            var kept = isDone ? outputs.Select(output => FileNames.Of(FileKind.Table, output.Table.Info.Number)).ToHashSet() : [];
            outputs.ForEach(output => output.Table.Release());
            if (health.AcceptsCommits)
                directory.Files.DeleteUnneeded(directory.Location, [.. compactor.CreatedFiles.Where(name => !kept.Contains(name))]);
        }

        _merges++;
        _readBytes += compactor.InputBytes;
        _writtenBytes += outputs.Sum(output => output.Table.Info.FileBytes);
    }

    private void Move(CompactionPick pick)
    {
        versions.MoveTables(pick.Inputs.Select(input => input.Table.Number).ToHashSet(), pick.OutputLevel);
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

    private void Fail(CompactionPick pick, Exception failure)
    {
        lock (_gate)
        {
            _failure = failure;
            if (failure is CorruptionException damage && CorruptInput(pick, damage) is { } number)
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

    private static ulong? CorruptInput(CompactionPick pick, CorruptionException damage) =>
        FileNames.TryParse(Path.GetFileName(damage.File), out var kind, out var number)
        && kind == FileKind.Table
        && pick.Inputs.Any(input => input.Table.Number == number)
            ? number
            : null;

    private static long After(TimeSpan wait, TimeProvider time) =>
        time.GetTimestamp() + (long)(wait.TotalSeconds * time.TimestampFrequency);
}
