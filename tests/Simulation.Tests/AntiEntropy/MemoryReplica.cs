using System.Collections.Immutable;
using AkkaKv.Protocol;
using AkkaKv.Storage;
using AkkaKv.Testing;

namespace AkkaKv.Simulation.Tests;

/// <summary>
/// An in-memory replica: rows grouped by leaf, with the Merkle tree leaves of several stores maintained as on a real node.
/// </summary>
internal sealed class MemoryReplica : IReplicaRows, IRecordWriter, IRateLimiter, IRegisterSettler
{
    private static readonly IComparer<byte[]> ByBytes = Comparer<byte[]>.Create((x, y) => x.AsSpan().SequenceCompareTo(y));

    private readonly LeafShape _shape;
    private readonly SortedList<byte[], byte[]>?[] _rows;
    private readonly ImmutableArray<LeafTable> _tables;
    private readonly LeafDeltas _deltas = new();
    private readonly ulong[] _sequences;

    public MemoryReplica(int leafBits, int stores)
    {
        _shape = new LeafShape(leafBits);
        _rows = new SortedList<byte[], byte[]>?[_shape.Leaves];
        _sequences = new ulong[stores];
        var files = new FaultInjectionFileSystem();
        _tables = [.. Enumerable.Range(0, stores).Select(index => new LeafTable(files, $"/store-{index}", _shape))];
        foreach (var table in _tables) table.Begin(0);
        Tree = new MerkleTree(_tables);
        Side = new RepairServer(Tree, this, this, this) { Settler = this };
    }

    public MerkleTree Tree { get; }

    public RepairServer Side { get; }

    /// <summary>False to write the notes of earlier releases, which do not update subleaves.</summary>
    public bool NotesSubleaves { get; set; } = true;

    /// <summary>A planted bug: notes claim to select a subleaf, but select only the leaf.</summary>
    public bool MisplacesChanges { get; set; }

    /// <summary>Keys whose records this replica rejects.</summary>
    public Func<byte[], bool> Refuses { get; set; } = _ => false;

    /// <summary>True to reject values, as a replica with a full disk does.</summary>
    public bool IsFull { get; set; }

    /// <summary>Settles strong keys.</summary>
    public Action<ReadOnlyMemory<byte>> Settles { get; set; } = _ => throw new InvalidOperationException("No key is to be settled.");

    /// <summary>Records by key, for comparing replicas.</summary>
    public IEnumerable<(string Key, ulong Hash)> Records => Scan(default, default)
        .Select(row => (Convert.ToHexString(row.Key.Span), RecordCodec.Decode(row.Value).Hash(RowKey.KeyOf(row.Key).Span)));

    public IEnumerable<byte[]> Keys => Scan(default, default).Select(row => RowKey.KeyOf(row.Key).ToArray());

    public Record? Of(byte[] key) => Get(RowKey.Of(key)) is { } bytes ? RecordCodec.Decode(bytes) : null;

    /// <summary>Replaces the stored record.</summary>
    public void Set(byte[] key, Record record) => SetRow(key, RecordCodec.Encode(record));

    /// <summary>Replaces the stored record with an encoded one.</summary>
    public void SetRow(byte[] key, byte[] row)
    {
        var rowKey = RowKey.Of(key);
        var token = RowKey.TokenOf(rowKey);
        var before = Of(key);
        var store = (int)(token.Value & (ulong)(_tables.Length - 1));
        _deltas.Clear();
        var noted = MisplacesChanges ? RowKey.First(_shape.StartOf(_shape.LeafOf(token))!.Value) : rowKey;
        _deltas.Add(noted, before?.Hash(key) ?? 0, RecordCodec.Decode(row).Hash(key));
        _tables[store].Take(++_sequences[store], (NotesSubleaves ? _deltas.Note : ShortLeafNotes.From(_deltas.Note)).Span);
        (_rows[_shape.LeafOf(token)] ??= new SortedList<byte[], byte[]>(ByBytes))[rowKey] = row;
    }

    /// <summary>Builds the subleaves of a plan from the rows, as <see cref="LeafCheck"/> does.</summary>
    public void Divide(SubleafPlan plan)
    {
        foreach (var (store, table) in _tables.Index())
        {
            table.Use(plan);
            while (table.NextUndivided(_ => false) is { } block)
            {
                var watch = table.Watch(block)!;
                Assert.True(table.TryUseSnapshot(watch, table.Sequence));
                var (from, until) = _shape.RowsOf(watch.Leaves);
                foreach (var row in Scan(from, until))
                {
                    var token = RowKey.TokenOf(row.Key.Span);
                    if (StoreIndex.Of(token, _tables.Length) == store)
                        watch.AddRow(token, RecordCodec.Decode(row.Value).Hash(RowKey.KeyOf(row.Key).Span));
                }

                Assert.Equal(0, table.Correct(watch));
            }
        }
    }

    /// <summary>Merges a record, as a replica does when it receives one.</summary>
    public void Merge(byte[] key, Record record) => Set(key, Of(key) is { } held ? Record.Merge(held, record) : record);

    public IEnumerable<StorageRow> Scan(ReadOnlyMemory<byte> from, ReadOnlyMemory<byte> until)
    {
        var first = from.IsEmpty ? 0 : _shape.LeafOf(RowKey.TokenOf(from.Span));
        for (var leaf = first; leaf < _rows.Length; leaf++)
        {
            if (!until.IsEmpty && RowKey.First(_shape.StartOf(leaf)!.Value).AsSpan().SequenceCompareTo(until.Span) >= 0) yield break;
            foreach (var (key, value) in _rows[leaf] ?? [])
            {
                if (key.AsSpan().SequenceCompareTo(from.Span) < 0) continue;
                if (!until.IsEmpty && key.AsSpan().SequenceCompareTo(until.Span) >= 0) yield break;
                yield return new StorageRow(key, value);
            }
        }
    }

    public ReadOnlyMemory<byte>? Get(ReadOnlyMemory<byte> rowKey)
    {
        var key = rowKey.ToArray();
        return _rows[_shape.LeafOf(RowKey.TokenOf(key))] is { } rows && rows.TryGetValue(key, out var value)
            ? (ReadOnlyMemory<byte>?)value
            : null;
    }

    public Task<ReplicaReply> StoreAsync(ReplicaStore store, long ringEpoch, CancellationToken cancellation)
    {
        if (Refuses(store.Key.ToArray())) return Task.FromResult<ReplicaReply>(new ReplicaRefusal(RefusalReason.Unreadable, "a bad row"));
        if (IsFull && !SpaceRules.IsAlwaysAllowed(store.Record.Span)) return Task.FromResult<ReplicaReply>(SpaceRules.Refusal);
        if (RegisterCodec.IsRegister(store.Record))
        {
            var (row, isForbidden) = RegisterAcceptor.Repair(store.Record, Get(RowKey.Of(store.Key.Span)), default);
            if (row is { } next) SetRow(store.Key.ToArray(), next.ToArray());
            if (isForbidden) return Task.FromResult<ReplicaReply>(new ReplicaRefusal(RefusalReason.Changed, "a promise"));
            return Task.FromResult<ReplicaReply>(new ReplicaStored());
        }

        Merge(store.Key.ToArray(), RecordCodec.Decode(store.Record));
        return Task.FromResult<ReplicaReply>(new ReplicaStored());
    }

    public Task SettleAsync(IReadOnlyCollection<ReadOnlyMemory<byte>> keys, CancellationToken cancellation)
    {
        foreach (var key in keys) Settles(key);
        return Task.CompletedTask;
    }

    /// <summary>A rate limiter that never waits.</summary>
    public ValueTask SpendAsync(long bytes, CancellationToken cancellation) => ValueTask.CompletedTask;
}

/// <summary>The network between two replicas. Encodes, counts and decodes every message, drops some, and interleaves writes.</summary>
internal sealed class MemoryLink(MemoryReplica target, Random random, double loss = 0, Action? between = null) : IRepairSide
{
    /// <summary>Bytes transferred in both directions, measured as lane frame items.</summary>
    public long Bytes { get; private set; }

    /// <summary>The longest message.</summary>
    public int LongestBytes { get; private set; }

    public int Messages { get; private set; }

    public int OfferedEntries { get; private set; }

    public async Task<ReplicaReply> AskAsync(RepairRequest request, CancellationToken cancellation)
    {
        if (random.NextDouble() < loss) return new ReplicaRefusal(RefusalReason.Expired, "the question was lost");
        if (request is EntryOffer offer) OfferedEntries += offer.Tokens.Length;
        var reply = await target.Side.AskAsync((RepairRequest)Carry(request), cancellation);
        between?.Invoke();
        return random.NextDouble() < loss ? new ReplicaRefusal(RefusalReason.Expired, "the answer was lost") : (ReplicaReply)Carry(reply);
    }

    private IProtocolMessage Carry(IProtocolMessage message)
    {
        var bytes = ProtocolCodec.Encode(message);
        // Include a request number, as a real caller does.
        var item = new LaneItem(
            3UL << 56 | 5UL << 48 | (uint)Messages, ProtocolCodec.KindOf(message), TimeSpan.FromSeconds(30), bytes, bytes.Length);
        Bytes += ProtocolCodec.Encode(new LaneFrame(0, 0, [item], 0, default)).Length;
        LongestBytes = Math.Max(LongestBytes, bytes.Length);
        Messages++;
        return ProtocolCodec.Decode(ProtocolCodec.KindOf(message), bytes);
    }
}
