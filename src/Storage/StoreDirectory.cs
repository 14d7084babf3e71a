namespace AkkaKv.Storage;

/// <summary>An open store's directory, whose files are addressed by kind and number. Thread-safe.</summary>
/// <param name="location">The directory's path.</param>
/// <param name="files">The file system.</param>
/// <param name="cache">The cache for the tables opened here.</param>
/// <param name="nextFileNumber">Greater than the number of every file that the directory has ever contained.</param>
/// <param name="checker">Checks the tables that were not read when the store opened.</param>
/// <param name="processLock">Excludes other processes until this object is disposed.</param>
internal sealed class StoreDirectory(
    string location, IFileSystem files, TableCache cache, ulong nextFileNumber, TableChecker checker, IDisposable processLock)
    : IDisposable
{
    /// <summary>Incremented atomically by any thread.</summary>
    private ulong _nextFileNumber = nextFileNumber;

    public string Location => location;

    public IFileSystem Files => files;

    public TableCache Cache => cache;

    public BlockSizer BlockSizer { get; } = new();

    /// <inheritdoc cref="CacheStatistics.UncheckedTables"/>
    public int UncheckedTables => checker.Remaining;

    /// <summary>Recorded in manifest edits, so that numbers are not reused after a restart.</summary>
    public ulong NextFileNumber => Volatile.Read(ref _nextFileNumber);

    public ulong NewFileNumber() => Interlocked.Increment(ref _nextFileNumber) - 1;

    public string PathOf(FileKind kind, ulong number) => Path.Combine(location, FileNames.Of(kind, number));

    public Table OpenTable(TableInfo info) => Table.Open(files, location, info, cache);

    /// <summary>Makes the names of new files durable.</summary>
    public void SyncNames() => files.SyncDirectory(location);

    /// <summary>Deletes obsolete files. See <see cref="FileSystemExtensions.DeleteUnneeded"/>.</summary>
    public void Delete(FileKind kind, params IEnumerable<ulong> numbers) =>
        files.DeleteUnneeded(location, [.. numbers.Select(number => FileNames.Of(kind, number))]);

    /// <summary>Call after the store has released its tables.</summary>
    public void Dispose()
    {
        checker.Stop();
        cache.Close(processLock);
    }
}
