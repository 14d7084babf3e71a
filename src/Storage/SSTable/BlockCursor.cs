using System.Buffers.Binary;

namespace AkkaKv.Storage;

/// <summary>
/// Iterates over a block's entries. Throws <see cref="CorruptionException"/> on malformed content.
/// </summary>
internal sealed class BlockCursor
{
    private Block _block;
    private int _restartCount;
    private int _entriesEnd;

    /// <summary>The offset of the current entry.</summary>
    private int _current;

    /// <summary>The offset of the next entry.</summary>
    private int _next;

    private byte[] _key = new byte[64];
    private int _keyLength;
    private int _payloadStart;
    private int _payloadLength;

    /// <summary>The most recently loaded block.</summary>
    public Block Block => _block;

    public bool IsValid { get; private set; }

    public ReadOnlySpan<byte> Key => _key.AsSpan(0, _keyLength);

    public ReadOnlySpan<byte> Payload => Content.Slice(_payloadStart, _payloadLength);

    private ReadOnlySpan<byte> Content => _block.Span;

    /// <summary>Loads a block and moves to its first entry.</summary>
    public void Load(Block block)
    {
        _block = block;
        _restartCount = block.RestartCount;
        _entriesEnd = Content.Length - 4 * (_restartCount + 1);
        MoveTo(0);
    }

    /// <summary>
    /// Like <see cref="Load"/>, but first checks the restart points, which seeks rely on and a forward scan never reads. They must be
    /// ascending offsets of entries with full keys, starting with the first entry.
    /// </summary>
    /// <param name="block">The block.</param>
    /// <param name="isIndex">Whether every entry must be a restart point.</param>
    public void LoadVerified(Block block, bool isIndex)
    {
        var restart = 0;
        for (Load(block); IsValid; MoveNext())
        {
            var isRestart = restart < _restartCount && RestartOffset(restart) == _current;
            var hasFullKey = Content[_current] == 0;
            if (isRestart ? !hasFullKey : isIndex || _current == 0)
                break;
            if (isRestart)
                restart++;
        }

        if (IsValid || restart != _restartCount)
            throw block.Malformed("the restart points do not match the entries");
        MoveTo(0);
    }

    /// <summary>Moves to the first entry at or after a key.</summary>
    public void Seek(ReadOnlySpan<byte> key)
    {
        // The last restart point at or before the key lies in [low, high).
        var (low, high) = (0, _restartCount);
        while (high - low > 1)
        {
            var middle = (low + high) / 2;
            MoveTo(RestartOffset(middle));
            if (Key.SequenceCompareTo(key) <= 0)
                low = middle;
            else
                high = middle;
        }

        MoveTo(_restartCount == 0 ? 0 : RestartOffset(low));
        while (IsValid && Key.SequenceCompareTo(key) < 0)
            MoveNext();
    }

    /// <summary>Moves to the last entry before a key. An empty key selects the last entry.</summary>
    public void SeekBefore(ReadOnlySpan<byte> key)
    {
        // The last restart point before the key lies in [low, high).
        var (low, high) = (0, _restartCount);
        while (high - low > 1)
        {
            var middle = (low + high) / 2;
            MoveTo(RestartOffset(middle));
            if (key.IsEmpty || Key.SequenceCompareTo(key) < 0)
                low = middle;
            else
                high = middle;
        }

        // Entries cannot be decoded backward, so scan one entry too far and then rescan to its predecessor.
        var start = _restartCount == 0 ? 0 : RestartOffset(low);
        var last = -1;
        for (MoveTo(start); IsValid && (key.IsEmpty || Key.SequenceCompareTo(key) < 0); MoveNext())
            last = _current;
        WalkTo(start, last);
    }

    /// <summary>Moves to the previous entry by scanning from the preceding restart point.</summary>
    public void MovePrevious()
    {
        var (low, high) = (0, _restartCount);
        while (high - low > 1)
        {
            var middle = (low + high) / 2;
            if (RestartOffset(middle) < _current)
                low = middle;
            else
                high = middle;
        }

        var (start, end, last) = (_restartCount == 0 ? 0 : RestartOffset(low), _current, -1);
        for (MoveTo(start); IsValid && _current < end; MoveNext())
            last = _current;
        WalkTo(start, last);
    }

    public void MoveNext()
    {
        _current = _next;
        IsValid = _next < _entriesEnd;
        if (!IsValid)
            return;

        try
        {
            Decode(Content[.._entriesEnd]);
        }
        catch (InvalidDataException error)
        {
            throw _block.Malformed(error.Message);
        }
    }

    private void Decode(ReadOnlySpan<byte> entries)
    {
        var shared = Varint.Read(entries, ref _next);
        var unshared = Varint.Read(entries, ref _next);
        var payload = Varint.Read(entries, ref _next);
        var left = (ulong)(entries.Length - _next);
        if (shared > (ulong)_keyLength || unshared > left || payload > left - unshared)
            throw new InvalidDataException("an entry is truncated");

        _keyLength = (int)(shared + unshared);
        if (_keyLength > _key.Length)
            Array.Resize(ref _key, Math.Max(_keyLength, 2 * _key.Length));
        entries.Slice(_next, (int)unshared).CopyTo(_key.AsSpan((int)shared));

        _payloadStart = _next + (int)unshared;
        _payloadLength = (int)payload;
        _next = _payloadStart + _payloadLength;
    }

    /// <summary>Moves to the entry at an offset. A negative offset invalidates the cursor.</summary>
    private void WalkTo(int restart, int offset)
    {
        IsValid = false;
        if (offset < 0)
            return;

        MoveTo(restart);
        while (_current < offset)
            MoveNext();
    }

    private int RestartOffset(int index) => BinaryPrimitives.ReadInt32LittleEndian(Content[(_entriesEnd + 4 * index)..]);

    private void MoveTo(int offset)
    {
        if ((uint)offset > (uint)_entriesEnd)
            throw _block.Malformed("a restart point lies outside the block");

        _next = offset;
        _keyLength = 0;
        MoveNext();
    }
}
