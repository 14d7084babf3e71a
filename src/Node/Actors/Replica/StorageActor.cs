using System.Collections.Immutable;
using System.Diagnostics;
using Akka.Actor;
using Akka.Event;
using AkkaKv.Protocol;
using AkkaKv.Storage;

namespace AkkaKv.Node;

/// <summary>
/// The single writer of one store. The <see cref="StoreReplica"/> decides how requests change the store; this actor delivers its messages,
/// commits its batches, and runs disk reads on other threads.
/// </summary>
/// <remarks>
/// <code>
/// ReplicaWork, Batch(ReplicaWork)  -> WorkResponse, Batch(WorkResponse): see StoreReplica
/// RingChanged                      requests routed with an older ring may be rejected from now on (RingFence)
/// Drain                            batches the writes of this event loop iteration
/// RetryReads                       looks up the rows that missed the page cache in the previous iteration
/// Committed, Fetched, ScanDone     a disk operation has finished
/// ReadDone                         a vectored read from disk has finished
/// Ingested                         a table was added to the store, or rejected
/// MetadataWritten                  a write of the purge table or the dot epochs has finished
/// </code>
/// <para>Responses that become ready together are sent to each caller as one <see cref="Batch{T}"/>.</para>
/// <para>Bounds: <see cref="ReadLimit"/> pending disk reads and <see cref="ScanLimit"/> scans and vectored reads; more are rejected.</para>
/// </remarks>
#pragma warning disable CA1001 // Akka does not dispose this actor. It disposes its fields when it stops.
internal sealed class StorageActor : ActorBase, IStorePort
#pragma warning restore CA1001
{
    private const int ReadLimit = 4_096;
    private const int ScanLimit = 256;

    private readonly ImmutableArray<IStorageEngine> _stores;
    private readonly ImmutableArray<KeyIndex> _keyIndexes;
    private readonly IStorageEngine _engine;
    private readonly PurgeTable _purges;
    private readonly MetadataWriter _metadata;
    private readonly ILoggingAdapter _log = Context.GetLogger();
    private readonly IActorRef _self;
    private readonly Outgoing<WorkResponse> _responses = new();
    private readonly MissedReads<(IActorRef Caller, ulong Number, ReplicaRead Read, ulong PurgeNumber)> _readers;
    private readonly MissedReads<byte[]> _fetchers;
    private readonly StoreReplica _replica;
    private readonly Action<Exception?> _tellCommitted;
    private readonly NativeBuffer _cacheMemory;
    private readonly LoopLocal<StoreReplica> _published;
    private readonly ReplicaSpans _spans;
    private readonly DelayLog _delays;
    private readonly Action<Exception?> _tellSynced;

    /// <summary>When the batch in flight was submitted, as a timestamp of <see cref="Stopwatch"/>.</summary>
    private long _submittedAt;
    private int _scans;
    private bool _isRetryScheduled;

    /// <summary>Creates the writer of one store.</summary>
    /// <param name="environment">What the node's stores share.</param>
    /// <param name="index">The store that this actor writes.</param>
    /// <param name="merge">Merges a write with the record that the store holds.</param>
    /// <param name="hints">Adds hints to the batches; null for a store without hints.</param>
    /// <param name="published">Receives the replica, so that the coordinator on this loop can read cached rows.</param>
    public StorageActor(StoreEnvironment environment, int index, RecordMerge merge, HintStore? hints, LoopLocal<StoreReplica> published)
    {
        _spans = new ReplicaSpans(environment.Meters.Tracer);
        _delays = environment.Meters.Delays;
        _tellSynced = TellSynced;
        _stores = environment.Stores;
        _keyIndexes = environment.KeyIndexes;
        _engine = _stores[index];
        _purges = merge.Purges;
        _metadata = environment.Metadata;
        _self = Self;
        _readers = new(_engine, ReadLimit, RespondToReads, _delays);

        // There is at most one fetch for each write that waits for its row, so this limit is never reached.
        _fetchers = new(_engine, PendingWrites.Limit, TellFetched, _delays);
        _tellCommitted = failure => _self.Tell(new Committed(this, failure), _self);
        _cacheMemory = new NativeBuffer(environment.RowCacheBytes);
        _published = published;
        var cache = new RowCache(_cacheMemory.Memory);
        _replica = new StoreReplica(this, _engine, merge, environment.Time, environment.KeepsLeaves, !_keyIndexes.IsEmpty, cache, _stores)
        {
            Hints = hints,
            Keys = _keyIndexes.ElementAtOrDefault(index),
            Gate = environment.Gate,
            Space = environment.Gate?.Space,
            Changes = environment.Changes,
            TransactionRows = environment.TransactionRows,
            LastChanges = environment.LastChanges,
            OnRingApplied = epoch => environment.AppliedRing.Note(index, epoch),
        };
    }

    private sealed class Drain
    {
        public static Drain Instance { get; } = new();
    }

    private sealed class RetryReads
    {
        public static RetryReads Instance { get; } = new();
    }

    private sealed class ScanDone
    {
        public static ScanDone Instance { get; } = new();
    }

    private sealed record Committed(StorageActor Owner, Exception? Failure);

    private sealed record Ingested(StorageActor Owner, Exception? Failure);

    private sealed record MetadataWritten(StorageActor Owner, Action<Exception?> Completed, Exception? Failure);

    private sealed record ReadDone(StorageActor Owner, Action<ReplicaReply> Completed, ReplicaReply Reply);

    private sealed record Fetched(IReadOnlyList<FetchedRow> Rows);

    public static Props Props(
        StoreEnvironment environment, int index, RecordMerge merge, HintStore? hints, LoopLocal<StoreReplica> published) =>
        Akka.Actor.Props.Create(() => new StorageActor(environment, index, merge, hints, published));

    /// <inheritdoc/>
    protected override void PreStart() => _published.Value = _replica;

    /// <inheritdoc/>
    protected override void PostStop()
    {
        _published.Value = null;
        _replica.Close();

        // Unmapping a large cache would stall the loop's lanes, so peers would wait for this node instead of seeing it stop.
        ThreadPool.UnsafeQueueUserWorkItem<IDisposable>(static memory => memory.Dispose(), _cacheMemory, preferLocal: false);
    }

    /// <inheritdoc/>
    protected override bool Receive(object message)
    {
        switch (message)
        {
            case Batch<ReplicaWork> batch:
                _spans.Begin(Sender, batch.Span);
                _replica.Handle(Sender, batch.Span);
                batch.Dispose();
                break;
            case ReplicaWork work:
                _spans.Begin(Sender, work);
                _replica.Handle(Sender, work);
                break;
            case Drain:
                _replica.Drain();
                break;
            case RetryReads:
                _isRetryScheduled = false;
                _readers.Retry();
                _fetchers.Retry();
                break;
            // A commit of the instance that ran before a restart. It has changed rows that this instance may have cached.
            case Committed earlier when earlier.Owner != this:
                _replica.Cache.Clear();
                earlier.Owner._replica.PublishOldest();
                break;
            case Committed committed:
                _replica.OnCommitCompleted(committed.Failure);
                break;
            case Ingested earlier when earlier.Owner != this:
                _replica.Cache.Clear();
                earlier.Owner._replica.PublishOldest();
                break;
            case Ingested ingested:
                _replica.OnIngested(ingested.Failure);
                break;
            case Fetched fetched:
                _replica.OnRowsFetched(fetched.Rows);
                break;
            case MetadataWritten written:
                if (written.Owner == this) written.Completed(written.Failure);
                break;
            case ScanDone:
                _scans--;
                break;
            case ReadDone done when done.Owner == this:
                _scans--;
                done.Completed(done.Reply);
                break;
            // A read of the instance that ran before a restart. Its sender asks another replica.
            case ReadDone:
                break;
            case RingChanged changed:
                _replica.SetRing(changed.Ring);
                break;
            default:
                return false;
        }

        _responses.Flush(_self);
        ScheduleRetry();
        return true;
    }

    public void Respond(object caller, WorkResponse answer)
    {
        _spans.End(caller, answer);
        _responses.Add((IActorRef)caller, answer);
    }

    /// <summary>Drains at the end of the event loop iteration, so that all of the iteration's writes form one batch.</summary>
    void IStorePort.DrainSoon() => AtTurnEnd.Tell(_self, Drain.Instance, LoopStage.Commit);

    void IStorePort.Commit(WriteBatch batch)
    {
        _responses.Flush(_self);
        _submittedAt = Stopwatch.GetTimestamp();
        _engine.Commit(batch, _tellSynced);
    }

    void IStorePort.Drop(RangeDropRequest drop) => _engine.DropRangeAsync(drop.From, drop.Until).ContinueWith(
        dropped => _tellCommitted(dropped.Exception?.GetBaseException()), TaskScheduler.Default);

    /// <summary>The commit may throw at once, if the sender has timed out and disposed of the ingestion.</summary>
    void IStorePort.Ingest(IIngestion ingestion) => Task.Run(ingestion.CommitAsync).ContinueWith(
        committed => _self.Tell(new Ingested(this, committed.Exception?.GetBaseException()), _self), TaskScheduler.Default);

    void IStorePort.WriteMetadata(Action write, Action<Exception?> completed) => _metadata.RunAsync(write).ContinueWith(
        written => _self.Tell(new MetadataWritten(this, completed, written.Exception?.GetBaseException()), _self), TaskScheduler.Default);

    void IStorePort.Fetch(byte[] rowKey) => _fetchers.TryAdd(rowKey, rowKey);

    bool IStorePort.TryRead(object caller, ulong number, ReplicaRead read, byte[] rowKey, ulong purgeNumber) =>
        _readers.TryAdd(rowKey, ((IActorRef)caller, number, read, purgeNumber));

    bool IStorePort.TryReadInBackground(Func<ReplicaReply> read, Action<ReplicaReply> completed)
    {
        if (_scans >= ScanLimit) return false;
        _scans++;
        Task.Run(() => _self.Tell(new ReadDone(this, completed, read()), _self));
        return true;
    }

    void IStorePort.Scan(object caller, ulong number, ReplicaScan scan) => RunScan((IActorRef)caller, number, () =>
    {
        if (scan.SurveyEpoch != 0)
        {
            return PartitionSurvey.Respond(
                scan.SurveyEpoch, () => _replica.Gate?.Ring(), from => StoreScan.Of(_stores, from, RowKey.End).Select(row => row.Key));
        }

        // Read the purge number before the rows, so that the response never claims a purge that the rows do not reflect.
        var first = RowKey.TokenAt(scan.From.Span);
        _purges.AdoptIfPossible(first, scan.PurgeNumber);
        var purge = _purges.NumberOf(first);
        // Likewise, a hint that is delivered during the scan must still count as awaited.
        var hints = _replica.Gate?.HintStatusOf(new TokenRange(first, first));
        return StoreScan.Page(_stores, scan) with { PurgeNumber = purge, Hints = hints };
    });

    void IStorePort.ScanKeys(object caller, ulong number, ReplicaKeyScan scan)
    {
        var keys = new KeyScan(_keyIndexes, _replica.Gate?.Lost ?? [], scan) { Hints = _replica.Gate?.HintStatusOf(TokenRange.All) };
        RunScan((IActorRef)caller, number, keys.Read);
    }

    void IStorePort.Report(string what, Exception failure) => _log.Error(failure, "{0}", what);

    /// <summary>Called on the commit log's thread, so that a busy event loop is not mistaken for a slow disk.</summary>
    private void TellSynced(Exception? failure)
    {
        _delays.RecordDisk((long)Stopwatch.GetElapsedTime(_submittedAt).TotalMilliseconds);
        _tellCommitted(failure);
    }

    private void ScheduleRetry()
    {
        if (_isRetryScheduled || (_readers.IsEmpty && _fetchers.IsEmpty)) return;
        _isRetryScheduled = true;
        AtTurnEnd.TellNextTurn(_self, RetryReads.Instance);
    }

    /// <summary>Scans and responds on the thread pool, because a scan may spend all its time on disk reads.</summary>
    private void RunScan(IActorRef sender, ulong number, Func<ReplicaReply> scan)
    {
        if (_scans >= ScanLimit)
        {
            var refusal = new ReplicaRefusal(RefusalReason.Overloaded, "too many scans are in progress");
            Respond(sender, new WorkResponse(number, refusal));
            return;
        }

        _scans++;
        Task.Run(() =>
        {
            ReplicaReply reply;
            try
            {
                reply = scan();
            }
            catch (Exception e)
            {
                reply = new ReplicaRefusal(RefusalReason.Unreadable, e.Message);
            }

            var response = new WorkResponse(number, reply);
            _spans.End(sender, response);
            sender.Tell(response, _self);
            _self.Tell(ScanDone.Instance, _self);
        });
    }

    /// <summary>Called on the actor's thread or a reader's.</summary>
    private void RespondToReads(IReadOnlyList<RowRead<(IActorRef Caller, ulong Number, ReplicaRead Read, ulong PurgeNumber)>> rows)
    {
        var responses = new Outgoing<WorkResponse>();
        foreach (var ((caller, number, read, purge), value, failure) in rows)
        {
            var reply = failure is null
                ? ReplicaReads.ResponseTo(read, value, purge)
                : new ReplicaRefusal(RefusalReason.Unreadable, failure.Message);
            var response = new WorkResponse(number, reply);
            _spans.End(caller, response);
            responses.Add(caller, response);
        }

        responses.Flush(_self);
    }

    /// <summary>Called on the actor's thread or a reader's.</summary>
    private void TellFetched(IReadOnlyList<RowRead<byte[]>> rows) =>
        _self.Tell(new Fetched([.. rows.Select(row => new FetchedRow(row.Asked, row.Value, row.Failure))]), _self);
}
