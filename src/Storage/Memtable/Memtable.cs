namespace AkkaKv.Storage;

/// <summary>
/// The rows of one commit log, sorted in memory. The log thread adds rows, and readers see those up to their snapshot. The arena is freed
/// when the last view that references the memtable is released.
/// </summary>
internal sealed class Memtable : RefCounted
{
    private const int ChunkBytes = 1 << 20;

    private readonly NativeArena _arena;
    private readonly SkipList _rows;

    /// <summary>Created for the first sorted batch, because its fingers take space in the arena.</summary>
    private SortedInserter? _sortedInserter;

    /// <param name="logNumber">The log that holds the same rows.</param>
    /// <param name="limitBytes">The size at which the memtable becomes immutable. Used to choose the arena's chunk size.</param>
    public Memtable(ulong logNumber, long limitBytes)
    {
        LogNumber = logNumber;
        _arena = new NativeArena((int)Math.Clamp(limitBytes / 4, 4096, ChunkBytes));
        _rows = new SkipList(_arena);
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
            LastSequence = firstSequence + (ulong)count++;
            if (FirstSequence == 0)
                FirstSequence = LastSequence;
            _rows.Insert(rows.Key, LastSequence, rows.Kind, rows.Value);
        }

        return count;
    }

    /// <summary>Adds a whole batch, sorting it first if that is faster.</summary>
    public void Add(ulong firstSequence, WriteBatch batch, BatchOrder order) =>
        Add(firstSequence, batch.Rows, batch.Count, order.Sort(batch));

    /// <summary>Adds a batch read from the log.</summary>
    /// <exception cref="InvalidDataException">The bytes do not encode <paramref name="count"/> rows.</exception>
    public void Add(ulong firstSequence, ReadOnlySpan<byte> batch, int count, BatchOrder order) =>
        Add(firstSequence, batch, count, order.Sort(batch, count));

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
        var node = _rows.FindAtOrAfter(key, snapshot);
        if (node == null || !SkipListNode.Key(node).SequenceEqual(key))
        {
            row = default;
            return false;
        }

        row = new FoundRow(SkipListNode.Sequence(node), SkipListNode.Kind(node), SkipListNode.Value(node).ToArray());
        return true;
    }

    /// <summary>
    /// Looks up at most <see cref="InterleavedSearch.Width"/> keys together. Fills in each element of <paramref name="rows"/> that is
    /// still null and whose key is in this memtable.
    /// </summary>
    public unsafe void TryGet(ReadOnlySpan<ReadOnlyMemory<byte>> keys, ulong snapshot, Span<FoundRow?> rows)
    {
        Span<int> indexes = stackalloc int[InterleavedSearch.Width];
        Span<nint> nodes = stackalloc nint[InterleavedSearch.Width];
        var pending = 0;
        for (var index = 0; index < keys.Length; index++)
        {
            if (rows[index] is null)
                indexes[pending++] = index;
        }

        InterleavedSearch.FindAtOrAfter(_rows, keys, indexes[..pending], snapshot, nodes);
        for (var i = 0; i < pending; i++)
        {
            var node = (byte*)nodes[i];
            if (node != null && SkipListNode.Key(node).SequenceEqual(keys[indexes[i]].Span))
                rows[indexes[i]] = new FoundRow(SkipListNode.Sequence(node), SkipListNode.Kind(node), SkipListNode.Value(node).ToArray());
        }
    }

    public RowIterator Iterate() => new MemtableIterator(_rows);

    protected override void OnUnused() => _arena.Free();

    private sealed unsafe class MemtableIterator(SkipList rows) : RowIterator
    {
        private byte* _node;

        public override bool IsValid => _node != null;

        public override ReadOnlySpan<byte> Key => SkipListNode.Key(_node);

        public override ulong Sequence => SkipListNode.Sequence(_node);

        public override RowKind Kind => SkipListNode.Kind(_node);

        public override ReadOnlySpan<byte> Value => SkipListNode.Value(_node);

        public override void Seek(ReadOnlySpan<byte> key) =>
            _node = key.IsEmpty ? rows.First() : rows.FindAtOrAfter(key, SkipList.MaxSequence);

        public override void SeekBefore(ReadOnlySpan<byte> key) =>
            _node = key.IsEmpty ? rows.Last() : rows.FindLastBefore(key, SkipList.MaxSequence);

        public override void MoveNext() => _node = SkipListNode.Next(_node);

        /// <summary>Nodes have no back pointers. Moving backward costs a search, but every insertion saves a word and a write.</summary>
        public override void MovePrevious() => _node = rows.FindLastBefore(Key, Sequence);
    }
}
