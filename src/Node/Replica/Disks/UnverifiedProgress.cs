using System.Collections.Immutable;
using AkkaKv.Protocol;
using AkkaKv.Storage;
using Google.Protobuf;
using Wire = AkkaKv.Protocol.Wire;

namespace AkkaKv.Node;

/// <summary>Freezes the store progress that a restarted node reports, until its peers have verified its disk. Thread-safe.</summary>
/// <remarks>
/// An unverified node accepts ordinary writes, so a restored disk would soon overtake the sequence numbers that an unreachable peer
/// remembers, and pass that peer's check. The frozen numbers are kept in a file, so another restart does not hide the restore either.
/// Invariant: while the file is valid, no peer has been sent higher numbers. Otherwise peers would reject a healthy disk.
/// </remarks>
internal sealed class UnverifiedProgress
{
    public const string FileName = "unverified";

    private readonly IFileSystem _files;
    private readonly string _path;
    private readonly ImmutableArray<StoreProgress> _frozen;
    private volatile bool _isReleased;
    private volatile Task _deletion = Task.CompletedTask;

    /// <summary>Freezes the progress, or continues with the numbers that the previous process froze.</summary>
    /// <param name="files">The file system.</param>
    /// <param name="path">The path of the file.</param>
    /// <param name="starts">The data directory's start count, including this start.</param>
    /// <param name="current">The progress of the stores, which have just been opened.</param>
    public UnverifiedProgress(IFileSystem files, string path, ulong starts, ImmutableArray<StoreProgress> current)
    {
        (_files, _path, _frozen) = (files, path, current);
        // A gap in the start count means that a process ran without updating the file, and may have reported higher numbers.
        if (Read(out var isDamaged) is { } previous && previous.Starts + 1 == starts)
        {
            IsCarriedOver = true;
            _frozen = Cap(current, [.. previous.Stores.Select(store => new StoreProgress(store.Store, store.Synced))]);
        }

        // Verification deletes the file, so even a damaged one shows that the previous process was unverified.
        IsCarriedOver |= isDamaged;
        var stores = _frozen.Select(store => new Wire.StoreProgress { Store = store.Store, Synced = store.Synced });
        try
        {
            Write(new Wire.PeerMemory { Starts = starts, Stores = { stores } }.ToByteArray());
        }
        catch (IOException full) when (DiskSpace.IsFull(full))
        {
            // The node must still start and serve reads.
        }
    }

    /// <summary>True if the previous process ended before the disk was verified.</summary>
    public bool IsCarriedOver { get; }

    /// <summary>Deletes the file if an event loop calls <see cref="Release"/>.</summary>
    public MetadataWriter Writer { get; init; } = new();

    /// <summary>The progress to report to peers.</summary>
    public ImmutableArray<StoreProgress> ToReport(ImmutableArray<StoreProgress> current) => _isReleased ? current : Cap(current, _frozen);

    /// <summary>Deletes the file, and then ends the freeze. If that fails, the freeze continues until a later call succeeds.</summary>
    public void Release()
    {
        if (_isReleased) return;
        if (EventLoop.Current is null) Delete();
        else if (_deletion.IsCompleted) _deletion = Writer.RunAsync(Delete);
    }

    private void Delete()
    {
        try
        {
            _files.Delete(_path);
            _files.SyncDirectory(Path.GetDirectoryName(_path)!);
            _isReleased = true;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            // Reporting too little progress is always safe.
        }
    }

    private static ImmutableArray<StoreProgress> Cap(ImmutableArray<StoreProgress> current, ImmutableArray<StoreProgress> limits) =>
        [.. current.Select(store => limits.FirstOrDefault(limit => limit.Store == store.Store && limit.Synced < store.Synced) ?? store)];

    private void Write(byte[] content)
    {
        try
        {
            CheckedFile.Write(_files, _path, content);
        }
        catch (IOException full) when (DiskSpace.IsFull(full))
        {
            // If nothing fits, an empty file remains, which counts as damaged.
            if (!_files.FileExists(_path)) _files.Create(_path).Dispose();
            _files.SyncDirectory(Path.GetDirectoryName(_path)!);
            CheckedFile.WriteOver(_files, _path, content);
        }
    }

    private Wire.PeerMemory? Read(out bool isDamaged)
    {
        isDamaged = false;
        try
        {
            return CheckedFile.Read(_files, _path) is { } bytes ? Wire.PeerMemory.Parser.ParseFrom(bytes) : null;
        }
        catch (Exception corruption) when (CheckedFile.IsDamage(corruption))
        {
            isDamaged = true;
            return null;
        }
    }
}
