using System.Collections.Immutable;
using System.Runtime.InteropServices;
using System.Security.Cryptography;
using AkkaKv.Protocol;
using AkkaKv.Storage;

namespace AkkaKv.Node;

/// <summary>The result of <see cref="KeyIndex.Maintain"/>.</summary>
internal enum MaintenanceResult
{
    /// <summary>There is nothing to do until <see cref="KeyIndex.WorkArrived"/> is raised.</summary>
    Idle,

    /// <summary>A step was completed, and there may be more.</summary>
    Worked,

    /// <summary>The next step must wait for a commit, a range drop or a bulk load.</summary>
    Blocked,

    /// <summary>The step failed, and should be retried later.</summary>
    Failed,
}

/// <summary>
/// The keys of one store in byte order, and in the order of each indexed field, derived from its rows. It has no thread or clock:
/// <see cref="KeyIndexWorker"/> or the simulation calls <see cref="Apply"/> and <see cref="Maintain"/>.
/// </summary>
/// <remarks>
/// <para><b>Invariant.</b> Once the build is complete, every indexed record (<see cref="RecordOutline"/>) that is visible in the store has
/// its key in the <see cref="IKeyIndexStore"/> or in the <see cref="KeyBacklog"/>. Extra entries only cost listings time.</para>
/// <para><b>Writes.</b> A batch's note lists the keys that appear and disappear, so the store's commit log makes them durable at no extra
/// sync. They are applied in large batches, and at the latest before that log is discarded (<see cref="Keep"/>). The index records the
/// sequence number that it has reached. If the log does not continue from there, the index is deleted and built again.</para>
/// <para><b>Rows without notes.</b> A dropped range is marked as stale, and a sweep of the whole index removes its entries. The keys of a
/// bulk load are added before their rows exist. Removals in the load's token range are deferred to a sweep, because they may concern a row
/// that the load is about to replace. Neither a drop nor a load has a sequence number, so each gives the store a new random stamp. An index
/// with another stamp, such as a copy from before a load, is deleted and built again.</para>
/// <para><b>Expiry.</b> An entry lives at least as long as its record's values (<see cref="KeyLifetime"/>). Listings skip the entries that
/// have expired, and a range that has mostly such entries loses them. If the clock then goes back, the index is built again.</para>
/// <para><b>Fields.</b> All of this also applies to a record's <see cref="FieldEntries"/>. The build of a field index begins only when all
/// further batches note its changes (<see cref="Declare"/>), so each row is covered by the build or by a note.</para>
/// <para><b>Failures</b> never reach the store. While the index cannot be written, listings use it together with the backlog. It is built
/// again only if it is corrupt, or if the backlog outgrows <see cref="BacklogLimitBytes"/>.</para>
/// <para>Thread-safe. All writes to the index hold one lock for a bounded step; <see cref="Take"/> and <see cref="Read"/> never take it.
/// </para>
/// </remarks>
/// <param name="entries">Stores the index. It is opened on first use, when the store has replayed its log.</param>
/// <param name="storeId">The ID of the indexed store.</param>
internal sealed class KeyIndex(IKeyIndexStore entries, ulong storeId) : IDisposable
{
    private readonly KeyBacklog _backlog = new();
    private readonly Lock _writeLock = new();

    /// <summary>The bulk loads. Those that have ended are removed lazily. Guarded by the write lock.</summary>
    private readonly List<PendingLoad> _loads = [];

    /// <summary>The stale ranges that the state does not include yet. Guarded by the write lock, as is the next field.</summary>
    private TokenSet _dropped = TokenSet.Empty;
    private bool _isClosed;

    /// <summary>The committed state; null while the index is closed or invalid. Written under the write lock.</summary>
    private volatile KeyIndexState? _state;

    /// <summary>Incremented whenever the entries are closed, so that a concurrent read can discard its result.</summary>
    private volatile int _generation;
    private volatile int _drops;
    private volatile bool _isDropping;
    private volatile string? _buildReason;
    private volatile Exception? _failure;
    private volatile SparseRange? _sparse;
    private volatile Func<ISnapshot>? _takeSnapshot;
    private volatile FieldIndex[] _declared = [];

    /// <summary>Raised on any thread when <see cref="Apply"/> or <see cref="Maintain"/> has new work. Handlers must not block.</summary>
    public event Action? WorkArrived;

    public KeyIndexSteps Steps { get; init; } = new();

    /// <summary>Returns the Unix time in milliseconds; null while the clock is not verified.</summary>
    public Func<long?> VerifiedTime { get; init; } = () => null;

    /// <summary>
    /// Returns false while the node may be held (<see cref="UpgradeHold"/>), and so may return to a release that updates no expiry times.
    /// </summary>
    public Func<bool> StoresExpiry { get; init; } = () => false;

    /// <summary>Returns true for a key whose entry must outlast its expiry, because a watch that resumes may have to find it.</summary>
    public Func<ReadOnlyMemory<byte>, bool> IsWatched { get; set; } = _ => false;

    /// <summary>The size of the changes that are retained in memory while the index cannot be written.</summary>
    public long BacklogLimitBytes { get; init; } = 16 * 1024 * 1024;

    /// <summary>The size of the changes at which the store's commits wait for the index. Values with many terms can outpace it.</summary>
    public long BacklogStallBytes { get; init; } = 32 * 1024 * 1024;

    /// <summary>The field indexes of the latest <see cref="Declare"/>.</summary>
    public ImmutableArray<FieldIndex> Declared => ImmutableCollectionsMarshal.AsImmutableArray(_declared);

    /// <summary>True until the keys and all declared fields can be read.</summary>
    public bool IsBuilding => _state is not { IsBuilding: false };

    /// <summary>The size of the changes that wait for <see cref="Apply"/>.</summary>
    public long BacklogBytes => _backlog.Bytes;

    /// <inheritdoc cref="IKeyIndexStore.IsCompactionBehind"/>
    public bool IsCompactionBehind => entries.IsCompactionBehind;

    /// <summary>The number of range drops that have begun since the store was opened.</summary>
    public int Drops => _drops;

    public KeyIndexStatus Status =>
        new(_state?.Progress ?? 0, _state is { BuildFrom: null } ? null : _buildReason, _failure?.GetBaseException().Message);

    public FieldIndexStatus StatusOf(long index) =>
        _state?.FieldOf(index) is { } field ? FieldIndexStatus.Of(field, entries) : new FieldIndexStatus(0, 0);

    /// <summary>
    /// Sets the field indexes. Each batch that is not visible yet must note its changes to all of them. Never blocks. Call it before
    /// <see cref="Start"/> too, which drops the others.
    /// </summary>
    public void Declare(ImmutableArray<FieldIndex> indexes)
    {
        if (indexes == Declared) return;
        _declared = ImmutableCollectionsMarshal.AsArray(indexes)!;
        WorkArrived?.Invoke();
    }

    /// <summary>Connects the index to its opened store, and runs a first step, which completes the index of a small store.</summary>
    public void Start(Func<ISnapshot> takeSnapshot)
    {
        _takeSnapshot = takeSnapshot;
        Maintain();
    }

    /// <summary>Called during recovery: the key changes up to this sequence number will not be delivered.</summary>
    public void Skip(ulong sequence) => _backlog.Discard(sequence);

    /// <summary>Queues the encoded <see cref="KeyChanges"/> of a batch that is durable but not yet visible.</summary>
    /// <remarks>Blocks on I/O only at <see cref="BacklogStallBytes"/>.</remarks>
    public void Take(ulong lastSequence, ReadOnlySpan<byte> changes)
    {
        if (_backlog.Add(lastSequence, changes)) WorkArrived?.Invoke();
        if (_backlog.Bytes >= BacklogStallBytes && _takeSnapshot is not null) Keep();
    }

    /// <summary>Makes all changes so far durable, because their commit log is about to be discarded.</summary>
    public void Keep()
    {
        lock (_writeLock)
        {
            if (TryWrite(() => ApplyBacklog(advancesSequence: true)) || _backlog.Bytes <= BacklogLimitBytes) return;
            Suspend();
            _backlog.Discard(_backlog.Through);
        }
    }

    /// <summary>Records durably that the rows of a range are about to be dropped.</summary>
    public void Dropping(TokenRange tokens)
    {
        lock (_writeLock)
        {
            _isDropping = true;
            _drops++;
            _dropped = _dropped.With([tokens]);
            TryWrite(() => ApplyBacklog());
        }
    }

    /// <summary>Called when a drop has taken effect.</summary>
    public void Dropped()
    {
        _isDropping = false;
        WorkArrived?.Invoke();
    }

    /// <summary>Adds the keys of rows that are about to bypass the commit log. Durable on return.</summary>
    /// <returns>A handle to dispose of once the rows are visible, or will never be. Disposing of it does not block.</returns>
    /// <exception cref="IOException">
    /// The disk is full, or the index can be neither written nor deleted. The rows must not be added to the store.
    /// </exception>
    public IDisposable AddBulk(BulkKeys keys)
    {
        var load = new PendingLoad(this, keys.Tokens ?? default);
        if (keys.Tokens is null) return load;
        lock (_writeLock) _loads.Add(load);
        try
        {
            if (!TryWriteBulk(() => RebuildUncollected(keys, load))) return load;

            // Each batch releases the lock, so that a large load does not delay a flush or a range drop.
            foreach (var batch in keys.Batches)
            {
                if (!TryWriteBulk(() => Commit(KeyChanges.Read(batch), _state!))) return load;
            }

            TryWriteBulk(RenewStamp);
            return load;
        }
        catch
        {
            load.Dispose();
            throw;
        }
    }

    /// <summary>Reads a page. Returns null if the index is incomplete or unavailable. Reads from disk on the calling thread.</summary>
    public KeyIndexPage? Read(ReplicaKeyScan scan) => ReadAll([scan])?[0];

    /// <summary>Reads several pages of one <see cref="ReplicaKeyScan.Index"/>, one after the other.</summary>
    public KeyIndexPage[]? ReadAll(ReplicaKeyScan[] scans)
    {
        var generation = _generation;
        var index = scans[0].Index;
        if (_state is not { } state || !state.IsComplete(index)) return null;
        if (HasClockGoneBack(state))
        {
            WorkArrived?.Invoke();
            return null;
        }

        try
        {
            // Changes move from the backlog to the entries, so reading in that order misses none.
            var added = _backlog.AddedIn(scans);
            var pages = Array.ConvertAll(scans, scan => ReadPage(scan, added));
            return generation == _generation && _state?.IsComplete(index) == true ? pages : null;
        }
        catch (ObjectDisposedException)
        {
            return null;
        }
        catch (CorruptionException corruption)
        {
            _failure = corruption;
            WorkArrived?.Invoke();
            return null;
        }
    }

    /// <summary>Applies the backlog. Does nothing while the index cannot be written; <see cref="Maintain"/> reopens it.</summary>
    public void Apply()
    {
        lock (_writeLock)
        {
            if (_state is not null && entries.IsWritable) TryWrite(() => ApplyBacklog());
        }
    }

    /// <summary>Applies the backlog on the calling thread, and then frees the space of all removed entries.</summary>
    public Task CompactAsync()
    {
        Apply();
        return entries.CompactAllAsync();
    }

    /// <summary>Runs one bounded step of reopening, building, compacting or sweeping the index.</summary>
    /// <param name="startsSweep">False while more drops are expected, because each sweep reads the whole index.</param>
    public MaintenanceResult Maintain(bool startsSweep = true)
    {
        lock (_writeLock)
        {
            var result = MaintenanceResult.Failed;
            if (TryWrite(() => result = RunStep(startsSweep))) _failure = null;
            return result;
        }
    }

    /// <summary>Applies the backlog and closes the index. Call it after the store has been closed.</summary>
    public void Dispose()
    {
        lock (_writeLock)
        {
            if (_state is not null && entries.IsWritable) Keep();
            _isClosed = true;
            Suspend();
            entries.Close();
        }
    }

    private KeyIndexPage ReadPage(ReplicaKeyScan scan, List<KeyChange> added)
    {
        var reader = new LiveKeyReader(VerifiedTime(), Steps.SkipLimit) { ExpiredSince = scan.ExpiredSince, IsWatched = IsWatched };
        var page = reader.Read(entries.Scan(scan.From, scan.Until, scan.Index), scan);
        var end = page.EndIn(scan);
        if (entries.IsSparse(scan.From.Span, end.Span, scan.Index, reader.RetainedBytes))
        {
            _sparse = new SparseRange(scan.From.ToArray(), end.ToArray(), scan.Index, reader.Removable);
            WorkArrived?.Invoke();
        }

        return page.With(added.Where(reader.IsLive).Select(change => change.Key), scan);
    }

    /// <summary>Only a build after the load can find the entries of a field index that was declared while they were collected.</summary>
    private void RebuildUncollected(BulkKeys keys, PendingLoad load)
    {
        var missed = _state!.Fields.RemoveAll(field => keys.Indexes.Contains(field.Index));
        if (missed.IsEmpty) return;
        load.IsIndexed = false;
        Commit([], _state.Rebuilding(missed));
    }

    /// <summary>Drops the field indexes that are no longer declared, and begins to build the new ones. False if there are none.</summary>
    private bool TryAdoptDeclarations()
    {
        var declared = Declared;
        var dropped = _state!.Fields.RemoveAll(field => declared.Contains(field.Index));
        if (!dropped.IsEmpty)
        {
            // An interrupted drop must not leave an index that appears complete.
            Commit([], _state.Rebuilding(dropped));
            foreach (var field in dropped) entries.Drop(field.Id);
            Commit([], _state with { Fields = _state.Fields.RemoveAll(field => !declared.Contains(field.Index)) });
        }

        var added = declared.RemoveAll(index => _state.FieldOf(index.Id) is not null);
        if (added.IsEmpty) return !dropped.IsEmpty;

        // The build needs the keys of all batches that did not note the field, and the rows of the loads in progress.
        ApplyBacklog();
        _loads.ForEach(load => load.IsIndexed = false);
        Commit([], _state with { Fields = _state.Fields.AddRange(added.Select(index => new FieldIndexState(index))) });
        return true;
    }

    private bool TryWriteBulk(Action write)
    {
        lock (_writeLock)
        {
            // Apply the backlog first: it may remove one of these keys, and it records the load in the state.
            var isAdded = TryWrite(() =>
            {
                ApplyBacklog();
                write();
            });
            if (isAdded) return true;
            if (_isClosed) throw new IOException("The key index is closed.");
            if (StoreOutage.IsTransient(_failure))
                throw new IOException($"The key index cannot be written: {_failure!.GetBaseException().Message}", _failure);

            // No sequence number would reveal that these keys are missing.
            Delete("it could not be written");
            return false;
        }
    }

    /// <summary>Opens the index if necessary, and runs a write. Returns false, and records the failure, if either throws.</summary>
    private bool TryWrite(Action write)
    {
        Invariant.Assert(_writeLock.IsHeldByCurrentThread);
        if (_isClosed) return false;
        try
        {
            if (entries.IsCorrupt) Delete("it was corrupt");
            if (_state is { } state && HasClockGoneBack(state)) Delete("the clock went back after expired keys were removed");
            if (_state is null || !entries.IsWritable) Open();
            write();
            return true;
        }
        catch (Exception failure)
        {
            // The callers include the store's log and flush threads, where an exception would make the store read-only.
            _failure = failure;
            WorkArrived?.Invoke();
            return false;
        }
    }

    private void Open()
    {
        Suspend();
        string reason;
        try
        {
            if (entries.Open() is not { } state)
            {
                BeginBuild();
                return;
            }

            var stamp = entries.ReadStamp();
            if (WhyInvalid(state, stamp) is not { } invalid)
            {
                state = state with { Stamp = stamp, NextStamp = null };
                _backlog.Discard(state.Sequence);
                // A load that was interrupted by a crash may have added keys whose rows never arrived.
                _dropped = _dropped.With(state.Loading.Ranges);
                _state = state;
                // On a full disk the entries open read-only. They can serve reads, and this commit reports the cause.
                if (!entries.IsWritable) entries.Commit([], state);
                return;
            }

            reason = invalid;
        }
        catch (InvalidDataException corruption)
        {
            reason = $"it was unreadable ({corruption.Message.TrimEnd('.')})";
        }

        Delete(reason);
        entries.Open();
        BeginBuild();
    }

    private string? WhyInvalid(KeyIndexState state, ulong stamp)
    {
        if (state.StoreId != storeId) return "its store was replaced";
        if (state.Sequence < _backlog.After) return "it missed writes, for example those of an older release";
        if (state.Sequence > _backlog.Through) return "it was newer than its store";
        return stamp == state.Stamp || stamp == state.NextStamp ? null : "it did not match its store, for example after a restore";
    }

    private bool HasClockGoneBack(KeyIndexState state) =>
        state.Expired.Expires && VerifiedTime() is { } now && !state.Expired.HasEndedBy(now);

    private static ulong NewStamp() => BitConverter.ToUInt64(RandomNumberGenerator.GetBytes(sizeof(ulong))) | 1;

    /// <summary>Invalidates all earlier copies of the index. This one stays valid wherever a crash interrupts the change.</summary>
    private void RenewStamp()
    {
        var next = NewStamp();
        // After a failed renewal, the store may have either stamp.
        var current = _state!.NextStamp is null ? _state.Stamp : entries.ReadStamp();
        Commit([], _state with { Stamp = current, NextStamp = next });
        entries.WriteStamp(next);
        _state = _state with { Stamp = next, NextStamp = null };
    }

    private void BeginBuild()
    {
        _buildReason ??= "it did not exist";
        // The build reads the rows of all batches so far, and those of the loads in progress once they have ended.
        var through = _backlog.Through;
        _loads.ForEach(load => load.IsIndexed = false);
        var stamp = NewStamp();
        entries.WriteStamp(stamp);
        Commit([], new KeyIndexState(storeId, through) { BuildFrom = [], Stamp = stamp });
        _backlog.Discard(through);
        WorkArrived?.Invoke();
    }

    private void Delete(string reason)
    {
        _buildReason = reason;
        _sparse = null;
        Suspend();
        entries.Delete();
    }

    /// <summary>Stops serving reads until the index has been opened again.</summary>
    private void Suspend()
    {
        _state = null;
        _generation++;
    }

    /// <param name="advancesSequence">True to commit the sequence number even if no key has changed.</param>
    private void ApplyBacklog(bool advancesSequence = false)
    {
        var state = _state!;
        // Read the loads before the backlog, so that the backlog includes every removal from the time of a load that has ended.
        _loads.RemoveAll(load => load.HasEnded);
        var loading = TokenSet.Of(_loads.Select(load => load.Tokens));
        var isChanged = _backlog.Bytes > 0 || !_dropped.IsEmpty || !loading.Ranges.SequenceEqual(state.Loading.Ranges);
        if (!isChanged && !(advancesSequence && _backlog.Through > state.Sequence)) return;
        var (changes, through) = _backlog.Snapshot();
        Commit(changes, state with { Sequence = through, Stale = state.Stale.With(_dropped.Ranges), Loading = loading });
        _backlog.Discard(through);
        // A sweep removes keys that a copy of the store from before the drop still has.
        if (!_dropped.IsEmpty) RenewStamp();
        _dropped = TokenSet.Empty;
    }

    private MaintenanceResult RunStep(bool startsSweep)
    {
        // A load that has ended still defers removals until the backlog is applied.
        _loads.RemoveAll(load => load.HasEnded);
        if (!_dropped.IsEmpty || (_loads.Count == 0 && !_state!.Loading.IsEmpty)) ApplyBacklog();
        if (_state!.BuildFrom is null && TryAdoptDeclarations()) return MaintenanceResult.Worked;
        var state = _state;
        if (_sparse is { } sparse)
        {
            _sparse = null;
            if (sparse.Expired.Seconds > state.Expired.Seconds) Commit([], state with { Expired = sparse.Expired });
            entries.Compact(sparse.From, sparse.Until, sparse.Index, sparse.Expired);
            return MaintenanceResult.Worked;
        }

        var isBuilding = state.IsBuilding;
        if (!isBuilding && !state.IsSweeping && !Steps.NeedsSweep(state)) return MaintenanceResult.Idle;
        if (!isBuilding && !state.IsSweeping && !startsSweep) return MaintenanceResult.Blocked;
        if (_isDropping || (isBuilding ? _loads.Exists(load => !load.IsIndexed) : _loads.Count > 0)) return MaintenanceResult.Blocked;

        // A note arrives just before its batch becomes visible. Older rows would undo the changes that the index has already applied.
        using var rows = _takeSnapshot!();
        if (rows.Sequence < state.Sequence) return MaintenanceResult.Blocked;
        var (changes, next) = state switch
        {
            { BuildFrom: not null } => Steps.Build(state, rows),
            { IsBuilding: true } => Steps.BuildField(state, rows, entries),
            _ => Steps.Sweep(state, rows, entries, VerifiedTime()),
        };
        Commit(changes, next);
        return MaintenanceResult.Worked;
    }

    /// <summary>Commits changes, except for removals in a range that was being loaded when the previous state was committed.</summary>
    private void Commit(IEnumerable<KeyChange> changes, KeyIndexState next)
    {
        var known = next;
        changes = changes.Where(change => change.Index == KeyChange.KeyOrder || known.FieldOf(change.Index) is not null);
        if (!next.Fields.IsEmpty) next = next.Counting(changes);
        if (_state is { Loading: { IsEmpty: false } loading } && changes.Any(change => !change.IsAdded))
        {
            var isDeferred = changes.ToLookup(change => !change.IsAdded && loading.Contains(change.Token));
            var tokens = isDeferred[true].Select(change => change.Token);
            next = next with { Stale = next.Stale.With([.. tokens.Select(token => new TokenRange(token, token))]) };
            changes = isDeferred[false];
        }

        entries.Commit(changes.Select(change => change.Lifetime.Expires ? WithSafeExpiry(change) : change), next);
        _state = next;
    }

    /// <summary>During a load, it is unknown whether the loaded row or a written one survives, so the longer lifetime counts.</summary>
    private KeyChange WithSafeExpiry(KeyChange change)
    {
        if (!StoresExpiry()) return change with { Lifetime = KeyLifetime.Forever };
        if (_state is not { Loading: { IsEmpty: false } loading } || !loading.Contains(change.Token)) return change;
        return change with { Lifetime = KeyLifetime.Longer(change.Lifetime, entries.LifetimeOf(change.Key.Span, change.Index)) };
    }

    private sealed record SparseRange(byte[] From, byte[] Until, long Index, KeyLifetime Expired);

    private sealed class PendingLoad(KeyIndex index, TokenRange tokens) : IDisposable
    {
        private volatile bool _hasEnded;

        public TokenRange Tokens => tokens;

        public bool HasEnded => _hasEnded;

        /// <summary>False if only a build after the load can find some of its entries.</summary>
        public bool IsIndexed { get; set; } = true;

        public void Dispose()
        {
            _hasEnded = true;
            index.WorkArrived?.Invoke();
        }
    }
}
