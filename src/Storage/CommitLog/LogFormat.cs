using System.Buffers.Binary;
using System.IO.Hashing;

namespace AkkaKv.Storage;

/// <summary>The type of a record. These values are stored on disk and must never change.</summary>
internal enum LogRecordKind : byte
{
    /// <summary>In a commit log: one batch.</summary>
    Batch = 1,

    /// <summary>In a commit log: the store was closed cleanly. This is the last record.</summary>
    Closed = 2,

    /// <summary>In a manifest: one version edit.</summary>
    Edit = 3,

    /// <summary>In a commit log: all later rows are in newer logs.</summary>
    Sealed = 4,

    /// <summary>In a commit log: one batch with its note. Requires <see cref="LogFormat.NotedVersion"/> or later.</summary>
    NotedBatch = 5,
}

/// <summary>
/// The record file format shared by commit logs and manifests; see FORMAT.md. Checksums are 64-bit XxHash3, one of the fastest hashes in
/// System.IO.Hashing, seeded with the file number and the record offset. A record is therefore valid only where it was written: a
/// misdirected write, a value that contains log bytes, or stale data in a recycled log cannot be mistaken for a record.
/// </summary>
internal static class LogFormat
{
    public const int FileHeaderBytes = 40;
    public const int RecordHeaderBytes = 21;
    public const int BatchHeaderBytes = 12;

    /// <summary>The version written by default. Logs that may contain notes use <see cref="NotedVersion"/>.</summary>
    public const uint Version = 2;

    /// <summary>Version 2 plus batches with notes. Used for the logs of a store that has a note keeper.</summary>
    public const uint NotedVersion = 3;

    /// <summary>Has no record header hashes, seals or trailing space. Supported for reading only.</summary>
    public const uint FirstVersion = 1;

    private const int VersionOffset = 8;

    /// <summary>The size of a record header.</summary>
    public static int HeaderBytesOf(uint version) => version == FirstVersion ? 17 : RecordHeaderBytes;

    /// <summary>The highest record kind that a version defines.</summary>
    public static LogRecordKind LastKindOf(uint version) => version switch
    {
        FirstVersion => LogRecordKind.Edit,
        Version => LogRecordKind.Sealed,
        _ => LogRecordKind.NotedBatch,
    };

    public static void WriteFileHeader(Span<byte> header, FileKind kind, uint version, ulong number, ulong firstSequence)
    {
        Magic(kind).CopyTo(header);
        BinaryPrimitives.WriteUInt32LittleEndian(header[VersionOffset..], version);
        BinaryPrimitives.WriteUInt32LittleEndian(header[12..], 0);
        BinaryPrimitives.WriteUInt64LittleEndian(header[16..], number);
        BinaryPrimitives.WriteUInt64LittleEndian(header[24..], firstSequence);
        BinaryPrimitives.WriteUInt64LittleEndian(header[32..], Checksum(header[..32], number, 0));
    }

    /// <summary>Returns false if the bytes are not a valid header for file <paramref name="number"/>.</summary>
    /// <exception cref="UnsupportedFormatException">The header is valid but has an unsupported version.</exception>
    public static bool TryReadFileHeader(
        ReadOnlySpan<byte> file, FileKind kind, ulong number, string path, out uint version, out ulong firstSequence)
    {
        (version, firstSequence) = (0, 0);
        if (file.Length < FileHeaderBytes
            || !file[..8].SequenceEqual(Magic(kind))
            || BinaryPrimitives.ReadUInt64LittleEndian(file[32..]) != Checksum(file[..32], number, 0))
            return false;

        version = BinaryPrimitives.ReadUInt32LittleEndian(file[VersionOffset..]);
        if (version < FirstVersion || version > (kind == FileKind.Log ? NotedVersion : Version))
            throw new UnsupportedFormatException(path, $"format version {version}");

        firstSequence = BinaryPrimitives.ReadUInt64LittleEndian(file[24..]);
        return true;
    }

    /// <summary>
    /// The record versions to search for after an invalid file header. Searching for version 1 records takes time quadratic in the size of
    /// a recycled log's stale data, so it is skipped if the header shows a later version.
    /// </summary>
    public static ReadOnlySpan<uint> VersionsAfterInvalidHeader(ReadOnlySpan<byte> file) =>
        file.Length >= FileHeaderBytes && BinaryPrimitives.ReadUInt32LittleEndian(file[VersionOffset..]) is Version or NotedVersion
            ? [NotedVersion]
            : [NotedVersion, FirstVersion];

    public static ulong Checksum(ReadOnlySpan<byte> bytes, ulong number, long offset) =>
        XxHash3.HashToUInt64(bytes, unchecked((long)(number << 40) + offset));

    private static ReadOnlySpan<byte> Magic(FileKind kind) => kind == FileKind.Log ? "AkkaKvL\n"u8 : "AkkaKvM\n"u8;
}
