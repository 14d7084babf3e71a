using System.Text;
using AkkaKv.Protocol;
using AkkaKv.Storage;
using AkkaKv.Testing;

namespace AkkaKv.Simulation.Tests;

/// <summary>
/// An in-memory member that runs the real record merging, keeps dot epochs and purge numbers on a disk that survives restarts, and serves
/// exchanges and purges. The world decides when rows are synced, and a crash loses the unsynced ones.
/// </summary>
internal sealed class PurgeNode : IReplicaRows, IRecordWriter, IPurgeStore, IRateLimiter
{
    private static readonly IComparer<byte[]> ByBytes = Comparer<byte[]>.Create((x, y) => x.AsSpan().SequenceCompareTo(y));

    private readonly PurgeWorld _world;
    private readonly FaultInjectionFileSystem _files = new();
    private readonly SortedDictionary<byte[], byte[]> _durable = new(ByBytes);
    private readonly SortedDictionary<byte[], Record> _unsynced = new(ByBytes);
    private readonly List<Action> _whenSynced = [];
    private DataDirectory _directory = null!;
    private RecordMerge _merge = null!;

    public PurgeNode(PurgeWorld world, string name, bool isOwner)
    {
        _world = world;
        Name = name;
        IsOwner = isOwner;
        Start();
        Id = _directory.ReplicaId;
    }

    public string Name { get; }

    public bool IsOwner { get; set; }

    public ReplicaId Id { get; }

    public MarkRetention Marks { get; private set; } = null!;

    /// <summary>The keys for which this node holds a fallback copy.</summary>
    public HashSet<(string Key, PurgeNode Target)> Hints { get; } = [];

    public PurgeTable Purges => _directory.Purges;

    public EpochTable Epochs => _directory.Epochs;

    public RepairServer Server { get; private set; } = null!;

    /// <summary>The candidates of this node's purges. They are lost on restart.</summary>
    public PurgeCandidates Candidates { get; private set; } = null!;

    /// <summary>The reports of other members. They are lost on restart.</summary>
    public HoldingsSurvey Survey { get; private set; } = null!;

    /// <summary>The last ring that a former member has seen; null for a member.</summary>
    public long? LastRingEpoch { get; set; }

    /// <summary>The number of process starts.</summary>
    public int Starts { get; private set; }

    /// <summary>False while the node is unreachable.</summary>
    public bool IsUp { get; set; } = true;

    /// <summary>The node that replaced this one; null for a member. A former member keeps running, and does not know of its removal.</summary>
    public PurgeNode? Successor { get; set; }

    public bool IsFormer => Successor is not null;

    /// <summary>The member that has this node's place now.</summary>
    public PurgeNode Current => Successor?.Current ?? this;

    public IEnumerable<string> Keys => _durable.Keys.Select(row => Encoding.UTF8.GetString(row.AsSpan(RowKey.TokenBytes)));

    /// <summary>The synced record, which is what a reader sees.</summary>
    public Record? Read(string key) => Get(RowOf(key)) is { } bytes ? RecordCodec.Decode(bytes) : null;

    /// <summary>The record that the next write sees.</summary>
    public Record? Held(string key) => _unsynced.GetValueOrDefault(RowOf(key)) ?? Read(key);

    public WriteOutcome AssignDot(string key, AssignDotRequest request, Action synced)
    {
        var outcome = _merge.AssignDot(Held(key), request);
        if (outcome.Record is { } record) Keep(key, record, synced);
        return outcome;
    }

    /// <summary>Stores a record from another node. Returns null if it was accepted.</summary>
    public ReplicaRefusal? Take(string key, Record record, ulong purgeNumber, Action synced)
    {
        var token = Token.Of(Encoding.UTF8.GetBytes(key));
        if (_world.Bug != PurgeBug.NumberNotRaised && _merge.CheckPurgeNumber(token, purgeNumber) is { } refusal) return refusal;
        Keep(key, _merge.Store(token, Held(key), record).Record!, synced);
        return null;
    }

    public void Sync()
    {
        foreach (var (row, record) in _unsynced) _durable[row] = RecordCodec.Encode(record);
        _unsynced.Clear();
        var synced = _whenSynced.ToList();
        _whenSynced.Clear();
        foreach (var then in synced) then();
    }

    /// <summary>Restarts the process, losing everything that was not synced.</summary>
    public void Crash()
    {
        _unsynced.Clear();
        _whenSynced.Clear();
        _directory.Dispose();
        Start();
    }

    public void Restart()
    {
        Sync();
        _directory.MarkCleanlyStopped();
        _directory.Dispose();
        Start();
    }

    /// <summary>Drops expired values and nothing else.</summary>
    public void Compact()
    {
        foreach (var (row, bytes) in _durable.ToList()) _durable[row] = RecordCodec.Encode(RecordCodec.Decode(bytes).WithoutValuesExpiredBy(_world.Now));
    }

    /// <summary>Removes a copy that was handed off and is no longer needed.</summary>
    public void Forget(string key)
    {
        if (Held(key) is not { } held) return;
        Sync();
        BeforeRemoving(RowOf(key), held);
        _durable.Remove(RowOf(key));
    }

    public IEnumerable<StorageRow> Scan(ReadOnlyMemory<byte> from, ReadOnlyMemory<byte> until) => _durable
        .Where(row => row.Key.AsSpan().SequenceCompareTo(from.Span) >= 0 && (until.IsEmpty || row.Key.AsSpan().SequenceCompareTo(until.Span) < 0))
        .Select(row => new StorageRow(row.Key, row.Value)).ToList();

    public ReadOnlyMemory<byte>? Get(ReadOnlyMemory<byte> rowKey) =>
        _durable.TryGetValue(rowKey.ToArray(), out var value) ? (ReadOnlyMemory<byte>?)value : null;

    public Task<ReplicaReply> StoreAsync(ReplicaStore store, long ringEpoch, CancellationToken cancellation)
    {
        var reply = new TaskCompletionSource<ReplicaReply>();
        var refusal = Take(
            Encoding.UTF8.GetString(store.Key.Span), RecordCodec.Decode(store.Record), store.PurgeNumber, () => reply.TrySetResult(new ReplicaStored()));
        if (refusal is not null) return Task.FromResult<ReplicaReply>(refusal);
        if (_world.Chance(_world.AnswerChance)) Sync();
        else _world.Later(() => reply.TrySetResult(new ReplicaRefusal(RefusalReason.Expired, "the node did not answer")));
        return reply.Task;
    }

    public Task<ReplicaReply[]> RemoveAsync(IReadOnlyList<RemoveRequest> requests, CancellationToken cancellation) =>
        Task.WhenAll(requests.Select(request => RemoveAsync(request)));

    private Task<ReplicaReply> RemoveAsync(RemoveRequest request)
    {
        var row = request.RowKey.ToArray();
        var held = Held(Encoding.UTF8.GetString(row.AsSpan(RowKey.TokenBytes)));
        var isForgotten = _world.Bug == PurgeBug.HashNotChecked ? held is not null : _merge.MayRemove(row, held, request);
        if (isForgotten)
        {
            Sync();
            if (_world.Bug != PurgeBug.EpochNotRaised) BeforeRemoving(row, held!);
            _durable.Remove(row);
        }

        return Task.FromResult<ReplicaReply>(new PurgeApplied(isForgotten));
    }

    public Task<ReplicaReply> PruneAsync(PruneRequest request, CancellationToken cancellation)
    {
        var row = request.RowKey.ToArray();
        var trimmed = _merge.Pruned(row, Held(Encoding.UTF8.GetString(row.AsSpan(RowKey.TokenBytes))), request);
        if (trimmed is not null)
        {
            Sync();
            _durable[row] = RecordCodec.Encode(trimmed);
        }

        return Task.FromResult<ReplicaReply>(new PurgeApplied(trimmed is not null));
    }

    public Task<ReplicaReply> SettleAsync(CancellationToken cancellation)
    {
        if (_world.Bug != PurgeBug.NotSettled) Sync();
        return Task.FromResult<ReplicaReply>(new ReplicaStored());
    }

    public ValueTask SpendAsync(long bytes, CancellationToken cancellation) => ValueTask.CompletedTask;

    public override string ToString() => Name;

    private static byte[] RowOf(string key) => RowKey.Of(Encoding.UTF8.GetBytes(key));

    private void BeforeRemoving(byte[] row, Record held) => _merge.BeforeRemoving(RowKey.TokenOf(row), held);

    private void Keep(string key, Record record, Action synced)
    {
        _unsynced[RowOf(key)] = record;
        _whenSynced.Add(synced);
    }

    private void Start()
    {
        Starts++;
        Candidates = new PurgeCandidates(_world.NewId);
        _directory = DataDirectory.Open(_files, "/data", Name);
        _directory.Purges.IsFormerMember = _world.IsFormerMember;
        _merge = new RecordMerge(_directory.ReplicaId, _directory.Epochs.OfStore(0, _ => TokenRange.All), new HybridLogicalClock(_world.Time))
        {
            Purges = _directory.Purges,
        };
        Survey = new HoldingsSurvey(_directory.Purges, (member, query, _) => _world.SurveyAsync(this, member, query), () => _world.Now, _world.Time);
        Marks = new MarkRetention(() => _world.Now, _world.Time);
        Server = new RepairServer(tree: null, this, this, this)
        {
            Purges = _directory.Purges,
            ExpiredBy = () => _world.Now,
            Purger = new PurgeServer(_directory.Purges, this, this, this, _ => new PurgeRole(_world.RingDigest, IsOwner), Marks)
            {
                AppliedTerm = () => _world.Term,
                ExpiredBy = () => _world.Now,
            },
        };
    }
}
