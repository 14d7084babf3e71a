using AkkaKv.Protocol;
using AkkaKv.Storage;

namespace AkkaKv.Node;

/// <summary>
/// Serves the requests for one store and is its only writer. It queues each write, applies the queued writes, commits them as one batch,
/// and acknowledges them after the fsync. It is a pure state machine: threads, actors and disk I/O are behind <see cref="IStorePort"/>.
/// </summary>
/// <remarks>
/// <para>This is group commit with one batch in flight (<see cref="CommitRound"/>). Writes that arrive during a commit are applied
/// immediately and form the next batch, so a busy store syncs large groups and an idle one syncs each write without delay. Even a write
/// that changes nothing is acknowledged only with its round, because the row that it saw may not be durable yet.</para>
/// <para><see cref="RoundWriter"/> applies each write to its row. A write that needs a disk read, a new dot epoch or a higher floor is
/// parked and does not block the others (<see cref="PendingWrites"/>).</para>
/// <code>
/// ReplicaRead                          -> ReplicaRecord, immediately from memory or after a disk read
/// ConditionUnlock                      -> ReplicaStored, immediately
/// AssignDotRequest                     -> DotAssigned when applied, then ReplicaStored when durable
/// ReplicaStore                         -> ReplicaStored when durable
/// RegisterRequest                      -> RegisterVote; a grant waits until it is durable
/// RegisterVectorQuery                  -> RegisterVector, immediately from memory or after disk reads
/// PartitionPrepare                     -> RegisterVote when the floor is durable
/// StoreChosenRegister                  -> RegisterVote when durable
/// StoreHintsRequest, StoreRegisterHint -> ReplicaStored when durable
/// RemoveHintRequest, HintSettled       -> ReplicaStored when durable
/// ReplicaScan                          -> ReplicaRows
/// ReplicaKeyScan                       -> ReplicaKeys
/// RemoveRequest, PruneRequest          -> PurgeApplied when durable
/// MarkHolderRequest                    -> ReplicaStored when the stray mark is durable
/// StoreBarrier                         -> ReplicaStored when all earlier writes are durable
/// RewriteRequest                       -> ReplicaStored; the node sends this to itself after losing rows
/// TrackRangeRequest, RangeDropRequest  -> ReplicaStored
/// IngestRequest                        -> ReplicaStored when the table is durable
/// </code>
/// <para>A range drop or an ingestion is exclusive: it runs between two rounds, and no write is applied meanwhile. Reads continue.</para>
/// <para>The <see cref="RowCache"/> holds only what the store holds durably. A round updates it when its commit completes. It is suspended
/// whenever rows may change in another way: during an exclusive request, while rows are lost, and after a failed commit.</para>
/// <para>After a failed commit, the store rejects all writes. The batch may or may not be on disk, and other nodes have already seen its
/// dots (version IDs), so the next write to one of its keys could reuse a dot.</para>
/// <para>With one batch in flight, <see cref="CommitQueueFullException"/> cannot occur. Writes beyond <see cref="PendingWrites.Limit"/> are
/// rejected immediately. Not thread-safe.</para>
/// </remarks>
internal sealed class StoreReplica
{
    /// <summary>The most reads that wait for a purge number. Further reads are served under the old number, which is safe.</summary>
    private const int WaitingReadLimit = 4_096;

    /// <summary>The most partition promises that wait for the disk. Further requests are rejected.</summary>
    private const int WaitingPromiseLimit = 256;

    /// <summary>The most requests that wait for a stray mark. Further ones are rejected.</summary>
    private const int WaitingMarkLimit = 16_384;

    private static readonly ReplicaStored Stored = new();

    private readonly IStorePort _port;
    private readonly IStorageEngine _engine;
    private readonly RecordMerge _merge;
    private readonly TimeProvider _time;
    private readonly PendingWrites _pending = new();
    private readonly RoundWriter _writer;
    private readonly ReplicaReads _reads;
    private readonly VectorReads _vectors;
    private readonly RowCache _cache;
    private readonly RingFence _fence = new();
    private readonly ConditionLocks _locks = new();
    private readonly RangeWriteTracker _watch = new();
    private readonly Queue<(object Caller, ReplicaWork Work)> _exclusives = new();

    /// <summary>The commits in flight, oldest first. There are two only after <see cref="Close"/>.</summary>
    private readonly Queue<PendingCommit> _unpublished = new(2);

    /// <summary>The <see cref="ReplicaGate.LossVersion"/> with which the cache is consistent.</summary>
    private int _lossVersion;
    private Exception? _failure;

    /// <summary>The round that is accepting writes.</summary>
    private CommitRound _next;

    /// <summary>The round that is being committed, if <see cref="_isCommitting"/>.</summary>
    private CommitRound _current;
    private bool _isCommitting;
    private bool _isExclusive;
    private bool _isDrainScheduled;
    private int _waitingReads;
    private int _waitingPromises;
    private int _waitingMarks;

    /// <summary>The ingestion that is being committed, if any.</summary>
    private (object Caller, ulong Number)? _ingesting;

    /// <summary>Creates the replica for one store.</summary>
    /// <param name="port">Sends responses, commits batches and reads from disk.</param>
    /// <param name="engine">The store. This class reads only the rows that are in memory.</param>
    /// <param name="merge">Applies a write to a record.</param>
    /// <param name="time">The clock, for deadlines.</param>
    /// <param name="keepsLeaves">True if each batch also carries its changes to the store's Merkle tree.</param>
    /// <param name="keepsKeys">True if each batch also carries its changes to the store's key index.</param>
    /// <param name="cache">An empty row cache; null for none.</param>
    /// <param name="stores">All stores of the node, in the order of <see cref="StoreIndex"/>; null if it has only this one.</param>
    public StoreReplica(
        IStorePort port, IStorageEngine engine, RecordMerge merge, TimeProvider time, bool keepsLeaves = false, bool keepsKeys = false,
        RowCache? cache = null, IReadOnlyList<IStorageEngine>? stores = null)
    {
        _cache = cache ?? new RowCache(Memory<byte>.Empty);
        _port = port;
        _engine = engine;
        _merge = merge;
        _time = time;
        _next = new CommitRound(keepsLeaves, keepsKeys);
        _current = new CommitRound(keepsLeaves, keepsKeys);
        _reads = new ReplicaReads(port, engine, _cache, merge.Purges);
        _vectors = new VectorReads(port, stores ?? [engine], engine, _reads, merge.Purges);
        _writer = new RoundWriter(engine, _cache, merge, _pending, port, time, _fence, _watch, WriteMetadataFor);
    }

    /// <summary>The row cache. Read rows through <see cref="TryReadCached"/>, which checks that they may be served.</summary>
    public RowCache Cache => _cache;

    /// <summary>Stores hints; null if this replica keeps none.</summary>
    public HintStore? Hints
    {
        get => _writer.Hints;
        init => _writer.Hints = value;
    }

    /// <summary>Logs and publishes the changed keys of each commit; null for none.</summary>
    public IChangeSink? Changes
    {
        get => _writer.Changes;
        init => _writer.Changes = value;
    }

    public TransactionRows? TransactionRows
    {
        get => _writer.TransactionRows;
        init => _writer.TransactionRows = value;
    }

    /// <summary>The store's key index, which this replica tells about the field indexes; null for none.</summary>
    public KeyIndex? Keys
    {
        get => _writer.Keys;
        init => _writer.Keys = value;
    }

    /// <inheritdoc cref="RoundWriter.Space"/>
    public MemberSpace? Space
    {
        init => _writer.Space = value;
    }

    public LastChanges? LastChanges { get; init; }

    /// <summary>Rejects requests that the disk's state does not allow; null to allow all.</summary>
    public ReplicaGate? Gate { get; init; }

    /// <summary>
    /// Called with a ring epoch once every write that was checked against an older ring is durable, and no more can be applied.
    /// </summary>
    public Action<long>? OnRingApplied { get; init; }

    /// <summary>A test hook; null in production.</summary>
    public IStoreObserver? Observer
    {
        init => _writer.Observer = value;
    }

    /// <summary>Why the store rejects writes; null while it accepts them.</summary>
    private string? WhyReadOnly =>
        !_engine.State.AcceptsCommits ? $"its store is not accepting writes: {_engine.State}"
        : _failure is not null ? $"its store is not accepting writes: {_failure.Message}"
        : null;

    /// <summary>
    /// Adopts a new ring and rejects requests routed by a stale one from now on. The in-flight batch may still contain such writes, so
    /// <see cref="OnRingApplied"/> is not called until it commits.
    /// </summary>
    public void SetRing(Ring ring)
    {
        Changes?.UseRing(ring);
        _fence.Ring = ring;
        ReportRing();
    }

    /// <summary>Handles the requests that arrived in one message.</summary>
    public void Handle(object caller, params ReadOnlySpan<ReplicaWork> requests)
    {
        CheckCache();
        var now = Monotonic.Milliseconds(_time);
        foreach (ref readonly var work in requests) Begin(caller, work, now);
        _reads.Flush(caller);
    }

    /// <summary>
    /// Reads a row from the cache for a coordinator on the same thread. Returns false if it must send a <see cref="ReplicaRead"/> instead.
    /// </summary>
    public bool TryReadCached(RowId row, long ringEpoch, out CachedRecord cached)
    {
        cached = default;
        if (Gate is { IsOpen: false } || !_fence.Allows(row.Token, ringEpoch)) return false;
        CheckCache();
        // Read the purge number first: a record must never be sent with a higher number than it was read under.
        var purgeNumber = _merge.Purges.NumberOf(row.Token);
        if (!_reads.TryGetCached(row, out var record, out var hash)) return false;
        cached = new CachedRecord(hash, record.ToArray(), purgeNumber);
        return true;
    }

    /// <summary>Estimates the size of a row without loading it; null if this replica cannot tell.</summary>
    public int? EstimateBytes(RowId row) => Gate is { IsOpen: false } ? null : _reads.EstimateBytes(row);

    /// <summary>Applies the queued writes, and commits them unless another batch is in flight.</summary>
    public void Drain()
    {
        _isDrainScheduled = false;
        // OnCommitCompleted schedules another drain when the exclusive request finishes.
        if (_isExclusive) return;
        CheckCache();
        if (WhyReadOnly is { } why)
        {
            var refusal = new ReplicaRefusal(RefusalReason.ReadOnly, why);
            while (_pending.TryTake(out var write)) _port.Respond(write.Caller, new WorkResponse(write.Work.Number, refusal));
        }
        else if (_exclusives.Count == 0)
        {
            if (_next.IsEmpty) _next.RingEpoch = _fence.Ring?.Epoch ?? 0;
            _writer.Fill(_next, _isCommitting ? _current : null);
        }

        if (!_isCommitting) Commit();
        // Queries and rejected writes can fill a round without causing a commit, whose completion would drain the rest.
        if (!_isCommitting && _exclusives.Count == 0) ScheduleDrain();
    }

    /// <summary>Called when the in-flight commit or range drop has completed or failed.</summary>
    public void OnCommitCompleted(Exception? failure)
    {
        _isCommitting = _isExclusive = false;
        _cache.SuspendedRange = null;
        if (failure is not null)
        {
            _failure = failure;
            _port.Report(
                $"A commit failed; {_current.Writers + _next.Writers} writes were not acknowledged, and the store is now read-only",
                failure);
        }

        var refusal = failure is null ? null : new ReplicaRefusal(RefusalReason.ReadOnly, failure.Message);
        _reads.Committing = null;
        CheckCache();
        _current.Update(_cache);
        if (LastChanges is not null) _current.Update(LastChanges);
        PublishOldest();
        End(_current, refusal);
        // The next round builds on rows from the failed batch, which may be missing from the commit log.
        if (refusal is not null) End(_next, refusal);
        ReportRing();
        while (!_isCommitting && _next.IsEmpty && _exclusives.TryDequeue(out var next)) RunExclusive(next.Caller, next.Work);
        ScheduleDrain();
    }

    /// <summary>Called when the in-flight ingestion has completed or failed. A conflict does not affect other writes.</summary>
    public void OnIngested(Exception? failure)
    {
        var (caller, number) = _ingesting!.Value;
        _ingesting = null;
        if (failure is null) _port.Respond(caller, new WorkResponse(number, Stored));
        else Reject(caller, number, failure is StorageReadOnlyException ? RefusalReason.ReadOnly : RefusalReason.Changed, failure.Message);
        OnCommitCompleted(null);
    }

    /// <summary>
    /// Shuts down; this must be the last call. Writes that were already applied are committed after the in-flight batch, because other
    /// nodes have seen their dots, and after a clean shutdown the next start resumes the dot counters from disk.
    /// </summary>
    public void Close()
    {
        if (_next.Batch.Count > 0) _port.Commit(Seal(_next));
    }

    /// <summary>Publishes the changes of the oldest commit in flight, which has ended. It also works after <see cref="Close"/>.</summary>
    public void PublishOldest()
    {
        if (_unpublished.TryDequeue(out var commit)) Changes!.Publish(commit);
    }

    /// <summary>Called when the rows that parked writes are waiting for have been read from disk.</summary>
    public void OnRowsFetched(IReadOnlyList<FetchedRow> rows)
    {
        foreach (var row in rows)
        {
            if (row.Failure is null)
            {
                _pending.Resume(row);
                continue;
            }

            foreach (var write in _pending.Abandon(RowId.FromRowKey(row.RowKey)))
                Reject(write.Caller, write.Work.Number, RefusalReason.Unreadable, row.Failure.Message);
        }

        ScheduleDrain();
    }

    private void End(CommitRound round, ReplicaRefusal? refusal)
    {
        foreach (var row in round.DeferredRows) _pending.Retry(row, skipsFirst: false);
        foreach (var (token, keyLock) in round.Locks) _locks.Unlock(token, keyLock);
        round.End(_port, refusal);
    }

    /// <summary>Suspends the cache while rows may change outside of commit rounds.</summary>
    private void CheckCache()
    {
        // Rows may have been lost and restored since the last check.
        if (Gate?.LossVersion is { } version && version != _lossVersion)
        {
            _lossVersion = version;
            _cache.Clear();
        }

        _cache.IsSuspended = _failure is not null || Gate is { HasLosses: true };
    }

    private void Begin(object caller, in ReplicaWork work, long now)
    {
        if (now >= work.Deadline)
        {
            Reject(caller, work.Number, RefusalReason.Expired, "the request's deadline has passed");
            return;
        }

        if (Gate?.WhyNot(work.Request) is { } closed)
        {
            _port.Respond(caller, new WorkResponse(work.Number, closed));
            return;
        }

        // Writes are checked against the ring when they are applied.
        if (work.Request is ReplicaRead or RegisterVectorQuery or ReplicaScan or ReplicaKeyScan or PartitionPrepare
            && _fence.Refusal(work.Request, work.RingEpoch) is { } refusal)
        {
            _port.Respond(caller, new WorkResponse(work.Number, refusal));
            return;
        }

        switch (work.Request)
        {
            case ReplicaRead read when read.Holder != default && !IsMarked(Token.Of(read.Key.Span), new(read.Holder, read.PurgeNumber)):
                HandleAfterMarking(caller, work, Token.Of(read.Key.Span), new StrayMark(read.Holder, read.PurgeNumber));
                break;
            case ReplicaRead read:
                var row = RowId.Of(read.Key);
                if (read.Lock is not null && _locks.TryLock(row.Token, read.Lock, now, work.Deadline) is { } locked)
                    _port.Respond(caller, new WorkResponse(work.Number, locked));
                else if (read.PurgeNumber > 0 && _merge.Purges.ShouldAdopt(row.Token, read.PurgeNumber) && _waitingReads < WaitingReadLimit)
                    ReadAfterAdopting(caller, work, row.Token, read.PurgeNumber);
                else
                    _reads.Add(caller, work.Number, read, row);
                break;
            case ConditionUnlock unlock:
                _locks.Unlock(Token.Of(unlock.Key.Span), unlock.Lock);
                _port.Respond(caller, new WorkResponse(work.Number, Stored));
                break;
            case RegisterVectorQuery query:
                if (_vectors.TryReadFromMemory(query) is { } vector) RespondToVector(caller, work, _lossVersion, vector);
                else ReadVectorFromDisk(caller, work, query);
                break;
            case ReplicaScan scan:
                _port.Scan(caller, work.Number, scan);
                break;
            case ReplicaKeyScan scan:
                _port.ScanKeys(caller, work.Number, scan);
                break;
            case AssignDotRequest dotRequest:
                Enqueue(caller, work, RowId.Of(dotRequest.Key));
                break;
            case ReplicaStore store:
                Enqueue(caller, work, RowId.Of(store.Key));
                break;
            case RegisterRequest register:
                Enqueue(caller, work, RowId.Of(register.Key));
                break;
            case PartitionPrepare prepare when prepare.FirstToken <= prepare.LastToken:
                PromisePartition(caller, work, prepare);
                break;
            case StoreChosenRegister chosen:
                Enqueue(caller, work, RowId.Of(chosen.Key));
                break;
            case StoreHintsRequest hints:
                Enqueue(caller, work, RowId.Of(hints.Store.Key));
                break;
            case StoreRegisterHint hint:
                Enqueue(caller, work, RowId.Of(hint.Key));
                break;
            case RemoveHintRequest removal:
                Enqueue(caller, work, RowId.Of(removal.Key));
                break;
            case HintSettled settled:
                Enqueue(caller, work, RowId.Of(settled.Key));
                break;
            case TrackRangeRequest watch:
                // Watch every write from now on. The caller checks earlier writes on disk, so respond only once they are durable.
                _watch.Begin(watch);
                Enqueue(caller, work, RowId.FromRowKey(StoreBarrier.RowKey));
                break;
            case RangeDropRequest or IngestRequest:
                RunExclusive(caller, work);
                break;
            case RemoveRequest remove:
                Enqueue(caller, work, RowId.FromRowKey(remove.RowKey));
                break;
            case PruneRequest prune:
                Enqueue(caller, work, RowId.FromRowKey(prune.RowKey));
                break;
            case MarkHolderRequest request:
                MarkHolder(caller, work, request);
                break;
            case StoreBarrier:
                Enqueue(caller, work, RowId.FromRowKey(StoreBarrier.RowKey));
                break;
            case RewriteRequest rewrite:
                Enqueue(caller, work, RowId.FromRowKey(rewrite.RowKey));
                break;
            default:
                Reject(caller, work.Number, RefusalReason.Unreadable, $"a store cannot handle {work.Request.GetType().Name}");
                break;
        }
    }

    /// <summary>Delays a read until its purge number is durable, because replicas would reject a record read under an older one.</summary>
    private void ReadAfterAdopting(object caller, ReplicaWork work, Token token, ulong purgeNumber)
    {
        _waitingReads++;
        _port.WriteMetadata(() => _merge.Purges.AdoptIfPossible(token, purgeNumber), failure =>
        {
            _waitingReads--;
            if (failure is null) Handle(caller, work);
            else Reject(caller, work.Number, RefusalReason.Unreadable, failure.Message);
        });
    }

    private void MarkHolder(object caller, in ReplicaWork work, MarkHolderRequest request)
    {
        // Check the number after the mark: a purge that raises it later then finds the mark.
        var isMarked = IsMarked(request.Token, request.Mark);
        if (_merge.CheckPurgeNumber(request.Token, request.Mark.PurgeNumber) is { } stale)
            _port.Respond(caller, new WorkResponse(work.Number, stale));
        else if (isMarked)
            _port.Respond(caller, new WorkResponse(work.Number, Stored));
        else
            HandleAfterMarking(caller, work, request.Token, request.Mark);
    }

    private bool IsMarked(Token token, StrayMark mark) => _merge.Purges.Current.ValueOf(token).Marks.Covers(mark.Holder, mark.PurgeNumber);

    private void HandleAfterMarking(object caller, ReplicaWork work, Token token, StrayMark mark)
    {
        if (_waitingMarks == WaitingMarkLimit)
        {
            Reject(caller, work.Number, RefusalReason.Overloaded, "too many requests are waiting for the disk");
            return;
        }

        _waitingMarks++;
        _port.WriteMetadata(() => _merge.Purges.Mark(token, mark), failure =>
        {
            _waitingMarks--;
            if (failure is null) Handle(caller, work);
            else Reject(caller, work.Number, RefusalReason.ReadOnly, failure.Message);
        });
    }

    private void ReadVectorFromDisk(object caller, ReplicaWork work, RegisterVectorQuery query)
    {
        var lossVersion = _lossVersion;
        _vectors.ReadFromDisk(query, vector => RespondToVector(caller, work, lossVersion, vector));
    }

    /// <summary>Checks again after the rows were read, because a snapshot relies on the replica's state at that instant.</summary>
    private void RespondToVector(object caller, in ReplicaWork work, int lossVersion, ReplicaReply vector)
    {
        if (Gate is { } gate && gate.LossVersion != lossVersion)
            Reject(caller, work.Number, RefusalReason.Rebuilding, "it lost rows during the read");
        else
            _port.Respond(caller, new WorkResponse(work.Number, _fence.Refusal(work.Request, work.RingEpoch) ?? vector));
    }

    private void PromisePartition(object caller, ReplicaWork work, PartitionPrepare prepare)
    {
        if (_waitingPromises == WaitingPromiseLimit)
        {
            Reject(caller, work.Number, RefusalReason.Overloaded, "too many promises are waiting for the disk");
            return;
        }

        var (range, isGranted) = (new TokenRange(new Token(prepare.FirstToken), new Token(prepare.LastToken)), false);
        _waitingPromises++;
        _port.WriteMetadata(() => isGranted = _merge.Purges.TryPromise(range, prepare.Round), failure =>
        {
            _waitingPromises--;
            // Check the ring again: a move that began meanwhile may have streamed the old floor.
            ReplicaReply? refusal =
                failure is null ? _fence.Refusal(prepare, work.RingEpoch) : new ReplicaRefusal(RefusalReason.ReadOnly, failure.Message);
            var vote = new RegisterVote(isGranted, _merge.Purges.FloorOf(range).Promised);
            _port.Respond(caller, new WorkResponse(work.Number, refusal ?? vote));
        });
    }

    /// <summary>Parks a write until the metadata that it depends on is durable. The write is then checked and applied again.</summary>
    private void WriteMetadataFor(PendingWrite write, Action writeMetadata)
    {
        _pending.Park(write);
        _port.WriteMetadata(writeMetadata, failure =>
        {
            _pending.Retry(write.Row, skipsFirst: failure is not null);
            if (failure is not null) Reject(write.Caller, write.Work.Number, RefusalReason.Unreadable, failure.Message);
            ScheduleDrain();
        });
    }

    private void Enqueue(object caller, in ReplicaWork work, RowId row)
    {
        if (WhyReadOnly is { } why)
        {
            Reject(caller, work.Number, RefusalReason.ReadOnly, why);
            return;
        }

        if (_pending.IsFull)
        {
            Reject(caller, work.Number, RefusalReason.Overloaded, "too many writes are waiting for the disk");
            return;
        }

        _cache.PrefetchBucket(row.Token);
        _pending.Add(new PendingWrite(work, caller, row));
        ScheduleDrain();
    }

    private void ScheduleDrain()
    {
        if (_isExclusive || _isDrainScheduled) return;
        if (_isCommitting ? _pending.IsEmpty || _next.IsFull : _pending.IsEmpty && _next.IsEmpty) return;
        _isDrainScheduled = true;
        _port.DrainSoon();
    }

    private void Commit()
    {
        // Only one batch is in flight, and the previous round has sent all of its responses.
        Invariant.Assert(!_isCommitting && _current.IsEmpty);
        if (_next.IsEmpty) return;
        (_current, _next) = (_next, _current);
        if (_current.Batch.Count == 0)
        {
            // The round changed nothing and no batch is in flight, so every row that its writes saw is already durable.
            OnCommitCompleted(null);
            return;
        }

        _isCommitting = true;
        _reads.Committing = _current;
        _port.Commit(Seal(_current));
    }

    private WriteBatch Seal(CommitRound round)
    {
        if (Changes is { } changes) _unpublished.Enqueue(changes.Begin(round, round.Batch));
        return round.Seal();
    }

    /// <summary>Reports the oldest ring that any write which is not yet durable, or any future write, is checked against.</summary>
    private void ReportRing()
    {
        if (_isCommitting || _fence.Ring is not { } ring) return;
        var oldest = _next.IsEmpty ? ring.Epoch : _next.RingEpoch;
        if (oldest == ring.Epoch) Keys?.Declare(ring.StoredIndexes);
        OnRingApplied?.Invoke(oldest);
    }

    /// <summary>Starts a range drop or an ingestion, or queues it until all applied writes are durable.</summary>
    private void RunExclusive(object caller, ReplicaWork work)
    {
        if (_isCommitting || !_next.IsEmpty) _exclusives.Enqueue((caller, work));
        else if (WhyReadOnly is { } why) Reject(caller, work.Number, RefusalReason.ReadOnly, why);
        else if (work.Request is IngestRequest ingest) Ingest(caller, work, ingest);
        else Drop(caller, work.Number, (RangeDropRequest)work.Request);
    }

    /// <summary>
    /// Commits an ingestion while no commit is in flight. A write to one of its keys therefore either comes first and is reported as
    /// shadowing the row, or comes afterward and merges with it. A purge's barrier also waits for it.
    /// </summary>
    private void Ingest(object caller, ReplicaWork work, IngestRequest ingest)
    {
        if ((_fence.Refusal(ingest, work.RingEpoch) ?? ingest.CheckPurges(_merge.Purges)) is { } refusal)
        {
            _port.Respond(caller, new WorkResponse(work.Number, refusal));
            return;
        }

        if (Changes is { } changes)
        {
            // The load has left out the watched keys, but a watch may have begun since. The sender then loads the chunk again.
            if (changes.TryBeginUnlogged(ingest.Keys) is not { } commit)
            {
                Reject(caller, work.Number, RefusalReason.Overloaded, "a watch of the loaded keys has begun");
                return;
            }

            _unpublished.Enqueue(commit);
        }

        _watch.Note(ingest.Tokens);
        // A write that has already read its row would replace the ingested record instead of merging with it.
        _pending.DiscardFetchedRows(ingest.Tokens);
        _isCommitting = _isExclusive = true;
        _cache.SuspendedRange = ingest.Tokens;
        _ingesting = (caller, work.Number);
        _port.Ingest(ingest.Ingestion);
    }

    /// <summary>
    /// Drops a range of rows while no commit is in flight. A write to the range therefore either comes first and prevents the drop, or
    /// comes afterward and survives.
    /// </summary>
    private void Drop(object caller, ulong number, RangeDropRequest drop)
    {
        if (!_watch.IsUnchanged(drop))
        {
            Reject(caller, number, RefusalReason.Changed, "the range was written to in the meantime");
        }
        else if (Hints is not null && Hints.HoldsAny(RowKey.TokenOf(drop.From.Span), LastTokenOf(drop)))
        {
            // The range contains fallback copies for other replicas. The drop is retried after they have been handed off.
            Reject(caller, number, RefusalReason.Changed, "the range contains hints for other replicas");
        }
        else
        {
            Invariant.Assert(_current.IsEmpty);
            var tokens = new TokenRange(RowKey.TokenOf(drop.From.Span), LastTokenOf(drop));
            _pending.DiscardFetchedRows(tokens);
            _isCommitting = _isExclusive = true;
            _cache.SuspendedRange = tokens;
            // Close the dot epochs durably before the drop, so that no dot of a dropped record is assigned again.
            _port.WriteMetadata(() => _merge.BeforeRemovingRange(tokens), failure =>
            {
                _current.ReplyAfterCommit(
                    caller, number, failure is null ? Stored : new ReplicaRefusal(RefusalReason.ReadOnly, failure.Message));
                if (failure is null) _port.Drop(drop);
                else OnCommitCompleted(null);
            });
        }
    }

    /// <summary>The last token of a dropped range, which ends at a Merkle leaf boundary or at the end of the token space.</summary>
    private static Token LastTokenOf(RangeDropRequest drop) =>
        drop.Until.Length is RowKey.TokenBytes && RowKey.TokenOf(drop.Until.Span) is { Value: > 0 } until
            ? new Token(until.Value - 1)
            : new Token(ulong.MaxValue);

    private void Reject(object caller, ulong number, RefusalReason reason, string detail) =>
        _port.Respond(caller, new WorkResponse(number, new ReplicaRefusal(reason, detail)));
}
