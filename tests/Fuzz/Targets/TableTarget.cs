using System.Buffers.Binary;
using System.IO.Hashing;
using AkkaKv.Storage;
using AkkaKv.Testing;

namespace AkkaKv.Fuzz;

/// <summary>An SSTable with its checksums repaired. If it passes verification, scans in both directions and lookups must agree.</summary>
internal sealed class TableTarget : FuzzTarget
{
    private const string Folder = "store";
    private const ulong Number = 1;

    private static readonly string FilePath = Path.Combine(Folder, FileNames.Of(FileKind.Table, Number));

    private readonly TableCache _cache = new(new StorageCache(1 << 20));

    /// <summary>A block may expand 255 times, and the checks read every block several times.</summary>
    public override long AllocationPerInputByte => 8192;

    public override IEnumerable<byte[]> Seeds() => GoldenFiles.Stores
        .SelectMany(store => Directory.GetFiles(store, "*.sst").Order(StringComparer.Ordinal))
        .Select(File.ReadAllBytes)
        .Append(WriteTable(new StorageOptions { Compression = BlockCompression.None, BlockBytes = 256, RestartInterval = 2 }))
        .Append(WriteTable(new StorageOptions { Sharding = new ShardingOptions() }));

    public override bool Run(byte[] input)
    {
        RepairChecksums(input);
        var files = new FaultInjectionFileSystem();
        files.Overwrite(FilePath, input);
        var report = new VerificationReport();
        using var file = files.OpenRead(FilePath);
        var isSound = StorageFiles.TryRead(() => TableVerifier.Verify(file, FilePath, null, null, report, default)) && report.IsSound;
        var isReadable = StorageFiles.TryRead(() => FileInspector.Inspect(FilePath, files, withRows: true, _ => { }));
        isReadable &= StorageFiles.TryRead(() => Read(files, input.Length, isSound));
        Assert.True(isReadable || !isSound, "The table passes verification, but cannot be read.");
        return isSound;
    }

    private void Read(IFileSystem files, int fileBytes, bool isSound)
    {
        var table = Table.Open(files, Folder, new TableInfo
        {
            Number = Number,
            FileBytes = fileBytes,
            SmallestSequence = 1,
            LargestSequence = ulong.MaxValue,
            SmallestKey = new byte[] { 0 },
            LargestKey = new byte[] { 0xFF, 0xFF },
        }, _cache);
        try
        {
            var (forward, backward) = (KeysOf(table, isForward: true), KeysOf(table, isForward: false));
            var found = forward.Count(key => table.MayContain(BloomFilter.Hash(key)) & table.TryGet(key, out _));
            if (!isSound) return;
            Assert.Empty(table.DamagedRanges());
            Assert.Equal((forward.Count, forward.Count), (backward.Count, found));
            foreach (var (index, key) in forward.Index()) AssertSameBytes(key, backward[^(index + 1)]);
        }
        finally
        {
            table.Release();
        }
    }

    /// <summary>Skips corrupt blocks, to reach the blocks after them.</summary>
    private static List<byte[]> KeysOf(Table table, bool isForward)
    {
        var keys = new List<byte[]>();
        var rows = table.Iterate(skipCorrupt: true);
        if (isForward) rows.Seek([]);
        else rows.SeekBefore([]);
        while (rows.IsValid)
        {
            keys.Add(rows.Key.ToArray());
            Assert.True(keys.Count + rows.Value.Length <= 255 * table.Info.FileBytes, "The scan returns more than the file can contain.");
            if (isForward) rows.MoveNext();
            else rows.MovePrevious();
        }

        return keys;
    }

    private static byte[] WriteTable(StorageOptions options)
    {
        var files = new FaultInjectionFileSystem();
        files.CreateDirectory(Folder);
        using var writer = new TableWriter(files, Folder, Number, smallestSequence: 1, options);
        for (var row = 0; row < 24; row++)
        {
            // Long separators with a common prefix use every part of the index.
            var key = System.Text.Encoding.ASCII.GetBytes($"user/{row / 8}/settings/{row:D2}");
            var isDeleted = row % 5 == 0;
            writer.Add(key, (ulong)row + 1, isDeleted ? RowKind.Delete : RowKind.Put, isDeleted ? [] : new byte[row * 3]);
        }

        writer.Finish();
        return files.Peek(FilePath);
    }

    private static void RepairChecksums(byte[] file)
    {
        if (file.Length < TableFooter.Bytes) return;
        var footer = file.AsSpan(file.Length - TableFooter.Bytes);
        BinaryPrimitives.WriteUInt64LittleEndian(footer[44..], XxHash3.HashToUInt64(footer[..44], file.Length - TableFooter.Bytes));
        RepairBlock(file, HandleAt(footer[12..]));
        RepairBlock(file, HandleAt(footer[24..]));
        var index = HandleAt(footer);
        if (!RepairBlock(file, index)) return;

        var content = default(PooledArray);
        try
        {
            var entries = new BlockCursor();
            entries.Load(BlockIO.Decode(file[(int)index.Offset..][..index.TotalBytes], FilePath, index.Offset, ref content));
            for (; entries.IsValid; entries.MoveNext())
            {
                var at = 0;
                RepairBlock(file, new BlockHandle((long)Varint.Read(entries.Payload, ref at), (int)Varint.Read(entries.Payload, ref at)));
            }
        }
        catch (Exception e) when (e is StorageException or InvalidDataException)
        {
            // The remaining blocks cannot be located.
        }
        finally
        {
            content.Return();
        }
    }

    private static BlockHandle HandleAt(ReadOnlySpan<byte> bytes) =>
        new(BinaryPrimitives.ReadInt64LittleEndian(bytes), BinaryPrimitives.ReadInt32LittleEndian(bytes[8..]));

    private static bool RepairBlock(byte[] file, BlockHandle handle)
    {
        if (handle.Offset < 0 || handle.Length <= 0 || handle.Length > file.Length - handle.Offset - BlockIO.TrailerBytes) return false;
        var block = file.AsSpan((int)handle.Offset, handle.TotalBytes);
        BinaryPrimitives.WriteUInt64LittleEndian(block[^8..], XxHash3.HashToUInt64(block[..^8], handle.Offset));
        return true;
    }
}
