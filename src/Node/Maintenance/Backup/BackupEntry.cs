using System.Buffers;
using System.Buffers.Binary;
using System.IO.Hashing;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>A key and its encoded record.</summary>
internal readonly record struct BackupRow(ReadOnlyMemory<byte> Key, ReadOnlyMemory<byte> Record);

/// <summary>
/// All rows that have the same token, which is nearly always one row. An entry is the unit of change between two backups, and an entry
/// without rows removes the token. Nodes and backup files use the same encoding (src/Cli/Backup/FORMAT.md).
/// </summary>
internal readonly struct BackupEntry
{
    public const int HeaderBytes = 20;

    /// <summary>The largest entry. It holds two colliding records of the largest size that replicas can exchange.</summary>
    public const int MaximumBytes = 65 * 1024 * 1024;

    private const int RowHeaderBytes = 6;

    private BackupEntry(ReadOnlyMemory<byte> encoded) => Encoded = encoded;

    public ReadOnlyMemory<byte> Encoded { get; }

    public ulong Token => BinaryPrimitives.ReadUInt64LittleEndian(Encoded.Span);

    /// <summary>The checksum of the rows, which also detects changes between backups; 0 only for a removal.</summary>
    public ulong Digest => BinaryPrimitives.ReadUInt64LittleEndian(Encoded.Span[8..]);

    public bool IsRemoval => Encoded.Length == HeaderBytes;

    /// <summary>The rows, in key order.</summary>
    public IEnumerable<BackupRow> Rows
    {
        get
        {
            for (var rest = Encoded[HeaderBytes..]; !rest.IsEmpty;) yield return ReadRow(ref rest);
        }
    }

    /// <summary>Reads and validates the first entry, and advances past it. The entry shares the input's memory.</summary>
    /// <exception cref="InvalidDataException">The entry is truncated or corrupt.</exception>
    public static BackupEntry Read(ref ReadOnlyMemory<byte> rest)
    {
        if (rest.Length < HeaderBytes) throw new InvalidDataException("an entry is truncated");
        var length = BinaryPrimitives.ReadUInt32LittleEndian(rest.Span[16..]);
        if (length > Math.Min(rest.Length, MaximumBytes) - HeaderBytes) throw new InvalidDataException("an entry is truncated or too long");
        var entry = new BackupEntry(rest[..(HeaderBytes + (int)length)]);
        var body = entry.Encoded[HeaderBytes..];
        if (entry.Digest != DigestOf(body.Span)) throw new InvalidDataException("an entry does not match its checksum");
        for (ReadOnlyMemory<byte> previous = default; !body.IsEmpty;)
        {
            var key = ReadRow(ref body).Key;
            if (Protocol.Token.Of(key.Span).Value != entry.Token) throw new InvalidDataException("a key does not match its token");
            if (key.Span.SequenceCompareTo(previous.Span) <= 0) throw new InvalidDataException("an entry's keys are out of order");
            previous = key;
        }

        rest = rest[entry.Encoded.Length..];
        return entry;
    }

    /// <summary>Appends an entry.</summary>
    /// <param name="output">Receives the entry.</param>
    /// <param name="token">The token of all rows.</param>
    /// <param name="rows">The rows in key order; empty for a removal.</param>
    /// <param name="unlessDigest">If the entry has this digest, nothing is appended.</param>
    /// <returns>The entry's digest.</returns>
    public static ulong Write(IBufferWriter<byte> output, ulong token, ReadOnlySpan<BackupRow> rows, ulong? unlessDigest = null)
    {
        var length = HeaderBytes;
        foreach (var row in rows) length += RowHeaderBytes + row.Key.Length + row.Record.Length;
        var entry = output.GetSpan(length)[..length];
        var rest = entry[HeaderBytes..];
        foreach (var (key, record) in rows)
        {
            BinaryPrimitives.WriteUInt16LittleEndian(rest, checked((ushort)key.Length));
            BinaryPrimitives.WriteInt32LittleEndian(rest[2..], record.Length);
            key.Span.CopyTo(rest[RowHeaderBytes..]);
            record.Span.CopyTo(rest[(RowHeaderBytes + key.Length)..]);
            rest = rest[(RowHeaderBytes + key.Length + record.Length)..];
        }

        var digest = DigestOf(entry[HeaderBytes..]);
        BinaryPrimitives.WriteUInt64LittleEndian(entry, token);
        BinaryPrimitives.WriteUInt64LittleEndian(entry[8..], digest);
        BinaryPrimitives.WriteInt32LittleEndian(entry[16..], length - HeaderBytes);
        if (digest != unlessDigest) output.Advance(length);
        return digest;
    }

    private static ulong DigestOf(ReadOnlySpan<byte> body) => body.IsEmpty ? 0 : Math.Max(1, XxHash3.HashToUInt64(body));

    private static BackupRow ReadRow(ref ReadOnlyMemory<byte> rest)
    {
        if (rest.Length < RowHeaderBytes) throw new InvalidDataException("a row is truncated");
        int keyBytes = BinaryPrimitives.ReadUInt16LittleEndian(rest.Span);
        long recordBytes = BinaryPrimitives.ReadUInt32LittleEndian(rest.Span[2..]);
        if (keyBytes is 0 or > KeyLimits.MaximumBytes) throw new InvalidDataException($"a key has {keyBytes} bytes");
        if (recordBytes == 0 || RowHeaderBytes + keyBytes + recordBytes > rest.Length) throw new InvalidDataException("a row is truncated");
        var row = new BackupRow(rest.Slice(RowHeaderBytes, keyBytes), rest.Slice(RowHeaderBytes + keyBytes, (int)recordBytes));
        rest = rest[(RowHeaderBytes + keyBytes + (int)recordBytes)..];
        return row;
    }
}
