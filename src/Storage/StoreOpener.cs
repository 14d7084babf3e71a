using System.Collections.Immutable;

namespace AkkaKv.Storage;

/// <summary>
/// Opens and recovers a store. The read phase locks the directory, reads the manifest, replays the logs and opens the tables. The write
/// phase flushes the replayed rows, switches to a new manifest, creates a new log and deletes obsolete files.
/// </summary>
/// <remarks>
/// A crash or corruption in the read phase leaves the store unchanged. The write phase never appends to an existing log or manifest. That
/// discards torn tails, and makes durable whatever the previous process wrote but did not sync: after a failed sync, the OS may return data
/// that is not on disk. A crash before CURRENT names the new manifest leaves the old state, and recovery repeats.
/// </remarks>
internal sealed class StoreOpener
{
    /// <summary>The number of tables that are checked before the store opens. <see cref="TableChecker"/> checks the others later.</summary>
    public const int EagerTableLimit = 64;

    private readonly string _directory;
    private readonly StorageOptions _options;
    private readonly IFileSystem _files;
    private readonly TimeProvider _time;
    private readonly TableCache _cache;

    private readonly List<CutTail> _cutTails = [];
    private readonly List<(int Level, Table Table)> _tables = [];
    private readonly List<(int Level, Table Table)> _written = [];
    private readonly List<Table> _unchecked = [];
    private readonly List<Memtable> _replayed = [];
    private readonly BatchOrder _order = new();
    private ManifestState _state = new();
    private ulong? _manifestNumber;
    private ulong _lastSequence;
    private ulong _nextFileNumber;
    private bool _closedCleanly;
    private int _logs;
    private long _batches;
    private long _rows;
    private int _deleted;

    /// <summary>A store's initial state. The log and manifest are null if it is read-only.</summary>
    internal sealed record Result(
        StoreDirectory Directory,
        StorageOptions Options,
        TimeProvider Time,
        LogWriter? Log,
        Manifest? Manifest,
        ReadView View,
        StorageState State,
        RecoveryReport Report);

    public StoreOpener(string directory, StorageOptions options, IFileSystem files, TimeProvider time)
    {
        _directory = directory;
        _options = options;
        _files = files;
        _time = time;
        _cache = new TableCache(StorageCache.For(options));
    }

    public Result Open()
    {
        var started = _time.GetTimestamp();
        _files.CreateDirectory(_directory);
        var directoryLock = _files.Lock(PathOf(FileNames.Lock));
        try
        {
            _files.MakePrivate(_directory, FileNames.IsStoreFile);
            ReadManifest();
            _options.NoteKeeper?.Begin(_state.LastSequence);
            ReplayLogs();
            OpenTables();
            return Begin(directoryLock, started);
        }
        catch
        {
            directoryLock.Dispose();
            throw;
        }
        finally
        {
            // The view, if one was created, holds its own references.
            _tables.ForEach(entry => entry.Table.Release());
            _written.ForEach(entry => entry.Table.Release());
            _replayed.ForEach(memtable => memtable.Release());
        }
    }

    private void ReadManifest()
    {
        _manifestNumber = CurrentFile.Read(_files, _directory);
        var found = NumberedFiles().ToList();
        if (_manifestNumber is { } number)
            _state = LoadManifest(number, found);
        else if (found.Any(file => file.Kind != FileKind.Manifest))
            throw new CorruptionException(PathOf(FileNames.Current), 0, "the file is missing, but the directory contains logs or tables");

        _lastSequence = _state.LastSequence;
        _nextFileNumber = found.Select(file => file.Number + 1).Append(_state.NextFileNumber).Max();
    }

    private ManifestState LoadManifest(ulong number, List<(FileKind Kind, ulong Number)> found)
    {
        var name = FileNames.Of(FileKind.Manifest, number);
        if (!_files.FileExists(PathOf(name)))
            throw new CorruptionException(PathOf(name), 0, "the manifest that CURRENT names is missing");

        var state = Manifest.Load(_files, _directory, number, out var edits, out var cut);
        if (state.FindInvalidRange() is { } invalid)
            throw new CorruptionException(PathOf(name), 0, invalid);
        if (cut is not null)
            _cutTails.Add(cut);

        // Edits are appended only while a log is open, so a log must exist.
        if ((edits > 1 || cut is not null) && !found.Any(file => file.Kind == FileKind.Log && file.Number >= state.OldestLog))
            throw Gap(FileNames.Of(FileKind.Log, state.OldestLog), 0, "the commit log is missing");
        return state;
    }

    private void ReplayLogs()
    {
        var numbers = NumberedFiles()
            .Where(file => file.Kind == FileKind.Log && file.Number >= _state.OldestLog)
            .Select(file => file.Number)
            .Order()
            .ToList();
        foreach (var number in numbers)
            ReplayLog(number, isNewest: number == numbers[^1]);
    }

    private void ReplayLog(ulong number, bool isNewest)
    {
        var reader = new LogReader(_files, _directory, FileKind.Log, number, isNewest);
        ExpectSequence(reader, 0, reader.FirstSequence ?? _lastSequence + 1);

        var memtable = new Memtable(number, _options);
        _replayed.Add(memtable);
        _closedCleanly = false;
        while (reader.TryRead(out var record))
        {
            if (record.Kind == LogRecordKind.Closed)
                _closedCleanly = true;
            else if (record.Kind != LogRecordKind.Sealed)
                ReplayBatch(reader, record, memtable);
        }

        // This log was written without a note keeper, so its rows have no notes and any earlier keeper state is stale.
        if (!memtable.IsEmpty && reader.Version < LogFormat.NotedVersion)
            _options.NoteKeeper?.Begin(_lastSequence);
        _logs++;
        if (reader.Cut is not null)
            _cutTails.Add(reader.Cut);
    }

    private void ReplayBatch(LogReader reader, LogRecord record, Memtable memtable)
    {
        try
        {
            var rows = BatchRows.FromRecord(record, out var firstSequence, out var count, out var note);
            ExpectSequence(reader, record.Offset, firstSequence);
            if (PatchedBatch.HasPatches(rows))
                PatchedBatch.Replay(rows, firstSequence, count, memtable);
            else
                memtable.Add(firstSequence, rows, count, _order);
            _lastSequence += (ulong)count;
            _options.NoteKeeper?.Take(_lastSequence, note);
            _rows += count;
            _batches++;
        }
        catch (InvalidDataException error)
        {
            throw new CorruptionException(reader.File, record.Offset, error.Message);
        }
    }

    private void ExpectSequence(LogReader reader, long offset, ulong found)
    {
        if (found != _lastSequence + 1)
            throw Gap(Path.GetFileName(reader.File), offset, $"sequence {found} follows {_lastSequence}: rows are missing");
    }

    /// <summary>If the manifest had an invalid tail, a gap proves that the lost edit was durable, so the manifest is blamed.</summary>
    private CorruptionException Gap(string file, long offset, string what) => _cutTails switch
    {
        [var cut] => new CorruptionException(cut.File, cut.Offset, $"the record is corrupt, not torn ({file}: {what})"),
        _ => new CorruptionException(PathOf(file), offset, what),
    };

    /// <summary>Checks the newest tables, which would reveal a newer format, and any that are missing from the directory.</summary>
    private void OpenTables()
    {
        foreach (var (level, table) in _state.Tables)
            _tables.Add((level, Table.OpenLazily(_files, _directory, table, _cache)));

        var present = NumberedFiles().Where(file => file.Kind == FileKind.Table).Select(file => file.Number).ToHashSet();
        foreach (var (rank, table) in _tables.Select(entry => entry.Table).OrderByDescending(table => table.Info.Number).Index())
        {
            if (rank < EagerTableLimit || !present.Contains(table.Info.Number))
                table.Check();
            else
                _unchecked.Add(table);
        }
    }

    /// <summary>The write phase.</summary>
    private Result Begin(IDisposable directoryLock, long started)
    {
        LogWriter? log = null;
        Manifest? manifest = null;
        try
        {
            WriteReplayed();
            _options.NoteKeeper?.Keep();
            var (manifestNumber, logNumber) = (_nextFileNumber++, _nextFileNumber++);
            _state.Apply(new VersionEdit { NextFileNumber = _nextFileNumber, OldestLog = logNumber, LastSequence = _lastSequence });
            manifest = Manifest.Create(_files, _directory, manifestNumber, _state);
            log = LogRecycler.Create(_files, _directory, logNumber, _lastSequence + 1, _options);
            DeleteLeftovers(manifestNumber, logNumber);
            return BeginWith(log, manifest, StorageState.Writable, NewView(logNumber, [], [.. _tables, .. _written]));
        }
        catch (Exception error)
        {
            log?.Dispose();
            manifest?.Dispose();
            if (_manifestNumber is null || error is not IOException)
                throw;

            // The disk is full or failing, but all rows were recovered, so open read-only instead of failing.
            var immutable = _replayed.Where(memtable => !memtable.IsEmpty).Reverse();
            return BeginWith(log: null, manifest: null, StorageState.ReadOnly(error), NewView(logNumber: 0, [.. immutable], _tables));
        }

        Result BeginWith(LogWriter? log, Manifest? manifest, StorageState state, ReadView view)
        {
            var directory = new StoreDirectory(_directory, _files, _cache, _nextFileNumber, new TableChecker(_unchecked), directoryLock);
            return new Result(directory, _options, _time, log, manifest, view, state, Report(started));
        }
    }

    private void WriteReplayed()
    {
        var drops = new RangeDrops(_state.Drops);
        foreach (var memtable in _replayed.Where(memtable => !memtable.IsEmpty))
        {
            var info = Flusher.WriteTable(_files, _directory, _nextFileNumber++, memtable, drops, _options);
            if (info is null)
                continue;

            var table = Table.Open(_files, _directory, info, _cache);
            _written.Add((0, table));
            if (table.Damage is not null)
                throw table.Damage;
            _state.Apply(new VersionEdit { Added = [(0, info)] });
        }
    }

    private ReadView NewView(ulong logNumber, ImmutableArray<Memtable> immutable, IReadOnlyList<(int Level, Table Table)> tables)
    {
        var open = new Memtable(logNumber, _options);
        var levels = new StoreVersion(tables, new RangeDrops(_state.Drops));
        var view = new ReadView(open, immutable, levels);
        open.Release();
        levels.Release();
        return view;
    }

    private void DeleteLeftovers(ulong manifestNumber, ulong logNumber)
    {
        var live = _state.Tables.Select(entry => entry.Table.Number).Append(manifestNumber).Append(logNumber).ToHashSet();
        var leftovers = NumberedFiles()
            .Where(file => !live.Contains(file.Number))
            .Select(file => FileNames.Of(file.Kind, file.Number))
            .ToList();
        _deleted = _files.DeleteUnneeded(_directory, leftovers);
    }

    private RecoveryReport Report(long started) => new()
    {
        IsNewStore = _manifestNumber is null,
        WasClosedCleanly = _manifestNumber is null || (_closedCleanly && _cutTails.Count == 0),
        LogsReplayed = _logs,
        BatchesReplayed = _batches,
        RowsReplayed = _rows,
        CutTails = _cutTails,
        DamagedTables = [.. _tables.Select(entry => entry.Table.Damage).OfType<CorruptionException>()],
        FilesDeleted = _deleted,
        LastSequence = _lastSequence,
        Elapsed = _time.GetElapsedTime(started),
    };

    private IEnumerable<(FileKind Kind, ulong Number)> NumberedFiles()
    {
        foreach (var name in _files.ListFiles(_directory))
        {
            if (FileNames.TryParse(name, out var kind, out var number))
                yield return (kind, number);
        }
    }

    private string PathOf(string name) => Path.Combine(_directory, name);
}
