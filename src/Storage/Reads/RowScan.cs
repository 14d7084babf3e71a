using System.Collections;

namespace AkkaKv.Storage;

/// <summary>
/// Scans a range in a snapshot, returning each key's newest visible row unless it is a tombstone. The scan holds the snapshot from
/// creation, so it can be enumerated only once. The snapshot is released when the enumeration ends, or by its finalizer if the scan is
/// never enumerated.
/// </summary>
internal sealed class RowScan : IEnumerable<StorageRow>, IEnumerator<StorageRow>
{
    /// <summary>Small rows after the first share arrays of this size, because allocating costs more than copying them.</summary>
    private const int SharedArrayBytes = 2048;

    private readonly ReadOnlyMemory<byte> _from;
    private readonly ReadOnlyMemory<byte> _until;
    private readonly ScanDirection _direction;
    private readonly ulong _sequence;
    private Snapshot? _snapshot;
    private RowIterator? _rows;
    private byte[] _key = [];
    private Memory<byte> _spare;
    private bool _taken;

    /// <summary>Takes ownership of one reference to the snapshot.</summary>
    public RowScan(Snapshot snapshot, ReadOnlyMemory<byte> from, ReadOnlyMemory<byte> until, ScanDirection direction)
    {
        _snapshot = snapshot;
        _sequence = snapshot.Sequence;
        _from = from;
        _until = until;
        _direction = direction;
    }

    /// <summary>True to copy every row into the same buffer. Only for forward scans.</summary>
    public bool IsTransient { get; init; }

    public StorageRow Current { get; private set; }

    object IEnumerator.Current => Current;

    public IEnumerator<StorageRow> GetEnumerator()
    {
        if (_taken)
            throw new InvalidOperationException("A scan can be enumerated only once. Call Scan again to start a new one.");
        _taken = true;
        return this;
    }

    IEnumerator IEnumerable.GetEnumerator() => GetEnumerator();

    public bool MoveNext()
    {
        if (_snapshot is not { } snapshot)
            return false;

        if (_rows is null)
            Begin(snapshot);
        var found = _direction == ScanDirection.Forward ? FindNext() : FindPrevious();
        if (!found)
            Dispose();

        // The rows are in native memory that the snapshot's finalizer could free.
        GC.KeepAlive(snapshot);
        return found;
    }

    public void Reset() => throw new NotSupportedException();

    public void Dispose()
    {
        if (Interlocked.Exchange(ref _snapshot, null) is not { } snapshot)
            return;
        _rows?.Close();
        snapshot.Release();
    }

    private void Begin(Snapshot snapshot)
    {
        _rows = snapshot.View.Iterate(_from.Span, _until.Span);
        if (_direction == ScanDirection.Forward)
            _rows.Seek(_from.Span);
        else
            _rows.SeekBefore(_until.Span);
    }

    /// <summary>A key's newest row comes first, so the first visible row wins and the rest are skipped.</summary>
    private bool FindNext()
    {
        var rows = _rows!;
        SkipRowsOf(Current.Key.Span);
        while (rows.IsValid && (_until.IsEmpty || rows.Key.SequenceCompareTo(_until.Span) < 0))
        {
            if (rows.Sequence > _sequence)
            {
                rows.MoveNext();
            }
            else if (rows.Kind == RowKind.Put)
            {
                Current = Copy(rows);
                return true;
            }
            else
            {
                SkipRowsOf(Remember(rows.Key));
            }
        }

        return false;
    }

    /// <summary>A key's newest row comes last, so the last visible row wins.</summary>
    private bool FindPrevious()
    {
        var rows = _rows!;
        while (rows.IsValid && rows.Key.SequenceCompareTo(_from.Span) >= 0)
        {
            var key = Remember(rows.Key);
            var exists = false;
            for (; rows.IsValid && rows.Key.SequenceEqual(key); rows.MovePrevious())
            {
                if (rows.Sequence > _sequence)
                    continue;
                exists = rows.Kind == RowKind.Put;
                if (exists)
                    Current = Copy(rows);
            }

            if (exists)
                return true;
        }

        return false;
    }

    private void SkipRowsOf(ReadOnlySpan<byte> key)
    {
        while (_rows!.IsValid && _rows.Key.SequenceEqual(key))
            _rows.MoveNext();
    }

    /// <summary>Copies a key so that it survives iterator movement. The copy is valid until the next call.</summary>
    private ReadOnlySpan<byte> Remember(ReadOnlySpan<byte> key)
    {
        if (key.Length > _key.Length)
            _key = new byte[Math.Max(key.Length, 64)];
        key.CopyTo(_key);
        return _key.AsSpan(0, key.Length);
    }

    private StorageRow Copy(RowIterator row)
    {
        var key = row.Key;
        var value = row.Value;
        var length = key.Length + value.Length;
        if (_spare.Length < length)
        {
            var isShared = length <= SharedArrayBytes / 8 && !Current.Key.IsEmpty;
            _spare = new byte[IsTransient ? 2 * length : isShared ? SharedArrayBytes : length];
        }

        var bytes = _spare[..length];
        if (!IsTransient)
            _spare = _spare[length..];
        key.CopyTo(bytes.Span);
        value.CopyTo(bytes.Span[key.Length..]);
        return new StorageRow(bytes[..key.Length], bytes[key.Length..]);
    }
}
