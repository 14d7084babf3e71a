namespace AkkaKv.Storage;

/// <summary>
/// Merges sorted sources and returns every row of each. Rows with the same key are ordered by descending sequence number, or the reverse
/// when iterating backward.
/// </summary>
internal sealed class MergingIterator(IReadOnlyList<RowIterator> sources) : RowIterator
{
    /// <summary>A binary heap of the sources that are not exhausted. Comparisons read the keys only if their prefixes are equal.</summary>
    private readonly Head[] _heap = new Head[sources.Count];

    private int _count;
    private bool _backward;

    public override bool IsValid => _count > 0;

    public override ReadOnlySpan<byte> Key => Front.Key;

    public override ulong Sequence => Front.Sequence;

    public override RowKind Kind => Front.Kind;

    public override ReadOnlySpan<byte> Value => Front.Value;

    private RowIterator Front => _heap[0].Rows;

    public override void Seek(ReadOnlySpan<byte> key) => Begin(key, backward: false);

    public override void SeekBefore(ReadOnlySpan<byte> key) => Begin(key, backward: true);

    public override void MoveNext()
    {
        Front.MoveNext();
        ChooseFront();
    }

    public override void MovePrevious()
    {
        Front.MovePrevious();
        ChooseFront();
    }

    public override void Close()
    {
        foreach (var source in sources)
            source.Close();
    }

    private void Begin(ReadOnlySpan<byte> key, bool backward)
    {
        (_count, _backward) = (0, backward);
        foreach (var source in sources)
        {
            if (backward)
                source.SeekBefore(key);
            else
                source.Seek(key);

            if (source.IsValid)
                _heap[_count++] = new Head(source, KeyOrder.PrefixOf(source.Key));
        }

        for (var parent = (_count / 2) - 1; parent >= 0; parent--)
            SiftDown(parent);
    }

    private void ChooseFront()
    {
        if (!Front.IsValid)
            _heap[0] = _heap[--_count];
        else if (_count > 1)
            _heap[0].Prefix = KeyOrder.PrefixOf(Front.Key);
        SiftDown(0);
    }

    private void SiftDown(int parent)
    {
        for (var child = (2 * parent) + 1; child < _count; (parent, child) = (child, (2 * child) + 1))
        {
            if (child + 1 < _count && Precedes(_heap[child + 1], _heap[child]))
                child++;
            if (!Precedes(_heap[child], _heap[parent]))
                return;
            (_heap[parent], _heap[child]) = (_heap[child], _heap[parent]);
        }
    }

    private bool Precedes(in Head one, in Head other)
    {
        var order = one.Prefix == other.Prefix ? Compare(one.Rows, other.Rows) : one.Prefix.CompareTo(other.Prefix);
        return _backward ? order > 0 : order < 0;
    }

    private static int Compare(RowIterator one, RowIterator other)
    {
        var order = one.Key.SequenceCompareTo(other.Key);
        return order != 0 ? order : other.Sequence.CompareTo(one.Sequence);
    }

    private record struct Head(RowIterator Rows, ulong Prefix);
}
