using System.Buffers;
using System.Buffers.Binary;
using System.IO.Hashing;
using System.Runtime.InteropServices;
using AkkaKv.Protocol;
using AkkaKv.Storage;

namespace AkkaKv.Node;

/// <summary>The leaves of one store, as of one sequence number.</summary>
/// <param name="Shape">How the token space is divided into leaves.</param>
/// <param name="Sequence">The sequence number of the last row that the leaves include.</param>
/// <param name="NextCheck">The next block that the periodic check compares with the rows.</param>
/// <param name="Doubtful">For each block, whether it may be wrong until it is checked.</param>
/// <param name="Leaves">The hash of each leaf.</param>
internal sealed record LeafImage(LeafShape Shape, ulong Sequence, int NextCheck, bool[] Doubtful, ulong[] Leaves)
{
    /// <summary>Null if no leaf is divided.</summary>
    public SubleafImage? Subleaves { get; init; }
}

/// <summary>
/// The file <c>leaves</c> in a store's directory. It holds a <see cref="LeafImage"/> and is always replaced as a whole. FORMAT.md describes
/// its format.
/// </summary>
internal static class LeafFile
{
    public const string Name = "leaves";

    private const int HeadBytes = 32;
    private const uint Version = 1;
    private const uint VersionWithSubleaves = 2;

    private static ReadOnlySpan<byte> Magic => "AKKAKVLV"u8;

    /// <summary>
    /// Replaces the file. Durable on return. If the write fails, this throws <see cref="IOException"/> and the old file is kept.
    /// </summary>
    /// <param name="files">The file system.</param>
    /// <param name="directory">The store's directory.</param>
    /// <param name="image">The image to write. Its array of leaves may be longer than the shape needs; the rest is ignored.</param>
    public static void Write(IFileSystem files, string directory, LeafImage image)
    {
        var path = Path.Combine(directory, Name);
        var draft = path + ".new";
        files.Delete(draft);
        using (var file = files.Create(draft))
        {
            WriteTo(file, image);
            file.Sync();
        }

        files.Rename(draft, path);
        files.SyncDirectory(directory);
    }

    /// <summary>
    /// Reads the file. Returns null if it is missing or corrupt, or has a different shape or format version. The caller then rebuilds the
    /// leaves from the rows.
    /// </summary>
    public static LeafImage? Read(IFileSystem files, string directory, LeafShape shape)
    {
        var path = Path.Combine(directory, Name);
        try
        {
            if (!files.FileExists(path)) return null;
            using var file = files.OpenRead(path);
            if (file.Length > Bound(shape)) return null;
            var bytes = new byte[file.Length];
            return file.Read(0, bytes) == bytes.Length ? Parse(bytes, shape) : null;
        }
        catch (IOException)
        {
            return null;
        }
    }

    /// <summary>True if the file exists and is corrupt, whatever its shape.</summary>
    public static bool IsDamaged(IFileSystem files, string directory)
    {
        var path = Path.Combine(directory, Name);
        if (!files.FileExists(path)) return false;
        Span<byte> head = stackalloc byte[HeadBytes];
        using (var file = files.OpenRead(path))
        {
            if (file.Read(0, head) < HeadBytes) return true;
        }

        var bits = BinaryPrimitives.ReadInt32LittleEndian(head[12..]);
        return bits is < 0 or > LeafShape.SliceBits || Read(files, directory, new LeafShape(bits)) is null;
    }

    /// <summary>The size of the longest valid file, in bytes.</summary>
    private static long Bound(LeafShape shape) => HeadBytes + shape.Blocks * 5L + shape.Segments + shape.Leaves * 16L + 8;

    private static void WriteTo(IWritableFile file, LeafImage image)
    {
        var shape = image.Shape;
        var hash = new XxHash3();
        var buffer = new ArrayBufferWriter<byte>(128 * 1024);
        var full = Enumerable.Range(0, shape.Blocks).Where(block => BlockOf(image, block).ContainsAnyExcept(0UL)).ToList();

        var head = buffer.GetSpan(HeadBytes)[..HeadBytes];
        Magic.CopyTo(head);
        BinaryPrimitives.WriteUInt32LittleEndian(head[8..], image.Subleaves is null ? Version : VersionWithSubleaves);
        BinaryPrimitives.WriteInt32LittleEndian(head[12..], shape.LeafBits);
        BinaryPrimitives.WriteUInt64LittleEndian(head[16..], image.Sequence);
        BinaryPrimitives.WriteInt32LittleEndian(head[24..], image.NextCheck);
        BinaryPrimitives.WriteInt32LittleEndian(head[28..], full.Count);
        buffer.Advance(HeadBytes);
        foreach (var isDoubtful in image.Doubtful) buffer.Write([isDoubtful ? (byte)1 : (byte)0]);
        foreach (var block in full)
        {
            BinaryPrimitives.WriteInt32LittleEndian(buffer.GetSpan(4), block);
            buffer.Advance(4);
            WriteHashes(BlockOf(image, block));
        }

        if (image.Subleaves is { } subleaves)
        {
            buffer.Write(subleaves.Bits);
            WriteHashes(subleaves.Hashes.AsSpan(0, SubleafImage.CountOf(shape, subleaves.Bits)));
        }

        Flush();
        Span<byte> end = stackalloc byte[8];
        BinaryPrimitives.WriteUInt64LittleEndian(end, hash.GetCurrentHashAsUInt64());
        file.Append(end);

        void WriteHashes(ReadOnlySpan<ulong> hashes)
        {
            foreach (var value in hashes)
            {
                BinaryPrimitives.WriteUInt64LittleEndian(buffer.GetSpan(8), value);
                buffer.Advance(8);
                if (buffer.WrittenCount >= 64 * 1024) Flush();
            }
        }

        void Flush()
        {
            hash.Append(buffer.WrittenSpan);
            file.Append(buffer.WrittenSpan);
            buffer.ResetWrittenCount();
        }
    }

    private static ReadOnlySpan<ulong> BlockOf(LeafImage image, int block) =>
        image.Leaves.AsSpan(block * image.Shape.BlockLeaves, image.Shape.BlockLeaves);

    private static LeafImage? Parse(ReadOnlySpan<byte> bytes, LeafShape shape)
    {
        if (bytes.Length < HeadBytes + shape.Blocks + 8 || !bytes[..8].SequenceEqual(Magic)) return null;
        var content = bytes[..^8];
        if (XxHash3.HashToUInt64(content) != BinaryPrimitives.ReadUInt64LittleEndian(bytes[^8..])) return null;
        var version = BinaryPrimitives.ReadUInt32LittleEndian(content[8..]);
        if (version is not (Version or VersionWithSubleaves)) return null;
        if (BinaryPrimitives.ReadInt32LittleEndian(content[12..]) != shape.LeafBits) return null;
        var nextCheck = BinaryPrimitives.ReadInt32LittleEndian(content[24..]);
        var full = BinaryPrimitives.ReadInt32LittleEndian(content[28..]);
        var blockBytes = 4 + shape.BlockLeaves * 8;
        var rest = content[HeadBytes..];
        if (nextCheck < 0 || nextCheck >= shape.Blocks || full < 0 || rest.Length < shape.Blocks + full * (long)blockBytes) return null;
        var tail = rest[(shape.Blocks + full * blockBytes)..];
        var subleaves = version == VersionWithSubleaves ? ParseSubleaves(tail, shape) : null;
        if (subleaves is null && (version == VersionWithSubleaves || !tail.IsEmpty)) return null;

        var doubtful = new bool[shape.Blocks];
        for (var block = 0; block < doubtful.Length; block++) doubtful[block] = rest[block] != 0;
        rest = rest[shape.Blocks..^tail.Length];
        var leaves = new ulong[shape.Leaves];
        for (; !rest.IsEmpty; rest = rest[blockBytes..])
        {
            var block = BinaryPrimitives.ReadInt32LittleEndian(rest);
            if (block < 0 || block >= shape.Blocks) return null;
            ReadHashes(rest[4..blockBytes], leaves.AsSpan(block * shape.BlockLeaves, shape.BlockLeaves));
        }

        var sequence = BinaryPrimitives.ReadUInt64LittleEndian(content[16..]);
        return new LeafImage(shape, sequence, nextCheck, doubtful, leaves) { Subleaves = subleaves };
    }

    private static SubleafImage? ParseSubleaves(ReadOnlySpan<byte> bytes, LeafShape shape)
    {
        if (bytes.Length < shape.Segments) return null;
        var bits = bytes[..shape.Segments];
        if (bits.ContainsAnyExceptInRange((byte)0, (byte)TreeQuery.MaximumSubleafBits)) return null;
        var count = SubleafImage.CountOf(shape, bits);
        if (count > shape.Leaves || bytes.Length != bits.Length + count * 8) return null;
        var hashes = new ulong[count];
        ReadHashes(bytes[bits.Length..], hashes);
        return new SubleafImage(bits.ToArray(), hashes);
    }

    private static void ReadHashes(ReadOnlySpan<byte> bytes, Span<ulong> hashes)
    {
        bytes.CopyTo(MemoryMarshal.AsBytes(hashes));
        if (!BitConverter.IsLittleEndian) BinaryPrimitives.ReverseEndianness(hashes, hashes);
    }
}
