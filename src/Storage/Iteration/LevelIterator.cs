using System.Diagnostics;

namespace AkkaKv.Storage;

/// <summary>Concatenates sorted, non-overlapping tables, so that a merging iterator treats a whole level as one source.</summary>
internal sealed class LevelIterator(
    IReadOnlyList<Table> tables, RangeDrops drops, BlockAccess access = BlockAccess.Cached, bool skipCorrupt = false) : RowIterator
{
    private int _table = -1;
    private RowIterator? _rows;

    public override bool IsValid => _rows is { IsValid: true };

    public override ReadOnlySpan<byte> Key => _rows!.Key;

    public override ulong Sequence => _rows!.Sequence;

    public override RowKind Kind => _rows!.Kind;

    public override ReadOnlySpan<byte> Value => _rows!.Value;

    public override void Seek(ReadOnlySpan<byte> key)
    {
        Debug.Assert(StoreVersion.AreSortedAndDisjoint(tables));
        _table = 0;
        while (_table < tables.Count && tables[_table].Info.LargestKey.Span.SequenceCompareTo(key) < 0)
            _table++;
        Enter(key);
        Settle();
    }

    public override void SeekBefore(ReadOnlySpan<byte> key)
    {
        Debug.Assert(StoreVersion.AreSortedAndDisjoint(tables));
        _table = tables.Count - 1;
        while (_table >= 0 && !key.IsEmpty && tables[_table].Info.SmallestKey.Span.SequenceCompareTo(key) >= 0)
            _table--;
        EnterBackward(key);
        SettleBackward();
    }

    public override void MoveNext()
    {
        _rows!.MoveNext();
        Settle();
    }

    public override void MovePrevious()
    {
        _rows!.MovePrevious();
        SettleBackward();
    }

    public override void Close() => _rows?.Close();

    private void Settle()
    {
        while (_rows is { IsValid: false })
        {
            _table++;
            Enter([]);
        }
    }

    private void Enter(ReadOnlySpan<byte> key)
    {
        _rows = _table < tables.Count ? tables[_table].Iterate(drops, access, skipCorrupt) : null;
        _rows?.Seek(key);
    }

    private void SettleBackward()
    {
        while (_rows is { IsValid: false })
        {
            _table--;
            EnterBackward([]);
        }
    }

    private void EnterBackward(ReadOnlySpan<byte> key)
    {
        _rows = _table >= 0 ? tables[_table].Iterate(drops, access, skipCorrupt) : null;
        _rows?.SeekBefore(key);
    }
}
