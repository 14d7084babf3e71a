using System.Buffers.Binary;

namespace AkkaKv.Storage;

/// <summary>Iterates over the rows of an encoded batch. Throws <see cref="InvalidDataException"/> on malformed input.</summary>
internal ref struct BatchRows
{
    /// <summary>The kind, the key length and a one-byte key.</summary>
    public const int MinRowBytes = 3;

    private readonly ReadOnlySpan<byte> _rows;
    private int _position;

    /// <param name="rows">The encoded rows.</param>
    /// <param name="position">The offset of the first row to read.</param>
    public BatchRows(ReadOnlySpan<byte> rows, int position = 0)
    {
        _rows = rows;
        _position = position;
    }

    /// <summary>The offset of the next row.</summary>
    public readonly int Position => _position;

    public RowKind Kind { get; private set; }

    public ReadOnlySpan<byte> Key { get; private set; }

    public ReadOnlySpan<byte> Value { get; private set; }

    public bool MoveNext()
    {
        if (_position == _rows.Length)
            return false;

        Kind = (RowKind)_rows[_position++];
        Key = Varint.ReadBytes(_rows, ref _position);
        if (Key.IsEmpty)
            throw new InvalidDataException("a row has an empty key");

        Value = Kind switch
        {
            RowKind.Put or RowKind.Patch => Varint.ReadBytes(_rows, ref _position),
            RowKind.Delete => default,
            _ => throw new InvalidDataException($"unknown row kind {(byte)Kind}"),
        };
        return true;
    }

    /// <summary>Parses the header of a batch record and returns its encoded rows.</summary>
    public static ReadOnlySpan<byte> FromRecord(LogRecord record, out ulong firstSequence, out int count, out ReadOnlySpan<byte> note)
    {
        if (record.Kind is not (LogRecordKind.Batch or LogRecordKind.NotedBatch))
            throw new InvalidDataException($"a record of kind {(byte)record.Kind} is not a batch");
        if (record.Body.Length < LogFormat.BatchHeaderBytes)
            throw new InvalidDataException("the batch is truncated");

        firstSequence = BinaryPrimitives.ReadUInt64LittleEndian(record.Body);
        count = BinaryPrimitives.ReadInt32LittleEndian(record.Body[8..]);
        var position = LogFormat.BatchHeaderBytes;
        note = record.Kind == LogRecordKind.NotedBatch ? Varint.ReadBytes(record.Body, ref position) : default;
        return record.Body[position..];
    }
}
