using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using static AkkaKv.Storage.SkipListNode;

namespace AkkaKv.Storage;

/// <summary>
/// Inserts sorted batches into a <see cref="SkipList"/> of unhashed keys. A search in a large list is dominated by CPU cache misses, so it
/// splits a batch into runs whose searches take turns: while one search's next node is being prefetched, the others proceed. Used only by
/// the list's writer.
/// </summary>
internal sealed unsafe class SortedInserter(SkipList list)
{
    /// <summary>The number of concurrent searches, roughly the number of cache misses that a core can have outstanding.</summary>
    private const int CursorCount = 8;

    private readonly Cursor[] _cursors = [.. Enumerable.Range(0, CursorCount).Select(_ => new Cursor(list))];

    /// <summary>Inserts a batch's rows in the order computed by <see cref="BatchOrder"/>.</summary>
    public void Insert(ReadOnlySpan<byte> batch, ReadOnlySpan<(int Offset, int Index)> order, ulong firstSequence)
    {
        var perCursor = (order.Length + CursorCount - 1) / CursorCount;
        Span<int> positions = stackalloc int[CursorCount];
        for (var round = 0; round < perCursor; round++)
        {
            var active = 0;
            for (var i = 0; i < CursorCount; i++)
            {
                if (i * perCursor + round is var position && position < order.Length)
                    positions[active++] = position;
            }

            InsertRound(batch, order, positions[..active], firstSequence);
        }

        // The cursors may have linked rows directly after the list's own finger at some levels but not at others.
        list.ResetFinger();
    }

    /// <summary>Inserts one row with each cursor.</summary>
    private void InsertRound(
        ReadOnlySpan<byte> batch, ReadOnlySpan<(int Offset, int Index)> order, ReadOnlySpan<int> positions, ulong firstSequence)
    {
        var rows = new RowBuffer();
        for (var i = 0; i < positions.Length; i++)
        {
            var (offset, index) = order[positions[i]];
            rows[i] = SortedRow.At(batch, offset, firstSequence + (ulong)index);
            _cursors[i].Begin(rows[i].Key(batch), rows[i].Sequence);
        }

        for (var isSearching = true; isSearching;)
        {
            isSearching = false;
            for (var i = 0; i < positions.Length; i++)
                isSearching |= _cursors[i].Step(rows[i].Key(batch), rows[i].Sequence);
        }

        for (var i = 0; i < positions.Length; i++)
            _cursors[i].End(rows[i].Key(batch), rows[i].Sequence, rows[i].Kind, rows[i].Value(batch));
    }

    /// <summary>
    /// Inserts one run of a sorted batch, using a separate finger. Another cursor may have inserted rows since the finger was set, so the
    /// finger is advanced before linking. It never needs to move back, because rows are never removed.
    /// </summary>
    private sealed class Cursor
    {
        private readonly SkipList _list;
        private readonly byte** _finger;
        private byte* _node;
        private byte* _next;
        private byte* _upperBound;
        private int _level;

        public Cursor(SkipList list)
        {
            _list = list;
            _finger = list.NewFinger();
        }

        /// <summary>Starts the search for a row's position.</summary>
        public void Begin(ReadOnlySpan<byte> key, ulong sequence)
        {
            _level = 0;
            if (_finger[0] != _list.Head && !IsBefore(_finger[0], key, sequence))
                _level = _list.Height;
            while (_level < _list.Height && Next(_finger[_level], _level) is var next && next != null && IsBefore(next, key, sequence))
                _level++;

            var isAtTop = _level == _list.Height;
            _node = isAtTop ? _list.Head : _finger[_level];
            _upperBound = isAtTop ? null : Next(_node, _level);
            Descend();
        }

        /// <summary>Moves one step right or down. Returns false once the position is found.</summary>
        public bool Step(ReadOnlySpan<byte> key, ulong sequence)
        {
            if (_level < 0)
                return false;

            if (_next != null && IsBefore(_next, key, sequence))
            {
                _node = _next;
                SetNext(Next(_node, _level));
                if (_next != _upperBound)
                    return true;
            }

            _upperBound = _next;
            _finger[_level] = _node;
            Descend();
            return _level >= 0;
        }

        /// <summary>Links the row at the position found.</summary>
        public void End(ReadOnlySpan<byte> key, ulong sequence, RowKind kind, ReadOnlySpan<byte> value)
        {
            var height = _list.RandomHeight();
            for (var level = 0; level < height; level++)
            {
                while (Next(_finger[level], level) is var next && next != null && IsBefore(next, key, sequence))
                    _finger[level] = next;
            }

            _list.Link(_finger, height, key, sequence, kind, value);
        }

        /// <summary>Descends to the next level that has a node to compare.</summary>
        private void Descend()
        {
            while (--_level >= 0)
            {
                SetNext(Next(_node, _level));
                if (_next != _upperBound)
                    return;
                _finger[_level] = _node;
            }
        }

        private void SetNext(byte* next)
        {
            _next = next;
            Prefetch(next);
        }
    }

    /// <summary>The location of a row's key and value in its batch.</summary>
    private readonly record struct SortedRow(ulong Sequence, RowKind Kind, int KeyStart, int KeyLength, int ValueStart, int ValueLength)
    {
        public static SortedRow At(ReadOnlySpan<byte> batch, int offset, ulong sequence)
        {
            var row = new BatchRows(batch, offset);
            row.MoveNext();
            return new SortedRow(
                sequence, row.Kind, OffsetOf(batch, row.Key), row.Key.Length, row.Position - row.Value.Length, row.Value.Length);
        }

        private static int OffsetOf(ReadOnlySpan<byte> batch, ReadOnlySpan<byte> part) =>
            (int)Unsafe.ByteOffset(ref MemoryMarshal.GetReference(batch), ref MemoryMarshal.GetReference(part));

        public ReadOnlySpan<byte> Key(ReadOnlySpan<byte> batch) => batch.Slice(KeyStart, KeyLength);

        public ReadOnlySpan<byte> Value(ReadOnlySpan<byte> batch) => batch.Slice(ValueStart, ValueLength);
    }

    [InlineArray(CursorCount)]
    private struct RowBuffer
    {
        private SortedRow _first;
    }
}
