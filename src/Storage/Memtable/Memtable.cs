using System.Numerics;

namespace AkkaKv.Storage;

/// <summary>
/// The rows of one commit log, sorted in memory. The log thread adds rows, and readers see those up to their snapshot. The arena is freed
/// when the last view that references the memtable is released.
/// </summary>
internal sealed class Memtable : RefCounted
{
    /// <summary>The number of keys whose CPU cache misses are overlapped by prefetching.</summary>
    public const int PrefetchKeys = 16;

    /// <summary>A full memtable has a few small rows per bucket, and the buckets take at most 3% of its size.</summary>
    private const int BytesPerBucket = 512;

    private readonly NativeArena _arena;
    private readonly SkipList _rows;

    /// <summary>Created for the first sorted batch, because its fingers take space in the arena.</summary>
    private SortedInserter? _sortedInserter;

    /// <param name="logNumber">The log that holds the same rows.</param>
    /// <param name="options">Provides the size limit, and tells whether keys are hashed.</param>
    /// <param name="chunks">Provides the memory and takes it back; null to use the OS.</param>
    public Memtable(ulong logNumber, StorageOptions options, ChunkPool? chunks = null)
    {
        var limitBytes = options.MemtableLimitBytes;
        LogNumber = logNumber;
        _arena = chunks is null ? new NativeArena(ChunkPool.ChunkBytesFor(limitBytes)) : new NativeArena(chunks);
        _rows = new SkipList(_arena, options.HasHashedKeys ? BitOperations.Log2((ulong)limitBytes / BytesPerBucket) : 0);
    }

    public ulong LogNumber { get; }

    public long UsedBytes => _arena.UsedBytes;

    /// <summary>0 while empty. Like <see cref="LastSequence"/>, owned by the writer until the memtable is immutable.</summary>
    public ulong FirstSequence { get; private set; }

    public ulong LastSequence { get; private set; }

    public bool IsEmpty => FirstSequence == 0;

    /// <summary>Adds a batch's rows, numbered from <paramref name="firstSequence"/>, and returns their count.</summary>
    public int Add(ulong firstSequence, BatchRows rows)
    {
        var count = 0;
        while (rows.MoveNext())
        {
            if (count % PrefetchKeys == 0 && _rows.IsHashed)
                Prefetch(rows);

            AddRow(firstSequence + (ulong)count, rows.Kind, rows.Key, rows.Value);
            count++;
        }

        return count;
    }

    public void AddRow(ulong sequence, RowKind kind, ReadOnlySpan<byte> key, ReadOnlySpan<byte> value)
    {
        LastSequence = sequence;
        if (FirstSequence == 0)
            FirstSequence = sequence;
        _rows.Insert(key, sequence, kind, value);
    }

    /// <summary>Adds a whole batch, sorting it first if that is faster.</summary>
    public void Add(ulong firstSequence, WriteBatch batch, BatchOrder order) =>
        Add(firstSequence, batch.Rows, batch.Count, _rows.IsHashed ? [] : order.Sort(batch));

    /// <summary>Adds a batch read from the log.</summary>
    /// <exception cref="InvalidDataException">The bytes do not encode <paramref name="count"/> rows.</exception>
    public void Add(ulong firstSequence, ReadOnlySpan<byte> batch, int count, BatchOrder order) =>
        Add(firstSequence, batch, count, _rows.IsHashed ? [] : order.Sort(batch, count));

    private void Add(ulong firstSequence, ReadOnlySpan<byte> batch, int count, ReadOnlySpan<(int Offset, int Index)> order)
    {
        if (order.IsEmpty)
        {
            if (Add(firstSequence, new BatchRows(batch)) != count)
                throw new InvalidDataException("the batch's row count does not match its header");
            return;
        }

        (_sortedInserter ??= new SortedInserter(_rows)).Insert(batch, order, firstSequence);
        LastSequence = firstSequence + (ulong)count - 1;
        if (FirstSequence == 0)
            FirstSequence = firstSequence;
    }

    /// <summary>The newest row of a key that is not newer than <paramref name="snapshot"/>.</summary>
    public unsafe bool TryGet(ReadOnlySpan<byte> key, ulong snapshot, out FoundRow row)
    {
        var node = _rows.Find(key, snapshot);
        if (node == null)
        {
            row = default;
            return false;
        }

        row = FoundRow.Copy(SkipListNode.Sequence(node), SkipListNode.Kind(node), SkipListNode.Value(node));
        return true;
    }

    /// <summary>Like <see cref="TryGet"/>, but without a copy. Empty if the key has no value here.</summary>
    public unsafe ReadOnlySpan<byte> ValueOf(ReadOnlySpan<byte> key, ulong snapshot)
    {
        var node = _rows.Find(key, snapshot);
        return node == null ? default : SkipListNode.Value(node);
    }

    /// <summary>Whether <see cref="TryGet"/> would find a row, which may be a tombstone.</summary>
    public unsafe bool Contains(ReadOnlySpan<byte> key, ulong snapshot) => _rows.Find(key, snapshot) != null;

    /// <summary>Prepares for lookups of about <see cref="PrefetchKeys"/> keys.</summary>
    public void Prefetch(ReadOnlySpan<ReadOnlyMemory<byte>> keys)
    {
        if (!_rows.IsHashed)
            return;

        foreach (var key in keys)
            _rows.PrefetchBucket(key.Span);
        foreach (var key in keys)
            _rows.PrefetchFirstNode(key.Span);
    }

    public RowIterator Iterate() => new MemtableIterator(_rows);

    protected override void OnUnused() => _arena.Free();

    /// <summary>Prepares for the insertion of the current row and those that follow.</summary>
    private void Prefetch(BatchRows rows)
    {
        var ahead = rows;
        for (var i = 0; i < PrefetchKeys && (i == 0 || ahead.MoveNext()); i++)
            _rows.PrefetchBucket(ahead.Key);
        for (var i = 0; i < PrefetchKeys && (i == 0 || rows.MoveNext()); i++)
            _rows.PrefetchFirstNode(rows.Key);
    }

    private sealed unsafe class MemtableIterator(SkipList rows) : RowIterator
    {
        private byte* _node;

        /// <summary>Found one step early, to prefetch it. A row that is inserted before it is newer than the reader's snapshot.</summary>
        private byte* _next;

        public override bool IsValid => _node != null;

        public override ReadOnlySpan<byte> Key => SkipListNode.Key(_node);

        public override ulong Sequence => SkipListNode.Sequence(_node);

        public override RowKind Kind => SkipListNode.Kind(_node);

        public override ReadOnlySpan<byte> Value => SkipListNode.Value(_node);

        public override void Seek(ReadOnlySpan<byte> key) =>
            MoveTo(key.IsEmpty ? rows.First() : rows.FindAtOrAfter(key, SkipList.MaxSequence));

        public override void SeekBefore(ReadOnlySpan<byte> key) =>
            _node = key.IsEmpty ? rows.Last() : rows.FindLastBefore(key, SkipList.MaxSequence);

        public override void MoveNext() => MoveTo(_next);

        /// <summary>Nodes have no back pointers. Moving backward costs a search, but every insertion saves a word and a write.</summary>
        public override void MovePrevious() => _node = rows.FindLastBefore(Key, Sequence);

        private void MoveTo(byte* node)
        {
            _node = node;
            _next = node == null ? null : rows.After(node);
            SkipListNode.PrefetchRow(_next);
        }
    }
}
