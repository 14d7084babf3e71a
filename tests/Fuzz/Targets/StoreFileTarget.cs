using System.Buffers.Binary;
using System.Text;
using AkkaKv.Storage;
using AkkaKv.Testing;

namespace AkkaKv.Fuzz;

/// <summary>
/// A commit log or a manifest, with its checksums repaired. The first byte of the input selects a store, and the rest replaces that store's
/// newest file of the kind. The store is then inspected, verified, recovered and scanned, all in memory.
/// </summary>
internal sealed class StoreFileTarget(FileKind kind) : FuzzTarget
{
    private const string Folder = "store";

    private static readonly StorageOptions Options = new()
    {
        MemtableLimitBytes = 64 << 10,
        CommitLogSpaceBytes = 0,
        CompactionDelay = TimeSpan.FromHours(1),
        Cache = new StorageCache(1 << 20),
    };

    private readonly List<FaultInjectionFileSystem> _stores = [.. GoldenFiles.Stores.Select(Load), WriteStoreAsync().GetAwaiter().GetResult()];

    public override long FixedAllocationBytes => 8 << 20;

    public override IEnumerable<byte[]> Seeds() => _stores.Select((store, index) => (byte[])[(byte)index, .. store.Peek(NewestIn(store).Path)]);

    public override bool Run(byte[] input)
    {
        if (input.Length == 0) return false;
        var files = _stores[input[0] % _stores.Count].Copy();
        var (path, number) = NewestIn(files);
        RepairChecksums(input.AsSpan(1), number);
        files.Overwrite(path, input.AsSpan(1));

        StorageFiles.TryRead(() => FileInspector.Inspect(path, files, withRows: true, _ => { }));
        var isSound = false;
        StorageFiles.TryRead(() => isSound = StoreVerifier.Verify(Folder, files).IsSound);
        var isReadable = StorageFiles.TryRead(() => OpenAndScan(files, isSound));
        Assert.True(isReadable || !isSound, "The store passes verification, but cannot be read.");
        return isSound;
    }

    private static void OpenAndScan(IFileSystem files, bool isSound)
    {
        var store = LsmStore.Open(Folder, Options, files);
        try
        {
            var keys = store.Scan(default, default).Select(row => row.Key.ToArray()).ToList();
            var backward = store.Scan(default, default, ScanDirection.Backward).Count();
            var found = keys.Count(key => key.Length > 0 && store.Get(key) is not null);
            if (isSound) Assert.Equal((keys.Count, keys.Count), (backward, found));
        }
        finally
        {
            store.DisposeAsync().AsTask().GetAwaiter().GetResult();
        }
    }

    private (string Path, ulong Number) NewestIn(FaultInjectionFileSystem store)
    {
        var newest = store.ListFiles(Folder).Max(name => FileNames.TryParse(name, out var found, out var number) && found == kind ? number : 0);
        return (Path.Combine(Folder, FileNames.Of(kind, newest)), newest);
    }

    private static FaultInjectionFileSystem Load(string directory)
    {
        var files = new FaultInjectionFileSystem();
        foreach (var file in Directory.GetFiles(directory)) files.Overwrite(Path.Combine(Folder, Path.GetFileName(file)), File.ReadAllBytes(file));
        return files;
    }

    /// <summary>Adds what the golden stores lack: a pending range drop, and a batch that is large enough to be sorted.</summary>
    private static async Task<FaultInjectionFileSystem> WriteStoreAsync()
    {
        var files = new FaultInjectionFileSystem();
        await using var store = LsmStore.Open(Folder, Options, files);
        await store.CommitAsync(Batch()).ConfigureAwait(false);
        await store.FlushAsync().ConfigureAwait(false);
        await store.CommitAsync(Batch()).ConfigureAwait(false);
        await store.DropRangeAsync("k05"u8.ToArray(), "k09"u8.ToArray()).ConfigureAwait(false);
        return files.Copy();

        static WriteBatch Batch()
        {
            var batch = new WriteBatch();
            for (var row = 0; row < 20; row++) batch.Put(Encoding.ASCII.GetBytes($"k{row * 7 % 20:D2}"), [(byte)row]);
            return batch;
        }
    }

    private static void RepairChecksums(Span<byte> file, ulong number)
    {
        if (file.Length < LogFormat.FileHeaderBytes) return;
        BinaryPrimitives.WriteUInt64LittleEndian(file[32..], LogFormat.Checksum(file[..32], number, 0));
        var headerBytes = LogFormat.HeaderBytesOf(BinaryPrimitives.ReadUInt32LittleEndian(file[8..]));
        for (var offset = LogFormat.FileHeaderBytes; file.Length - offset >= headerBytes;)
        {
            var length = BinaryPrimitives.ReadUInt32LittleEndian(file[(offset + 8)..]);
            if (length > file.Length - offset - headerBytes) return;
            var record = file.Slice(offset, headerBytes + (int)length);
            if (headerBytes == LogFormat.RecordHeaderBytes)
                BinaryPrimitives.WriteUInt32LittleEndian(record[17..], (uint)LogFormat.Checksum(record[8..17], number, offset));
            BinaryPrimitives.WriteUInt64LittleEndian(record, LogFormat.Checksum(record[8..], number, offset));
            offset += record.Length;
        }
    }
}
