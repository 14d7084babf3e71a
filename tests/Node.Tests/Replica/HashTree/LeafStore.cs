using System.Text;
using AkkaKv.Protocol;
using AkkaKv.Storage;
using Record = AkkaKv.Protocol.Record;

namespace AkkaKv.Node.Tests;

/// <summary>
/// A store whose writes maintain its Merkle leaves as the storage actor's do. It can also compute the expected leaves from its rows.
/// </summary>
internal sealed class LeafStore : IAsyncDisposable
{
    public const string Directory = "/store";

    private readonly LeafDeltas _deltas = new();
    private readonly Random _random = new(1);
    private ulong _writes;

    private LeafStore(LeafTable leaves, LsmStore store)
    {
        Leaves = leaves;
        Store = store;
    }

    public static LeafShape Shape { get; } = new(10);

    public LeafTable Leaves { get; }

    public LsmStore Store { get; }

    /// <summary>False to write the notes of earlier releases, which do not update subleaves.</summary>
    public bool NotesSubleaves { get; set; } = true;

    /// <summary>The size of the values, which are incompressible.</summary>
    public int ValueBytes { get; set; }

    public static LeafStore Open(IFileSystem files, StorageOptions? options = null)
    {
        var leaves = new LeafTable(files, Directory, Shape);
        return new LeafStore(leaves, LsmStore.Open(Directory, (options ?? new StorageOptions()) with { NoteKeeper = leaves }, files));
    }

    /// <summary>Commits a new version of each key in one batch.</summary>
    public async Task WriteAsync(params IEnumerable<string> keys)
    {
        var batch = new WriteBatch();
        _deltas.Clear();
        foreach (var key in keys.Select(Encoding.UTF8.GetBytes).DistinctBy(Convert.ToHexString))
        {
            var rowKey = RowKey.Of(key);
            var held = Store.Get(rowKey) is { } bytes ? RecordCodec.Decode(bytes) : null;
            var actor = new VersionActor(new ReplicaId(1), 1);
            var record = Record.Write(held, held?.Vector ?? VersionVector.Empty, new Sibling
            {
                Dot = new Dot(actor, (held?.Vector.CounterOf(actor) ?? 0) + 1),
                WriteId = new WriteId(Guid.Empty, ++_writes),
                Timestamp = new HybridTimestamp(_writes),
                Value = NextValue(),
            });
            batch.Put(rowKey, RecordCodec.Encode(record));
            _deltas.Add(rowKey, held?.Hash(RowKey.KeyOf(rowKey).Span) ?? 0, record.Hash(RowKey.KeyOf(rowKey).Span));
        }

        batch.Note = (NotesSubleaves ? _deltas.Note : ShortLeafNotes.From(_deltas.Note)).ToArray();
        await Store.CommitAsync(batch);
    }

    /// <summary>Builds the subleaves of a plan with the background scrub.</summary>
    public Task DivideAsync(SubleafPlan plan)
    {
        Leaves.Use(plan);
        var time = TimeProvider.System;
        var unlimited = new ByteRateLimiter(long.MaxValue, time);
        return new LeafScrub(Leaves, Store, unlimited, NodeMeters.Unobserved, time, TimeSpan.FromDays(14)).RunAsync(default);
    }

    /// <summary>The incrementally maintained leaves.</summary>
    public ulong[] Kept()
    {
        var leaves = new ulong[Shape.Leaves];
        Leaves.AddTo(0, leaves);
        return leaves;
    }

    /// <summary>The leaves, or their subleaves, computed from the rows.</summary>
    public ulong[] Rescan(int subleafBits = 0)
    {
        var shape = Shape.Divided(subleafBits);
        var leaves = new ulong[shape.Leaves];
        foreach (var row in Store.Scan(default, default))
            leaves[shape.LeafOf(RowKey.TokenOf(row.Key.Span))] ^= RecordCodec.Decode(row.Value).Hash(RowKey.KeyOf(row.Key).Span);
        return leaves;
    }

    /// <summary>Asserts that every block that is not doubtful matches the rows.</summary>
    public void Check(string where)
    {
        var (kept, rescan) = (Kept(), Rescan());
        for (var leaf = 0; leaf < kept.Length; leaf++)
        {
            if (kept[leaf] != rescan[leaf] && !Leaves.IsDoubtful(leaf / Shape.BlockLeaves))
                Assert.Fail($"{where}: leaf {leaf} is {kept[leaf]:x}, by the rows {rescan[leaf]:x}");
        }
    }

    public ValueTask DisposeAsync() => Store.DisposeAsync();

    private byte[] NextValue()
    {
        var value = new byte[ValueBytes];
        _random.NextBytes(value);
        return value;
    }
}
