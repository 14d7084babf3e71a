using AkkaKv.Protocol;
using AkkaKv.Storage;

namespace AkkaKv.Node;

/// <summary>
/// Serves one store of a replica and is its only writer. In order: take a request, apply the writes that wait, commit them as one batch, answer
/// when the batch is synced. Plain code without thread, actor or disk of its own.
/// </summary>
/// <remarks>
/// <para>One batch is committed at a time (<see cref="CommitRound"/>). Writes that arrive meanwhile are applied at once and form the next batch, so
/// a busy store syncs large groups and an idle one syncs each write at once. A write is acknowledged with the batch of its own round, even if it
/// changed nothing: the row that it found may be in a batch that is not synced yet. How a write changes its row is in <see cref="RoundWriter"/>. A
/// write whose row must be read from disk does not hold up the others: it is set aside meanwhile (<see cref="PendingWrites"/>).</para>
/// <code>
/// ReplicaRead                  -> ReplicaRecord, from memory at once or through a reader
/// MintRequest                  -> Minted when it is applied, ReplicaStored when synced
/// ReplicaStore                 -> ReplicaStored when synced
/// RegisterRequest              -> RegisterVote when synced
/// KeepHints, KeepRegisterHint, SettleHint, HintSettled  -> ReplicaStored when synced
/// ReplicaScan                  -> ReplicaRows
/// RemoveRequest, PruneRequest   -> PurgeApplied when synced
/// StoreBarrier                 -> ReplicaStored when all before it is synced
/// RewriteRequest               -> ReplicaStored; sent by the node itself after its disk has lost rows
/// RangeWatchRequest, RangeDropRequest  -> ReplicaStored
/// </code>
/// <para>After a failed commit the store takes no more writes. The batch may be on disk or not, other nodes know its dots already, and the next write
/// of a key would get one of these dots again.</para>
/// <para>With one batch at a time the store never meets <see cref="CommitQueueFullException"/>. Bound: <see cref="PendingWrites.Limit"/> writes,
/// beyond which they are refused at once. One thread at a time.</para>
/// </remarks>
internal sealed class StoreReplica
{
    private static readonly ReplicaStored Stored = new();

    private readonly IStorePort _port;
    private readonly IStorageEngine _engine;
    private readonly RecordMerge _merge;
    private readonly TimeProvider _time;
    private readonly PendingWrites _pending = new();
    private readonly RoundWriter _writer;
    private readonly ReadGroup _reads;
    private readonly RingFence _fence = new();
    private readonly RangeWatch _watch = new();
    private readonly Queue<(object Caller, ulong Number, RangeDropRequest Drop)> _drops = new();
    private readonly Action<ulong, ReplicaRead, byte[], MemoryRow, Exception?> _isLookedUp;

    /// <summary>Sent the reads in <see cref="_reads"/>, which came in one message.</summary>
    private object _readsCaller = Stored;
    private TokenMap<PurgeState> _purgesAtReads;
    private Exception? _failure;

    /// <summary>The round that takes writes.</summary>
    private CommitRound _next;

    /// <summary>The round that is being committed, if <see cref="_isCommitting"/>.</summary>
    private CommitRound _current;
    private bool _isCommitting;
    private bool _isDropping;
    private bool _isDrainScheduled;

    /// <summary>Serves a store.</summary>
    /// <param name="port">Takes answers and commits, and reads from disk.</param>
    /// <param name="engine">The store. Only its rows in memory are read here.</param>
    /// <param name="merge">Applies a write to a record.</param>
    /// <param name="time">The clock, for deadlines.</param>
    /// <param name="keepsLeaves">True if each batch also carries its changes of the store's hash tree.</param>
    public StoreReplica(IStorePort port, IStorageEngine engine, RecordMerge merge, TimeProvider time, bool keepsLeaves = false)
    {
        _port = port;
        _engine = engine;
        _merge = merge;
        _time = time;
        _next = new CommitRound(keepsLeaves);
        _current = new CommitRound(keepsLeaves);
        _reads = new ReadGroup(engine);
        _purgesAtReads = merge.Purges.Current;
        _writer = new RoundWriter(engine, merge, _pending, port, time, _fence, _watch);
        _isLookedUp = IsLookedUp;
    }

    /// <summary>Stores hints; null if there are none.</summary>
    public HintKeeper? Hints
    {
        get => _writer.Hints;
        init => _writer.Hints = value;
    }

    /// <summary>Refuses requests that the disk's condition does not allow; null for none.</summary>
    public ReplicaGate? Gate { get; init; }

    /// <summary>Called with a ring epoch once no write made under an older ring can take effect any more, and all earlier ones are durable.</summary>
    public Action<long>? HasTaken { get; init; }

    /// <summary>Watches what writes do, for checkers; null in a node.</summary>
    public IStoreObserver? Observer
    {
        init => _writer.Observer = value;
    }

    /// <summary>Why the store takes no writes; null while it does.</summary>
    private string? WhyReadOnly =>
        !_engine.State.AcceptsCommits ? $"its store takes no writes: {_engine.State}"
        : _failure is not null ? $"its store takes no writes: {_failure.Message}"
        : null;

    /// <summary>
    /// Uses a new ring: from now on requests are refused that an outdated ring sent here. The batch under way may contain such writes, so
    /// <see cref="HasTaken"/> waits for it.
    /// </summary>
    public void Use(Ring ring)
    {
        _fence.Ring = ring;
        NoteRing();
    }

    /// <summary>Takes a request.</summary>
    public void Take(object caller, ReplicaWork work)
    {
        _readsCaller = caller;
        Begin(caller, work);
        LookUp();
    }

    /// <summary>Takes several requests that came in one message.</summary>
    public void Take(object caller, IReadOnlyList<ReplicaWork> works)
    {
        _readsCaller = caller;
        foreach (var work in works) Begin(caller, work);
        LookUp();
    }

    /// <summary>Applies the writes that wait, and commits them unless another batch is under way.</summary>
    public void Drain()
    {
        _isDrainScheduled = false;
        // The end of the drop drains again.
        if (_isDropping) return;
        if (WhyReadOnly is { } why)
        {
            var refusal = new ReplicaRefusal(RefusalReason.ReadOnly, why);
            while (_pending.TryTake(out var write)) _port.Answer(write.Caller, new Answer(write.Work.Number, refusal));
        }
        else if (_drops.Count == 0)
        {
            if (_next.IsEmpty) _next.RingEpoch = _fence.Ring?.Epoch ?? 0;
            _writer.Fill(_next, _isCommitting ? _current : null);
        }

        if (!_isCommitting) Commit();
    }

    /// <summary>The batch under way is durable, or the range is dropped, or that has failed.</summary>
    public void Committed(Exception? failure)
    {
        _isCommitting = _isDropping = false;
        if (failure is not null)
        {
            _failure = failure;
            _port.Report($"A commit failed; {_current.Writers + _next.Writers} writes are not acknowledged, and the store takes no more", failure);
        }

        var refusal = failure is null ? null : new ReplicaRefusal(RefusalReason.ReadOnly, failure.Message);
        _current.End(_port, refusal);
        // The next round is built on rows of the failed batch, which the log may lack.
        if (refusal is not null) _next.End(_port, refusal);
        NoteRing();
        while (!_isCommitting && _next.IsEmpty && _drops.TryDequeue(out var drop)) Drop(drop.Caller, drop.Number, drop.Drop);
        ScheduleDrain();
    }

    /// <summary>
    /// The node stops; nothing is called after this. Writes that were applied go to the log, behind the batch under way: other nodes know their
    /// dots already, and after an orderly stop the next start continues counting from what is on disk.
    /// </summary>
    public void Close()
    {
        if (_next.Batch.Count > 0) _port.Commit(_next.Batch);
    }

    /// <summary>Rows that writes wait for have been read from disk.</summary>
    public void Fetched(IReadOnlyList<FetchedRow> rows)
    {
        foreach (var row in rows)
        {
            if (row.Failure is null)
            {
                _pending.Resume(row);
                continue;
            }

            foreach (var write in _pending.Abandon(row.RowKey))
                Refuse(write.Caller, write.Work.Number, RefusalReason.Unreadable, row.Failure.Message);
        }

        ScheduleDrain();
    }

    /// <summary>The answer to a read, from the row's value or null. Any thread; never throws.</summary>
    public static ReplicaReply ReplyOf(ReplicaRead read, ReadOnlyMemory<byte>? value, ulong purgeNumber)
    {
        if (value is not { } bytes) return new ReplicaRecord(0, ReadOnlyMemory<byte>.Empty) { PurgeNumber = purgeNumber };
        try
        {
            var hash = RecordHashReader.Hash(bytes, read.Key.Span);
            return new ReplicaRecord(hash, hash == read.KnownHash ? ReadOnlyMemory<byte>.Empty : bytes) { PurgeNumber = purgeNumber };
        }
        catch (Exception e)
        {
            // On a reader's thread no other code would catch an exception.
            return new ReplicaRefusal(RefusalReason.Unreadable, e.Message);
        }
    }

    private void Begin(object caller, ReplicaWork work)
    {
        if (Monotonic.Milliseconds(_time) >= work.Deadline)
        {
            Refuse(caller, work.Number, RefusalReason.Expired, "its deadline has passed");
            return;
        }

        if (Gate?.WhyNot(work.Request) is { } closed)
        {
            _port.Answer(caller, new Answer(work.Number, closed));
            return;
        }

        // Writes are checked against the ring when they are applied.
        if (work.Request is ReplicaRead or ReplicaScan && _fence.Refusal(work.Request, work.RingEpoch) is { } refusal)
        {
            _port.Answer(caller, new Answer(work.Number, refusal));
            return;
        }

        switch (work.Request)
        {
            case ReplicaRead read:
                if (read.PurgeNumber > 0) Adopt(read);
                _reads.Add(work.Number, read);
                if (_reads.Count == ReadGroup.Limit) LookUp();
                break;
            case ReplicaScan scan:
                _port.Scan(caller, work.Number, scan);
                break;
            case MintRequest mint:
                Enqueue(caller, work, RowKey.Of(mint.Key.Span));
                break;
            case ReplicaStore store:
                Enqueue(caller, work, RowKey.Of(store.Key.Span));
                break;
            case RegisterRequest register:
                Enqueue(caller, work, RowKey.Of(register.Key.Span));
                break;
            case KeepHints keep:
                Enqueue(caller, work, RowKey.Of(keep.Store.Key.Span));
                break;
            case KeepRegisterHint hint:
                Enqueue(caller, work, RowKey.Of(hint.Key.Span));
                break;
            case SettleHint settle:
                Enqueue(caller, work, RowKey.Of(settle.Key.Span));
                break;
            case HintSettled settled:
                Enqueue(caller, work, RowKey.Of(settled.Key.Span));
                break;
            case RangeWatchRequest watch:
                // Watches every write applied from now on. The caller compares the earlier ones on disk, so it is answered when they are durable.
                _watch.Begin(watch);
                Enqueue(caller, work, StoreBarrier.RowKey);
                break;
            case RangeDropRequest drop:
                Drop(caller, work.Number, drop);
                break;
            case RemoveRequest forget:
                Enqueue(caller, work, forget.RowKey.ToArray());
                break;
            case PruneRequest trim:
                Enqueue(caller, work, trim.RowKey.ToArray());
                break;
            case StoreBarrier:
                Enqueue(caller, work, StoreBarrier.RowKey);
                break;
            case RewriteRequest rewrite:
                Enqueue(caller, work, rewrite.RowKey.ToArray());
                break;
            default:
                Refuse(caller, work.Number, RefusalReason.Unreadable, $"no store answers {work.Request.GetType().Name}");
                break;
        }
    }

    /// <summary>
    /// Adopts the purge number of a coordinator that knows a later purge: a record read under an older number would be refused everywhere.
    /// </summary>
    private void Adopt(ReplicaRead read)
    {
        try
        {
            _merge.Purges.Adopt(Token.Of(read.Key.Span), read.PurgeNumber);
        }
        catch (IOException e)
        {
            _port.Report($"The purge number {read.PurgeNumber} cannot be kept", e);
        }
    }

    /// <summary>Answers the reads whose rows are in memory, and passes the others to the readers.</summary>
    private void LookUp()
    {
        if (_reads.Count == 0) return;
        // Taken before the rows are read: a record must not be sent with a higher purge number than the one under which it was read.
        _purgesAtReads = _merge.Purges.Current;
        _reads.LookUp(_isLookedUp);
    }

    private void IsLookedUp(ulong number, ReplicaRead read, byte[] rowKey, MemoryRow row, Exception? failure)
    {
        var purge = _purgesAtReads.ValueOf(RowKey.TokenOf(rowKey)).Number;
        if (failure is not null)
            Refuse(_readsCaller, number, RefusalReason.Unreadable, failure.Message);
        else if (row.Lookup != MemoryLookup.OnDisk)
            _port.Answer(_readsCaller, new Answer(number, ReplyOf(read, row.Lookup == MemoryLookup.Found ? row.Value : default(ReadOnlyMemory<byte>?), purge)));
        else if (!_port.TryRead(_readsCaller, number, read, rowKey, purge))
            Refuse(_readsCaller, number, RefusalReason.Overloaded, "too many reads wait for the disk");
    }

    private void Enqueue(object caller, ReplicaWork work, byte[] rowKey)
    {
        if (WhyReadOnly is { } why)
        {
            Refuse(caller, work.Number, RefusalReason.ReadOnly, why);
            return;
        }

        if (_pending.IsFull)
        {
            Refuse(caller, work.Number, RefusalReason.Overloaded, "too many writes wait for the disk");
            return;
        }

        _pending.Add(new PendingWrite(work, caller, rowKey));
        ScheduleDrain();
    }

    private void ScheduleDrain()
    {
        if (_isDropping || _isDrainScheduled || (_isCommitting ? _pending.IsEmpty || _next.IsFull : _pending.IsEmpty && _next.IsEmpty)) return;
        _isDrainScheduled = true;
        _port.DrainSoon();
    }

    private void Commit()
    {
        if (_next.IsEmpty) return;
        (_current, _next) = (_next, _current);
        if (_current.Batch.Count == 0)
        {
            // The round changed nothing and no batch is under way, so everything that its writes found is durable.
            Committed(null);
            return;
        }

        _isCommitting = true;
        _port.Commit(_current.Batch);
    }

    /// <summary>Reports the ring under which everything was made that is not durable yet or comes from now on.</summary>
    private void NoteRing()
    {
        if (!_isCommitting && _fence.Ring is { } ring) HasTaken?.Invoke(_next.IsEmpty ? ring.Epoch : _next.RingEpoch);
    }

    /// <summary>
    /// Drops a range of rows, while nothing else is committed. So a write to the range comes either before, and prevents the drop, or after, and stays.
    /// </summary>
    private void Drop(object caller, ulong number, RangeDropRequest drop)
    {
        if (_isCommitting || !_next.IsEmpty)
        {
            _drops.Enqueue((caller, number, drop));
            return;
        }

        if (WhyReadOnly is { } why)
        {
            Refuse(caller, number, RefusalReason.ReadOnly, why);
        }
        else if (!_watch.IsUnchanged(drop))
        {
            Refuse(caller, number, RefusalReason.Changed, "the range was written to meanwhile");
        }
        else if (Hints is not null && Hints.HoldsAny(RowKey.TokenOf(drop.From.Span), EndOf(drop)))
        {
            // Copies that this node holds for owners are in the range. They are handed over first, and the drop is tried again.
            Refuse(caller, number, RefusalReason.Changed, "others have hints in the range");
        }
        else
        {
            try
            {
                // Durable before the drop, so that no dot of the dropped records is given again.
                _merge.BeforeRemovingRange(new TokenRange(RowKey.TokenOf(drop.From.Span), EndOf(drop)));
            }
            catch (IOException e)
            {
                Refuse(caller, number, RefusalReason.ReadOnly, e.Message);
                return;
            }

            _isCommitting = _isDropping = true;
            _current.AnswerLater(caller, number, Stored);
            _port.Drop(drop);
        }
    }

    /// <summary>The last token in a range of rows. The range ends at the beginning of a leaf or with the token space.</summary>
    private static Token EndOf(RangeDropRequest drop) => drop.Until.Length is RowKey.TokenBytes && RowKey.TokenOf(drop.Until.Span) is { Value: > 0 } until
        ? new Token(until.Value - 1)
        : new Token(ulong.MaxValue);

    private void Refuse(object caller, ulong number, RefusalReason reason, string detail) =>
        _port.Answer(caller, new Answer(number, new ReplicaRefusal(reason, detail)));
}
