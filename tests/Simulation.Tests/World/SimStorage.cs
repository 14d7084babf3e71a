using System.Text;
using AkkaKv.Protocol;
using AkkaKv.Storage;

namespace AkkaKv.Simulation.Tests;

/// <summary>
/// Replaces the storage actor for one process. It runs the real <see cref="StoreReplica"/> on a <see cref="SimEngine"/> and reports record
/// changes to the <see cref="Checker"/>.
/// </summary>
internal class SimStorage : IStorePort, IStoreObserver
{
    private readonly StoreReplica _replica;
    private readonly RecordMerge _merge;
    private readonly List<(Ask Ask, ReplicaReply Reply, DotSet? Known)> _answers = [];

    /// <summary>The causal histories of records created since the last commit, and of those in the commit in flight.</summary>
    private Dictionary<byte[], DotSet> _made = new(RowKeyComparer.Instance);
    private Dictionary<byte[], DotSet>? _committing;

    public SimStorage(SimNode node)
    {
        Node = node;
        Engine = new SimEngine(node);
        Hints.Load(Engine);
        void Persist(byte[] bytes) => node.Disk.Purges = bytes;
        Purges = node.Disk.Purges is { } stored ? PurgeTable.Load(stored, Persist) : new PurgeTable(Persist);
        Purges.PartitionAround = token => node.Ring.RangeOf(node.Ring.PartitionOf(token));
        Purges.UseRing(before: null, node.Ring.Document, node.Id);
        _merge = new RecordMerge(node.Id, new WholeEpoch(node.Disk.Epoch, RaiseEpoch), node.Clock) { Purges = Purges };
        (node.Disk.Keys ??= new SimKeyIndex(node)).Start();
        node.Disk.Cache = new RowCache(new byte[Simulation.RowCacheBytes]);
        _replica = new StoreReplica(this, Engine, _merge, node.Time, keepsKeys: true, cache: node.Disk.Cache)
        {
            Hints = new HintStore(Hints, node.Id, IsWriter, node.Time),
            OnRingApplied = epoch =>
            {
                TakenEpoch = epoch;
                node.ScheduleMoves();
            },
            Keys = node.Disk.Keys.Index,
            Observer = this,
            Space = node.Space,
            Changes = node.Watches?.OpenLog(Engine),
            TransactionRows = TransactionRows,
        };
        _replica.SetRing(node.Ring);
    }

    /// <summary>The ring epoch that this replica enforces for all reads and writes.</summary>
    public long TakenEpoch { get; private set; }

    /// <summary>The real hint index.</summary>
    public HintIndex Hints { get; } = new();

    public TransactionRows TransactionRows { get; } = new();

    public PurgeTable Purges { get; }

    public SimEngine Engine { get; }

    protected SimNode Node { get; }

    protected Simulation Simulation => Node.Simulation;

    /// <summary>Adopts a newer ring once the writes already applied are durable.</summary>
    public void Take(Ring ring) => _replica.SetRing(ring);

    /// <summary>Handles a replica request.</summary>
    /// <param name="request">The request.</param>
    /// <param name="attempt">The attempt that it belongs to, or null.</param>
    /// <param name="known">The causal history of the record in the request.</param>
    /// <param name="answer">Receives each response and the causal history of its record, or null if it has none.</param>
    /// <param name="ringEpoch">The sender's ring epoch.</param>
    /// <param name="remainingMilliseconds">The time until the request's deadline.</param>
    public void Handle(
        ReplicaRequest request, Attempt? attempt, DotSet known, Action<ReplicaReply, DotSet?> answer, long ringEpoch = long.MaxValue,
        long remainingMilliseconds = 10_000)
    {
        if (Simulation.Chance.Of(Simulation.Faults.RefusalChance))
        {
            answer(new ReplicaRefusal(request is ReplicaRead ? RefusalReason.Unreadable : RefusalReason.Overloaded, "by chance"), null);
            return;
        }

        if (Node.Disk.ReadMicroseconds > 0) Node.Disk.Cache!.Clear();
        request = Asked((ReplicaRequest)Simulation.Alter(Node, request));
        var work = new ReplicaWork(0, request, Monotonic.Milliseconds(Node.Time) + remainingMilliseconds)
        {
            RingEpoch = Simulation.Bug == PlantedBug.MoveFenceIgnored ? long.MaxValue : ringEpoch,
        };
        Step(() => _replica.Handle(new Ask(request, attempt, known, answer), work));
    }

    /// <summary>Reads a cached row for the local coordinator.</summary>
    public bool TryReadCached(RowId row, long ringEpoch, out CachedRecord record)
    {
        if (Node.Disk.ReadMicroseconds > 0) Node.Disk.Cache!.Clear();
        return _replica.TryReadCached(row, Simulation.Bug == PlantedBug.MoveFenceIgnored ? long.MaxValue : ringEpoch, out record);
    }

    /// <summary>Merges records that a peer pushed, and responds when all are synced.</summary>
    public void Handle(RecordPush push, IReadOnlyList<DotSet> known, long ringEpoch, Action<ReplicaReply> answer)
    {
        var left = push.Rows.Length;
        ReplicaReply outcome = new ReplicaStored();
        foreach (var (row, knows) in push.Rows.Zip(known))
        {
            Handle(new ReplicaStore(RowKey.KeyOf(row.RowKey), row.Record) { PurgeNumber = push.PurgeNumber }, null, knows, (reply, _) =>
            {
                if (reply is ReplicaRefusal) outcome = reply;
                if (--left == 0) answer(outcome);
            }, ringEpoch);
        }
    }

    /// <summary>Creates the real bulk loader. It ingests even a single row, unless told to use the ordinary write path.</summary>
    /// <param name="writer">The ordinary write path.</param>
    /// <param name="known">Returns the causal history of a row.</param>
    /// <param name="ingests">False to merge all rows.</param>
    public BulkLoader CreateLoader(IRecordWriter writer, Func<StorageRow, DotSet> known, bool ingests = true) => new(writer, Purges)
    {
        Targets = ingests
            ? [new IngestionTarget((_, _) => Engine.BeginIngestion(known), _merge, SendAsync, () => Node.Ring.Epoch) { Changes = _replica.Changes }]
            : [],
        Limits = new LoadLimits { MinimumTableBytes = 0, TableRows = 3 },
    };

    /// <summary>Shuts down cleanly.</summary>
    public void Close()
    {
        _replica.Close();
        Engine.Close();
    }

    /// <summary>Simulates a crash.</summary>
    public virtual void Crash() => Engine.Crash();

    /// <summary>Simulates compaction by running the real expiry filter over every record on disk.</summary>
    public void Compact()
    {
        if (!Node.IsUp) return;
        var clocks = Node.Clocks;
        if (Simulation.Bug == PlantedBug.CompactionTrustsItsClock)
        {
            clocks = new ClockMonitor(Node.Time);
            clocks.Use([Node.Id]);
        }

        var filter = new ExpiryFilter(clocks, NodeMeters.Unobserved);
        foreach (var (key, row) in Node.Disk.Rows.ToList())
        {
            if (Simulation.Bug == PlantedBug.ShellDropped && row.Record.Versions.All(version => version.DependsOnClock && version.IsDeletedAt(Node.Time.GetUtcNow())))
            {
                Node.Disk.Lose(key);
                continue;
            }

            var rowKey = RowKey.Of(Encoding.UTF8.GetBytes(key));
            var filtered = filter.Filter(rowKey, row.Value).ToArray();
            if (filtered.AsSpan().SequenceEqual(row.Value)) continue;
            var shell = RecordCodec.Decode(filtered);
            if (Simulation.Bug == PlantedBug.None) ClockModel.Drops(Node, Simulation.Checker.HistoryOf(key), row.Record, shell);
            Node.Disk.Persist(rowKey, new Row(filtered, row.Known));
        }
    }

    void IStorePort.Respond(object caller, WorkResponse answer)
    {
        var (ask, reply) = ((Ask)caller, (ReplicaReply)answer.Message);
        switch (reply)
        {
            case ReplicaRefusal { Reason: RefusalReason.Unreadable } refusal:
                throw new SimulationFault($"{Node} cannot execute {Trace.Short(ask.Request)}: {refusal.Detail}");
            case ReplicaRefusal { Reason: RefusalReason.StaleRing or RefusalReason.StalePurge or RefusalReason.Expired or RefusalReason.Overdue } refusal:
                Simulation.Checker.Cover(refusal.Reason == RefusalReason.StaleRing ? "asked by an older ring" : $"refused: {refusal.Reason}");
                break;
            case ReplicaRefusal { Reason: RefusalReason.MissingValues }:
                Simulation.Checker.Cover("delta rejected");
                break;
            case ReplicaStored when ask.Request is ReplicaStore { OmitsValues: true }:
                Simulation.Checker.Cover("delta stored");
                break;
            case ReplicaRecord { Hash: not 0, Record.IsEmpty: true }:
                Simulation.Checker.Cover("digest equal");
                break;
        }

        var isUnseen = reply is ReplicaStored { Unseen.IsEmpty: false };
        if (isUnseen) Simulation.Checker.Cover("write met what it had not seen");
        var read = reply is ReplicaRecord ? Node.Disk.RowOf(RowKey.Of(((ReplicaRead)ask.Request).Key.Span)) : null;
        if (reply is ReplicaRecord record) Node.Disk.Recognize(record.Record, read);
        _answers.Add((ask, reply, isUnseen ? ask.Became : read?.Known));
    }

    void IStorePort.DrainSoon() => Node.Later(Simulation.Chance.Between(0, 100), () =>
    {
        Step(_replica.Drain);
        if (_committing is null) _made.Clear();
    });

    void IStorePort.Commit(WriteBatch batch)
    {
        var made = _made;
        var rows = SimEngine.RowsOf(batch, key => made.TryGetValue(key, out var known) ? known : Node.Disk.RowOf(key)?.Known ?? DotSet.Empty);
        Node.Disk.Keys!.Committing(rows, batch.Note);
        (_committing, _made) = (made, new(RowKeyComparer.Instance));
        Write(rows, () =>
        {
            _committing = null;
            Step(() => _replica.OnCommitCompleted(null));
        });
        foreach (var (key, row) in rows.Where(row => row.Key.AsSpan().StartsWith(RowKey.End) && !ChangeRows.Contains(row.Key)))
        {
            if (row is not null && HintRow.TryReadValue(row.Value, out var hint)) Simulation.Checker.Cover(hint.CopyBytes == 0 ? "hint at an owner" : "hint with a copy");
            Node.LookAfterHints();
        }
    }

    void IStorePort.Drop(RangeDropRequest drop) => Engine.Drop(drop.From, drop.Until, () => Step(() => _replica.OnCommitCompleted(null)));

    void IStorePort.Ingest(IIngestion ingestion) => ((SimIngestion)ingestion).Commit(failure => Step(() => _replica.OnIngested(failure)));

    void IStorePort.WriteMetadata(Action write, Action<Exception?> completed) => Node.Later(500, () =>
    {
        write();
        Step(() => completed(null));
    });

    void IStorePort.Fetch(byte[] rowKey) => AfterReading(() =>
    {
        Simulation.Checker.Cover("write set aside");
        _replica.OnRowsFetched([new FetchedRow(rowKey, Engine.Get(rowKey))]);
    });

    bool IStorePort.TryRead(object caller, ulong number, ReplicaRead read, byte[] rowKey, ulong purgeNumber)
    {
        AfterReading(() => ((IStorePort)this).Respond(caller, new WorkResponse(number, ReplicaReads.ResponseTo(read, Engine.Get(rowKey), purgeNumber))));
        return true;
    }

    bool IStorePort.TryReadInBackground(Func<ReplicaReply> read, Action<ReplicaReply> completed)
    {
        AfterReading(() =>
        {
            Simulation.Checker.Cover("vector read from disk");
            var reply = read();
            Node.Later(Simulation.Chance.Between(10, 500), () => Step(() => completed(reply)));
        });
        return true;
    }

    void IStorePort.Scan(object caller, ulong number, ReplicaScan scan)
    {
        var first = RowKey.TokenAt(scan.From.Span);
        var page = StoreScan.Page([Engine], scan) with { Hints = Node.HintStatusOf(new TokenRange(first, first)) };
        ((IStorePort)this).Respond(caller, new WorkResponse(number, page));
    }

    void IStorePort.ScanKeys(object caller, ulong number, ReplicaKeyScan scan) =>
        ((IStorePort)this).Respond(caller, new WorkResponse(number, Node.Disk.Keys!.Read(scan)));

    void IStorePort.Report(string what, Exception failure) => throw new SimulationFault($"{Node}: {what}", failure);

    void IStoreObserver.Applied(in PendingWrite write, Record? held, Record? became)
    {
        if (!Simulation.IsModelled) return;
        var ask = (Ask)write.Caller;
        var rowKey = write.Row.ToRowKey();
        var before = held is null ? DotSet.Empty
            : _made.TryGetValue(rowKey, out var made) || _committing?.TryGetValue(rowKey, out made) == true ? made
            : Node.Disk.RowOf(rowKey)?.Known ?? DotSet.Empty;
        var known = before.Union(ask.Known);
        var key = Encoding.UTF8.GetString(write.Row.Key.Span);
        if (ask.Request is AssignDotRequest dotRequest)
        {
            var isChanged = !became!.Equals(held);
            if (!isChanged) Simulation.Checker.Cover("repetition known");
            ask.Attempt!.Made = known = isChanged ? Bear(ask.Attempt, dotRequest, before, held, became) : before;
        }

        if (Simulation.Bug == PlantedBug.AcknowledgedByUnsynced && ask.Request is ReplicaStore && became!.Equals(held)) ask.Answer(new ReplicaStored(), null);
        ask.Became = known;
        _made[rowKey] = known;
        Simulation.Checker.Holds(Node, key, became!, known);
    }

    /// <summary>Lets a subclass alter a request before the replica receives it.</summary>
    protected virtual ReplicaRequest Asked(ReplicaRequest request) => request;

    /// <summary>Writes one of the replica's batches.</summary>
    protected virtual void Write(IReadOnlyList<KeyValuePair<byte[], Row?>> rows, Action synced) => Engine.Write(rows, synced);

    public Task<ReplicaReply> SendAsync(ReplicaRequest request, long ringEpoch, CancellationToken cancellation)
    {
        var response = new TaskCompletionSource<ReplicaReply>();
        Handle(request, null, DotSet.Empty, (reply, _) => response.TrySetResult(reply), ringEpoch);
        return response.Task;
    }

    private bool IsWriter(Token token) => Node.Ring.WriteOwnerIdsOf(Node.Ring.PartitionOf(token)).Contains(Node.Id);

    private void AfterReading(Action then) => Node.Later(
        Node.Disk.ReadMicroseconds > 0 ? Node.Disk.ReadMicroseconds : Simulation.Chance.Between(50, 5_000), () => Step(then));

    /// <summary>Runs one step of the replica, then delivers its responses.</summary>
    private void Step(Action step)
    {
        step();
        var answers = _answers.ToList();
        _answers.Clear();
        foreach (var (ask, reply, known) in answers) ask.Answer(reply, known);
    }

    /// <summary>Records a newly assigned dot in the model, if there is one.</summary>
    /// <returns>The new causal history of the replica's record.</returns>
    private DotSet Bear(Attempt attempt, AssignDotRequest dotRequest, DotSet before, Record? held, Record record)
    {
        var history = Simulation.Checker.HistoryOf(attempt.Call.Key);
        var known = before.Union(attempt.Read);
        var born = record.Siblings.Where(sibling => history.BirthOf(sibling.Dot) is not { } birth || !known.Contains(birth.Place)).ToList();
        if (born.Count == 0)
        {
            foreach (var copy in record.SupersededCopies) history.BirthOf(copy.Dot)?.IsConfirmed = true;
            Simulation.Checker.Cover("repetition known by reading");
            return known;
        }

        if (born is not [var sibling]) throw new SimulationFault($"{attempt} changed {held} to {record}, with {born.Count} new dots.");
        // A retry spares the versions that may be later than its first attempt. The clients' checks judge which those are.
        var spared = history.MaximalOf(known)
            .Where(other => dotRequest.FirstAttempt is not null && record.Siblings.Any(kept => kept.Dot == other.Dot)).ToList();

        // A version that is already superseded may have a later timestamp, from a clock that was ahead.
        var late = history.CertainOf(known).Except(spared).FirstOrDefault(other => other.Stamp >= sibling.Timestamp);
        if (late is not null)
            throw new SimulationFault($"{attempt} has timestamp {sibling.Timestamp} but supersedes {late} at {late.Stamp}.");

        var request = (WriteRequest)attempt.Request;
        var isWithoutContext = request.Context.IsEmpty && request.Condition.Kind == WriteConditionKind.None;
        var isBlind = history.IsLastWriteWins || (isWithoutContext && !history.KeepsConcurrent);
        var hasReplacedOthers = record.Siblings.Length == 1
            || (spared.Count > 0 && history.CertainOf(known).Except(spared).Any(other => other.Write != attempt.Call.Write));
        if (history.KeepsConcurrent && isWithoutContext && request is Put && hasReplacedOthers)
        {
            // The put replaced stored versions. This is allowed only if none had a live value by the coordinator's clock.
            var now = dotRequest.ExpiredBy is { } expiredBy ? DateTimeOffset.FromUnixTimeMilliseconds(expiredBy) : DateTimeOffset.MinValue;
            var live = history.LowestOf(known).Where(other => !other.IsDropped && other.ValueAt(now) is not null).ToList();
            var ended = live.Find(other => other.Write != attempt.Call.Write);
            if (ended is not null && Simulation.Checker.LooksInside)
                throw new SimulationFault($"{attempt} replaced {ended}, which its writer has not seen: {held} -> {record}.");
            isBlind = live.Count == 0;
        }

        var past = isBlind ? attempt.Past.Union(known) : attempt.Past;
        if (spared.Count > 0)
            past = past.Places().Where(place => sibling.Past.Covers(history.Births[place].Dot)).Aggregate(DotSet.Empty, (all, place) => all.With(place));

        // A write also supersedes the known copies of itself, and of the write that its context names.
        var own = history.OwnWriteOf(request.Context) is { } named && history.MaximalOf(known).Contains(named) ? named.Write : null;
        foreach (var copy in history.MaximalOf(known).Where(copy => ReferenceEquals(copy.Write, own) || ReferenceEquals(copy.Write, attempt.Call.Write)))
            past = past.With(copy.Place);
        var birth = history.Bear(sibling, past, attempt.Call.Write!, sibling.WriteId.IsRetry);
        birth.Horizon = dotRequest.Horizon;
        birth.IsConditional = dotRequest.IsConditional;
        if (Simulation.Trace.IsOn) Simulation.Trace.Add($"{Node} gives {birth.Write} the dot {birth.Dot}: {held} -> {record}");
        return known.Union(past).With(birth.Place);
    }

    private uint RaiseEpoch()
    {
        Simulation.Checker.Cover("lost dot noticed");
        return ++Node.Disk.Epoch;
    }

    /// <summary>A request, its model state and the callback for its responses.</summary>
    private sealed record Ask(ReplicaRequest Request, Attempt? Attempt, DotSet Known, Action<ReplicaReply, DotSet?> Answer)
    {
        /// <summary>The causal history of the record that this request produced, excluding later writes in the same batch.</summary>
        public DotSet? Became { get; set; }
    }
}
