using System.Buffers.Binary;

namespace AkkaKv.Storage;

/// <summary>A valid record of a log or manifest.</summary>
internal readonly ref struct LogRecord
{
    /// <summary>The bytes that the header hash covers: the length, the distance to the group's start, and the kind.</summary>
    private static readonly Range Described = 8..17;

    public required LogRecordKind Kind { get; init; }

    /// <summary>The record's offset in its file.</summary>
    public required long Offset { get; init; }

    /// <summary>The offset of the record's group. Everything before it was durable when the group was written.</summary>
    public required long GroupStart { get; init; }

    public required ReadOnlySpan<byte> Body { get; init; }

    /// <summary>Header and body.</summary>
    public required int TotalBytes { get; init; }

    /// <summary>Writes a record's header. The rest of <paramref name="record"/> must already contain the body.</summary>
    public static void WriteHeader(Span<byte> record, LogRecordKind kind, uint back, ulong fileNumber, long offset)
    {
        BinaryPrimitives.WriteInt32LittleEndian(record[8..], record.Length - LogFormat.RecordHeaderBytes);
        BinaryPrimitives.WriteUInt32LittleEndian(record[12..], back);
        record[16] = (byte)kind;
        BinaryPrimitives.WriteUInt32LittleEndian(record[17..], HeaderHash(record, fileNumber, offset));
        BinaryPrimitives.WriteUInt64LittleEndian(record, LogFormat.Checksum(record[8..], fileNumber, offset));
    }

    /// <summary>Returns false if no valid record starts at the offset.</summary>
    public static bool TryParse(ReadOnlySpan<byte> file, long offset, ulong fileNumber, uint version, out LogRecord record)
    {
        record = default;
        var rest = file[(int)offset..];
        var headerBytes = LogFormat.HeaderBytesOf(version);
        if (rest.Length < headerBytes)
            return false;

        // Run the cheap checks first: the search for the next valid record calls this at every byte offset.
        var kind = (LogRecordKind)rest[16];
        var length = BinaryPrimitives.ReadUInt32LittleEndian(rest[8..]);
        var back = BinaryPrimitives.ReadUInt32LittleEndian(rest[12..]);
        if (kind < LogRecordKind.Batch || kind > LogFormat.LastKindOf(version) || length > rest.Length - headerBytes || back > offset)
            return false;
        if (version != LogFormat.FirstVersion
            && BinaryPrimitives.ReadUInt32LittleEndian(rest[17..]) != HeaderHash(rest, fileNumber, offset))
            return false;

        var end = headerBytes + (int)length;
        if (BinaryPrimitives.ReadUInt64LittleEndian(rest) != LogFormat.Checksum(rest[8..end], fileNumber, offset))
            return false;

        record = new LogRecord
        {
            Kind = kind,
            Offset = offset,
            GroupStart = offset - back,
            Body = rest[headerBytes..end],
            TotalBytes = end,
        };
        return true;
    }

    private static uint HeaderHash(ReadOnlySpan<byte> record, ulong fileNumber, long offset) =>
        unchecked((uint)LogFormat.Checksum(record[Described], fileNumber, offset));
}
