using System.Buffers;
using System.Buffers.Binary;
using System.IO.Compression;
using AkkaKv.Node;
using AkkaKv.Protocol;

namespace AkkaKv.Cli;

/// <summary>Encodes and validates a segment's files: a header followed by one Zstandard frame.</summary>
internal static class SegmentFile
{
    /// <summary>The limit for a file, both compressed and uncompressed. It leaves room for the largest entry.</summary>
    public const int MaximumBytes = 96 * 1024 * 1024;

    private const int MagicBytes = 8;
    private const int HeaderBytes = MagicBytes + sizeof(uint);

    /// <summary>Higher levels would make compression the slowest step of a backup.</summary>
    private const int Level = 1;

    private static ReadOnlySpan<byte> DataMagic => "AKKAKVD1"u8;

    private static ReadOnlySpan<byte> IndexMagic => "AKKAKVI1"u8;

    private static ReadOnlySpan<byte> StatesMagic => "AKKAKVS1"u8;

    /// <param name="entries">Encoded entries in token order.</param>
    public static ReadOnlyMemory<byte> EncodeData(ReadOnlySpan<byte> entries) => Encode(DataMagic, entries);

    /// <param name="digests">Encoded digests in token order.</param>
    public static ReadOnlyMemory<byte> EncodeIndex(ReadOnlySpan<byte> digests) => Encode(IndexMagic, digests);

    /// <param name="states">Encoded states in token order.</param>
    public static ReadOnlyMemory<byte> EncodeStates(ReadOnlySpan<byte> states) => Encode(StatesMagic, states);

    /// <exception cref="InvalidDataException">The file is truncated or corrupt.</exception>
    public static List<BackupEntry> ReadData(ReadOnlyMemory<byte> file)
    {
        var entries = new List<BackupEntry>();
        for (ReadOnlyMemory<byte> rest = Decode(DataMagic, file.Span); !rest.IsEmpty;)
        {
            var entry = BackupEntry.Read(ref rest);
            if (entries.Count > 0 && entry.Token <= entries[^1].Token) throw new InvalidDataException("the tokens are out of order");
            entries.Add(entry);
        }

        return entries;
    }

    /// <exception cref="InvalidDataException">The file is truncated or corrupt.</exception>
    public static EntryDigest[] ReadIndex(ReadOnlyMemory<byte> file) => EntryDigest.ReadAll(Decode(IndexMagic, file.Span));

    /// <exception cref="InvalidDataException">The file is truncated or corrupt.</exception>
    public static TokenState[] ReadStates(ReadOnlyMemory<byte> file) => TokenState.ReadAll(Decode(StatesMagic, file.Span));

    private static ReadOnlyMemory<byte> Encode(ReadOnlySpan<byte> magic, ReadOnlySpan<byte> content)
    {
        var bound = HeaderBytes + (int)ZstandardEncoder.GetMaxCompressedLength(content.Length);
        ArgumentOutOfRangeException.ThrowIfGreaterThan(bound, MaximumBytes, nameof(content));
        var file = GC.AllocateUninitializedArray<byte>(bound);
        magic.CopyTo(file);
        BinaryPrimitives.WriteInt32LittleEndian(file.AsSpan(MagicBytes), content.Length);
        using var encoder = new ZstandardEncoder(Level);
        var status = encoder.Compress(content, file.AsSpan(HeaderBytes), out _, out var written, isFinalBlock: true);
        Invariant.Assert(status == OperationStatus.Done);
        return file.AsMemory(0, HeaderBytes + written);
    }

    private static byte[] Decode(ReadOnlySpan<byte> magic, ReadOnlySpan<byte> file)
    {
        if (file.Length <= HeaderBytes || !file.StartsWith(magic)) throw new InvalidDataException("its header is invalid");
        var length = BinaryPrimitives.ReadUInt32LittleEndian(file[MagicBytes..]);
        if (length is 0 or > MaximumBytes) throw new InvalidDataException($"its header gives a length of {length} bytes");
        var content = GC.AllocateUninitializedArray<byte>((int)length);
        if (!ZstandardDecoder.TryDecompress(file[HeaderBytes..], content, out var written))
            throw new InvalidDataException("it cannot be decompressed");
        return written == length ? content : throw new InvalidDataException("it is shorter than its header says");
    }
}
