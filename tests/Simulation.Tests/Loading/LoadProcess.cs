using AkkaKv.Protocol;
using AkkaKv.Storage;

namespace AkkaKv.Simulation.Tests;

/// <summary>
/// One process of a node that receives a partition: the real storage engine, Merkle tree leaves, key index, <see cref="StoreReplica"/> and
/// <see cref="BulkLoader"/>. Every asynchronous step is an event, and the caller chooses their order.
/// </summary>
internal sealed class LoadProcess : IStorePort, IRecordWriter, IDisposable
{
    public const string Directory = "/store";

    /// <summary>Without filters or a cache, most writes must fetch their row from disk, even if it does not exist.</summary>
    private static readonly StorageOptions Options = new()
    {
        Sharding = new ShardingOptions(),
        LevelZeroTables = int.MaxValue,
        MemtableLimitBytes = 1 << 20,
        CommitLogSpaceBytes = 16 << 10,
        BlockBytes = 256,
        BloomBitsPerKey = 0,
        BlockCacheBytes = 0,
    };

    private readonly List<Action> _events = [];
    private readonly Queue<(Action<ReplicaReply> Caller, ReplicaReply Reply)> _responses = new();
    private readonly RecordMerge _merge;
    private readonly StoreReplica _replica;
    private readonly LoadBug _bug;
    private uint _epoch = 1;

    public LoadProcess(IFileSystem files, PurgeTable purges, LoadBug bug = LoadBug.None)
    {
        _bug = bug;
        Leaves = new LeafTable(files, Directory, Shape);
        var indexOptions = LsmKeyIndexStore.OptionsFrom(Options, Directory, Options.MemtableLimitBytes);
        Index = new KeyIndex(new LsmKeyIndexStore(files, LsmKeyIndexStore.DirectoryOf(Directory), indexOptions, TimeProvider.System), storeId: 1);
        Store = LsmStore.Open(Directory, Options with { NoteKeeper = new StoreNotes(Leaves, Index) }, files);
        Index.Start(Store.TakeSnapshot);
        _merge = new RecordMerge(Self, new WholeEpoch(1, () => ++_epoch), new HybridLogicalClock(TimeProvider.System)) { Purges = purges };
        _replica = new StoreReplica(this, Store, _merge, TimeProvider.System, keepsLeaves: true, keepsKeys: true);
    }

    public static ReplicaId Self { get; } = new(1);

    public static LeafShape Shape { get; } = new(12);

    public LsmStore Store { get; }

    public LeafTable Leaves { get; }

    public KeyIndex Index { get; }

    /// <summary>Called just before a range is dropped.</summary>
    public Action<RangeDropRequest> OnDropping { get; set; } = _ => { };

    public int PendingEvents => _events.Count;

    public BulkLoader CreateLoader(LoadLimits limits) => new(this, _merge.Purges)
    {
        Targets =
        [
            new IngestionTarget(BeginIngestion, _merge, SendToStoreAsync, () => 0)
            {
                Leaves = Leaves,
                Keys = _bug == LoadBug.KeysNotIndexed ? null : Index,
            },
        ],
        Limits = limits,
    };

    /// <summary>Runs one of the pending events, and delivers its responses.</summary>
    public void RunEvent(int index)
    {
        // Continuations must run inside the event that completes their task.
        SynchronizationContext.SetSynchronizationContext(null);
        var action = _events[index];
        _events.RemoveAt(index);
        action();
        while (_responses.TryDequeue(out var response)) response.Caller(response.Reply);
    }

    /// <summary>Runs events in order until a task completes.</summary>
    public T Await<T>(Task<T> task)
    {
        while (!task.IsCompleted) RunEvent(0);
        return task.GetAwaiter().GetResult();
    }

    public void Send(ReplicaRequest request, Action<ReplicaReply> respond) =>
        _events.Add(() => _replica.Handle(respond, new ReplicaWork(0, request, long.MaxValue)));

    public Task<ReplicaReply> SendAsync(ReplicaRequest request)
    {
        var response = new TaskCompletionSource<ReplicaReply>();
        Send(request, response.SetResult);
        return response.Task;
    }

    /// <summary>Lets other events run first.</summary>
    public Task YieldAsync()
    {
        var resumed = new TaskCompletionSource();
        _events.Add(resumed.SetResult);
        return resumed.Task;
    }

    public void Dispose()
    {
        Store.DisposeAsync().AsTask().GetAwaiter().GetResult();
        Index.Dispose();
        Leaves.Close();
    }

    Task<ReplicaReply> IRecordWriter.StoreAsync(ReplicaStore store, long ringEpoch, CancellationToken cancellation) => SendAsync(store);

    void IStorePort.Respond(object caller, WorkResponse answer) => _responses.Enqueue(((Action<ReplicaReply>)caller, (ReplicaReply)answer.Message));

    void IStorePort.DrainSoon() => _events.Add(_replica.Drain);

    void IStorePort.Commit(WriteBatch batch) => Execute(() => Store.CommitAsync(batch), _replica.OnCommitCompleted);

    void IStorePort.Drop(RangeDropRequest drop) => Execute(
        () =>
        {
            OnDropping(drop);
            return Store.DropRangeAsync(drop.From, drop.Until);
        },
        _replica.OnCommitCompleted);

    void IStorePort.Ingest(IIngestion ingestion) => Execute(ingestion.CommitAsync, _replica.OnIngested);

    void IStorePort.WriteMetadata(Action write, Action<Exception?> completed) => _events.Add(() =>
    {
        write();
        completed(null);
    });

    void IStorePort.Fetch(byte[] rowKey) => _events.Add(() =>
    {
        var row = new FetchedRow(rowKey, Store.Get(rowKey));
        _events.Add(() => _replica.OnRowsFetched([row]));
    });

    bool IStorePort.TryRead(object caller, ulong number, ReplicaRead read, byte[] rowKey, ulong purgeNumber) => throw new NotSupportedException();

    bool IStorePort.TryReadInBackground(Func<ReplicaReply> read, Action<ReplicaReply> completed) => throw new NotSupportedException();

    void IStorePort.Scan(object caller, ulong number, ReplicaScan scan) => throw new NotSupportedException();

    void IStorePort.ScanKeys(object caller, ulong number, ReplicaKeyScan scan) => throw new NotSupportedException();

    void IStorePort.Report(string what, Exception failure) => throw new SimulationFault(what, failure);

    /// <summary>Runs an engine call in one event, and reports its result in a later one.</summary>
    private void Execute(Func<Task> call, Action<Exception?> completed) => _events.Add(() =>
    {
        Exception? conflict = null;
        try
        {
            call().GetAwaiter().GetResult();
        }
        catch (IngestionConflictException e)
        {
            conflict = e;
        }

        _events.Add(() => completed(conflict));
    });

    private IIngestion? BeginIngestion(ReadOnlySpan<byte> from, ReadOnlySpan<byte> until)
    {
        var ingestion = _bug == LoadBug.EarlierDropIgnored ? Store.Ingestor.Begin(from, until) : Store.TryBeginIngestion(from, until);
        // A refusal may start a flush, which must not run concurrently with later events.
        if (ingestion is null) Store.FlushAsync().GetAwaiter().GetResult();
        return ingestion is null || _bug == LoadBug.None ? ingestion : new BuggyIngestion(ingestion, Store, _bug);
    }

    private Task<ReplicaReply> SendToStoreAsync(ReplicaRequest request, long ringEpoch, CancellationToken cancellation)
    {
        if (request is not IngestRequest ingest) return SendAsync(request);
        if (_bug == LoadBug.PurgeNumberIgnored) return SendAsync(ingest with { PurgeNumber = ulong.MaxValue });
        if (_bug != LoadBug.WriterNotPaused || ingest.CheckPurges(_merge.Purges) is not null) return SendAsync(ingest);
        var response = new TaskCompletionSource<ReplicaReply>();
        Execute(
            ingest.Ingestion.CommitAsync,
            conflict => response.SetResult(conflict is null ? new ReplicaStored() : new ReplicaRefusal(RefusalReason.Changed, conflict.Message)));
        return response.Task;
    }
}
