namespace AkkaKv.Storage;

/// <summary>
/// A set of puts and deletes that is committed atomically. Not thread-safe. A batch can be reused after its commit completes.
/// </summary>
/// <remarks>
/// Rows are encoded in the commit log's format as they are added, so committing copies each row once. If a key appears twice, the later row
/// wins.
/// </remarks>
public sealed class WriteBatch
{
    /// <summary>The maximum key length in bytes. The minimum is 1.</summary>
    public const int KeyLimitBytes = 65_535;

    /// <summary>The maximum <see cref="ByteSize"/>.</summary>
    public const int LimitBytes = 256 << 20;

    /// <summary>The maximum length of <see cref="Note"/>, in bytes.</summary>
    public const int NoteLimitBytes = 64 << 20;

    private byte[] _rows = [];
    private Range _lastKey;

    /// <summary>Rows in the batch.</summary>
    public int Count { get; private set; }

    /// <summary>Size of the rows in the commit log, in bytes.</summary>
    public int ByteSize { get; private set; }

    /// <summary>
    /// Optional metadata for <see cref="StorageOptions.NoteKeeper"/>, at most <see cref="NoteLimitBytes"/> long. It is written to the
    /// commit log with the rows, but never to a table.
    /// </summary>
    public ReadOnlyMemory<byte> Note { get; set; }

    /// <summary>True while every key is greater than the one before.</summary>
    internal bool IsAscending { get; private set; } = true;

    internal ReadOnlySpan<byte> Rows => _rows.AsSpan(0, ByteSize);

    /// <summary>The reused ranges of the rows that have any, by the row's index; null if no row has.</summary>
    internal Dictionary<int, ReusedRange[]>? Reused { get; private set; }

    /// <summary>Sets the value of a key.</summary>
    /// <exception cref="ArgumentException">The key is empty or too long, or the batch would exceed <see cref="LimitBytes"/>.</exception>
    public void Put(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value) => Add(RowKind.Put, key, value);

    /// <summary>Sets a value that repeats large parts of the key's previous one. The commit log then stores only the rest.</summary>
    /// <remarks>The ranges are hints: the store checks them, and ignores any that are wrong or out of order.</remarks>
    /// <exception cref="ArgumentException">The key is empty or too long, or the batch would exceed <see cref="LimitBytes"/>.</exception>
    public void Put(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value, ReadOnlySpan<ReusedRange> reused)
    {
        Put(key, value);
        if (reused.IsEmpty)
            return;

        Reused ??= [];
        Reused[Count - 1] = reused.ToArray();
    }

    /// <summary>Deletes a key. Has no effect if the key does not exist.</summary>
    /// <exception cref="ArgumentException">The key is empty or too long, or the batch would exceed <see cref="LimitBytes"/>.</exception>
    public void Delete(ReadOnlySpan<byte> key) => Accept(WriteKey(Reserve(key, 0), RowKind.Delete, key));

    /// <summary>Removes all rows and the note, but keeps the buffer for reuse.</summary>
    public void Clear()
    {
        Count = 0;
        ByteSize = 0;
        IsAscending = true;
        Note = default;
        Reused = null;
    }

    /// <summary>Adds a row that has a value.</summary>
    internal void Add(RowKind kind, ReadOnlySpan<byte> key, ReadOnlySpan<byte> value)
    {
        var target = Reserve(key, value.Length);
        var length = WriteKey(target, kind, key);
        length += Varint.Write(target[length..], (ulong)value.Length);
        value.CopyTo(target[length..]);
        Accept(length + value.Length);
    }

    private int WriteKey(Span<byte> target, RowKind kind, ReadOnlySpan<byte> key)
    {
        IsAscending = IsAscending && (Count == 0 || Rows[_lastKey].SequenceCompareTo(key) < 0);

        target[0] = (byte)kind;
        var length = 1 + Varint.Write(target[1..], (ulong)key.Length);
        key.CopyTo(target[length..]);
        _lastKey = (ByteSize + length)..(ByteSize + length + key.Length);
        return length + key.Length;
    }

    private Span<byte> Reserve(ReadOnlySpan<byte> key, int valueLength)
    {
        if (key.Length is 0 or > KeyLimitBytes)
            throw new ArgumentException($"A key must be 1 to {KeyLimitBytes} bytes long, but this one is {key.Length}.", nameof(key));

        var needed = (long)ByteSize + 1 + key.Length + valueLength + 2 * Varint.MaxBytes;
        if (needed > LimitBytes)
            throw new ArgumentException($"A batch cannot exceed {LimitBytes} bytes. Split it into smaller batches.");

        if (needed > _rows.Length)
            Array.Resize(ref _rows, (int)Math.Max(needed, Math.Min(LimitBytes, Math.Max(256L, 2L * _rows.Length))));
        return _rows.AsSpan(ByteSize);
    }

    private void Accept(int bytes)
    {
        ByteSize += bytes;
        Count++;
    }
}
