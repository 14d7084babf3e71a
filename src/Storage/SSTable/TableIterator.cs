namespace AkkaKv.Storage;

/// <summary>Iterates over a table's rows, reading blocks as it reaches them. See <see cref="Table.Iterate"/>.</summary>
internal sealed class TableIterator(Table table, RangeDrops? drops, BlockAccess access, bool skipCorrupt) : RowIterator
{
    private readonly BlockReader _blocks = new(table, drops, access);
    private readonly BlockCursor _cursor = new();
    private int _block;
    private bool _isExhausted = true;
    private int _valueStart;
    private ulong _sequence;
    private RowKind _kind;

    public override bool IsValid => !_isExhausted && _cursor.IsValid;

    public override ReadOnlySpan<byte> Key => _cursor.Key;

    public override ulong Sequence => _sequence;

    public override RowKind Kind => _kind;

    public override ReadOnlySpan<byte> Value => _cursor.Payload[_valueStart..];

    public override void Seek(ReadOnlySpan<byte> key)
    {
        if (!TryFindBlock(key, isLast: false))
            return;
        var first = _block;
        Enter(forward: true);
        if (!_isExhausted && _block == first)
            SeekInBlock(key);
        Settle();
    }

    public override void SeekBefore(ReadOnlySpan<byte> key)
    {
        if (!TryFindBlock(key, isLast: key.IsEmpty))
            return;
        var first = _block;
        Enter(forward: false);
        if (!_isExhausted)
            SeekBeforeInBlock(_block == first ? key : []);
        SettleBackward();
    }

    public override void MoveNext()
    {
        try
        {
            _cursor.MoveNext();
        }
        catch (CorruptionException damage)
        {
            SkipOrThrow(damage, forward: true);
        }

        Settle();
    }

    public override void MovePrevious()
    {
        try
        {
            _cursor.MovePrevious();
        }
        catch (CorruptionException damage)
        {
            SkipOrThrow(damage, forward: false);
        }

        SettleBackward();
    }

    public override void Close()
    {
        _isExhausted = true;
        _blocks.Close();
    }

    /// <summary>Selects the block for a key, or the last block. Returns false if the whole table is skipped as corrupt.</summary>
    private bool TryFindBlock(ReadOnlySpan<byte> key, bool isLast)
    {
        _isExhausted = true;
        try
        {
            _block = _blocks.Seek(key);
            if (isLast)
                _block = _blocks.Count - 1;
            return true;
        }
        catch (CorruptionException) when (skipCorrupt)
        {
            return false;
        }
    }

    /// <summary>Advances to the next block if the current one is exhausted.</summary>
    private void Settle()
    {
        while (!_isExhausted)
        {
            if (!_cursor.IsValid)
            {
                _block++;
                Enter(forward: true);
            }
            else if (TryDecodeTag(forward: true))
            {
                return;
            }
        }
    }

    private void SettleBackward()
    {
        while (!_isExhausted)
        {
            if (!_cursor.IsValid)
            {
                _block--;
                Enter(forward: false);
                if (!_isExhausted)
                    SeekBeforeInBlock([]);
            }
            else if (TryDecodeTag(forward: false))
            {
                return;
            }
        }
    }

    /// <summary>Loads the current block, or the next one that is not skipped, and moves to its first row.</summary>
    private void Enter(bool forward)
    {
        // The previous block's memory is about to be reused.
        _isExhausted = true;
        for (; _block >= 0 && _block < _blocks.Count; _block += forward ? 1 : -1)
        {
            try
            {
                if (!_blocks.TryRead(_block, forward, out var block))
                    continue;
                _cursor.Load(block);
                _isExhausted = false;
                return;
            }
            catch (CorruptionException damage)
            {
                table.RecordCorruption(damage, _block);
                if (!skipCorrupt)
                    throw;
                if (table.Damage is not null)
                    break;
            }
        }

        Close();
    }

    private void SeekInBlock(ReadOnlySpan<byte> key)
    {
        try
        {
            _cursor.Seek(key);
        }
        catch (CorruptionException damage)
        {
            SkipOrThrow(damage, forward: true);
        }
    }

    private void SeekBeforeInBlock(ReadOnlySpan<byte> key)
    {
        try
        {
            _cursor.SeekBefore(key);
        }
        catch (CorruptionException damage)
        {
            SkipOrThrow(damage, forward: false);
        }
    }

    private bool TryDecodeTag(bool forward)
    {
        try
        {
            (_sequence, _kind) = TableRow.ReadTag(_cursor.Payload, table.Info.SmallestSequence, out _valueStart);
            return true;
        }
        catch (InvalidDataException error)
        {
            SkipOrThrow(_cursor.Block.Malformed(error.Message), forward);
            return false;
        }
    }

    /// <summary>Handles corruption found while decoding rows: skips the block or throws.</summary>
    private void SkipOrThrow(CorruptionException damage, bool forward)
    {
        table.RecordCorruption(damage, _block);
        if (!skipCorrupt)
            throw damage;
        _block += forward ? 1 : -1;
        Enter(forward);
        if (!forward && !_isExhausted)
            SeekBeforeInBlock([]);
    }
}
