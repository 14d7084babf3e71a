namespace AkkaKv.Storage;

/// <summary>Reads every byte of a closed store and reports the location of each error. Never writes.</summary>
/// <remarks>
/// The verifier checks, in order: CURRENT; the manifest; that every live table exists, matches the manifest's size, keys and sequence
/// numbers, and passes <see cref="TableVerifier"/>; that tables do not overlap within any level below 0; every record of every log that
/// recovery would replay, with no gap in sequence numbers from the tables through the logs; and the remaining files. It continues after an
/// error, so tables are checked even if the manifest is corrupt.
/// </remarks>
public sealed class StoreVerifier
{
    private readonly IFileSystem _files;
    private readonly string _directory;
    private readonly RowDigester? _digester;
    private readonly CancellationToken _stop;
    private readonly VerificationReport _report = new();

    private StoreVerifier(IFileSystem files, string directory, RowDigester? digester, CancellationToken stop)
    {
        _digester = digester;
        _files = files;
        _directory = directory;
        _stop = stop;
    }

    /// <summary>Verifies the store in a directory.</summary>
    /// <param name="directory">The store's directory.</param>
    /// <param name="files">The file system.</param>
    /// <param name="stop">Cancels verification between blocks.</param>
    /// <exception cref="IOException">An I/O error occurred, or a process has the store open.</exception>
    /// <exception cref="UnsupportedFormatException">A newer release wrote the store.</exception>
    public static VerificationReport Verify(string directory, IFileSystem files, CancellationToken stop = default) =>
        Verify(directory, files, digester: null, stop);

    /// <summary>Verifies the store in a directory, and that its tables' digests match their rows.</summary>
    /// <param name="directory">The store's directory.</param>
    /// <param name="files">The file system.</param>
    /// <param name="digester">The store's <see cref="StorageOptions.RowDigester"/>; null to check only the order of the digests.</param>
    /// <param name="stop">Cancels verification between blocks.</param>
    /// <exception cref="IOException">An I/O error occurred, or a process has the store open.</exception>
    /// <exception cref="UnsupportedFormatException">A newer release wrote the store.</exception>
    public static VerificationReport Verify(string directory, IFileSystem files, RowDigester? digester, CancellationToken stop)
    {
        ArgumentException.ThrowIfNullOrEmpty(directory);
        ArgumentNullException.ThrowIfNull(files);

        // Locking would create the lock file if it does not exist.
        var path = Path.Combine(directory, FileNames.Lock);
        using var directoryLock = files.FileExists(path) ? files.Lock(path) : null;
        return new StoreVerifier(files, directory, digester, stop).Run();
    }

    private VerificationReport Run()
    {
        var found = NumberedFiles();
        var manifest = ReadCurrent(found);
        var state = manifest is { } number ? ReadManifest(number, found) : null;
        if (state is not null)
        {
            VerifyTables(state);
            VerifyLevels(state);
            VerifyLogs(state, found);
        }
        else
        {
            foreach (var (_, table) in found.Where(file => file.Kind == FileKind.Table))
                VerifyTable(table, info: null);
        }

        NoteRemainingFiles(state, manifest);
        return _report;
    }

    private ulong? ReadCurrent(List<(FileKind Kind, ulong Number)> found)
    {
        var path = PathOf(FileNames.Current);
        try
        {
            var number = CurrentFile.Read(_files, _directory);
            if (number is null)
                _report.AddError(path, 0, found.Count == 0 ? "there is no store in this directory" : "the file is missing");
            else
                Count(path);
            return number;
        }
        catch (CorruptionException damage)
        {
            _report.AddError(damage);
            return null;
        }
    }

    private ManifestState? ReadManifest(ulong number, List<(FileKind Kind, ulong Number)> found)
    {
        var path = PathOf(FileNames.Of(FileKind.Manifest, number));
        if (!_files.FileExists(path))
        {
            _report.AddError(path, 0, "the manifest that CURRENT names is missing");
            return null;
        }

        try
        {
            var state = Manifest.Load(_files, _directory, number, out var edits, out var cut);
            Count(path);
            if (cut is not null)
                NoteCut(cut);
            if ((edits > 1 || cut is not null) && !found.Any(file => file.Kind == FileKind.Log && file.Number >= state.OldestLog))
                _report.AddError(PathOf(FileNames.Of(FileKind.Log, state.OldestLog)), 0, "the commit log is missing");
            foreach (var (_, table) in state.Tables.Where(entry => entry.Table.Number >= state.NextFileNumber))
                _report.AddError(path, 0, $"table {table.Number} has an unallocated file number (the next is {state.NextFileNumber})");
            foreach (var (_, table) in state.Tables.Where(entry => entry.Table.LargestSequence > state.LastSequence))
                _report.AddError(path, 0, $"table {table.Number} has sequence {table.LargestSequence}; the last is {state.LastSequence}");
            return state;
        }
        catch (CorruptionException damage)
        {
            _report.AddError(damage);
            return null;
        }
    }

    private void VerifyTables(ManifestState state)
    {
        foreach (var (_, table) in state.Tables)
            VerifyTable(table.Number, table);
    }

    private void VerifyTable(ulong number, TableInfo? info)
    {
        var path = PathOf(FileNames.Of(FileKind.Table, number));
        try
        {
            using var file = _files.OpenRead(path);
            _report.Tables++;
            _report.Bytes += file.Length;
            _report.Rows += TableVerifier.Verify(file, path, info, _digester, _report, _stop);
        }
        catch (FileNotFoundException)
        {
            _report.AddError(path, 0, "the table is missing");
        }
        catch (CorruptionException damage)
        {
            _report.AddError(damage);
        }
    }

    /// <summary>Level 0 tables may overlap. In every other level, at most one table covers a key.</summary>
    private void VerifyLevels(ManifestState state)
    {
        foreach (var level in state.Tables.Where(entry => entry.Level > 0).GroupBy(entry => entry.Level))
        {
            var tables = level.Select(entry => entry.Table)
                .Order(Comparer<TableInfo>.Create((a, b) => a.SmallestKey.Span.SequenceCompareTo(b.SmallestKey.Span)))
                .ToList();
            foreach (var (left, right) in tables.Zip(tables.Skip(1)))
            {
                var path = PathOf(FileNames.Of(FileKind.Table, right.Number));
                if (left.LargestKey.Span.SequenceCompareTo(right.SmallestKey.Span) >= 0)
                    _report.AddError(path, 0, $"overlaps table {left.Number} of level {level.Key}");
            }
        }
    }

    private void VerifyLogs(ManifestState state, List<(FileKind Kind, ulong Number)> found)
    {
        _report.LastSequence = state.LastSequence;
        var logs = found
            .Where(file => file.Kind == FileKind.Log && file.Number >= state.OldestLog)
            .Select(file => file.Number)
            .Order()
            .ToList();
        foreach (var number in logs)
        {
            _stop.ThrowIfCancellationRequested();
            try
            {
                VerifyLog(new LogReader(_files, _directory, FileKind.Log, number, isNewest: number == logs[^1]));
            }
            catch (CorruptionException damage)
            {
                _report.AddError(damage);
                return; // The expected sequence number of later logs is now unknown.
            }
        }
    }

    private void VerifyLog(LogReader log)
    {
        _report.Logs++;
        Count(log.File);
        ExpectSequence(log, 0, log.FirstSequence ?? _report.LastSequence + 1);
        var closedAt = -1L;
        while (log.TryRead(out var record))
        {
            if (closedAt >= 0)
                throw new CorruptionException(log.File, record.Offset, $"a record follows the one that closed the log at {closedAt}");
            if (record.Kind == LogRecordKind.Closed)
                closedAt = record.Offset;
            else if (record.Kind != LogRecordKind.Sealed)
                VerifyBatch(log, record);
        }

        if (log.Cut is not null)
            NoteCut(log.Cut);
    }

    private void VerifyBatch(LogReader log, LogRecord record)
    {
        try
        {
            var rows = new BatchRows(BatchRows.FromRecord(record, out var firstSequence, out var count, out _));
            ExpectSequence(log, record.Offset, firstSequence);
            var seen = 0;
            while (rows.MoveNext())
                seen++;
            if (seen != count)
                throw new InvalidDataException($"the batch has {seen} rows, but its header declares {count}");

            _report.LastSequence += (ulong)count;
            _report.Rows += count;
        }
        catch (InvalidDataException error)
        {
            throw new CorruptionException(log.File, record.Offset, error.Message);
        }
    }

    private void ExpectSequence(LogReader log, long offset, ulong found)
    {
        if (found != _report.LastSequence + 1)
            throw new CorruptionException(log.File, offset, $"sequence {found} follows {_report.LastSequence}: rows are missing");
    }

    private void NoteRemainingFiles(ManifestState? state, ulong? manifest)
    {
        var live = state?.Tables.Select(entry => entry.Table.Number).ToHashSet();
        foreach (var name in _files.ListFiles(_directory).Order(StringComparer.Ordinal))
        {
            if (!FileNames.TryParse(name, out var kind, out var number))
            {
                if (name is not (FileNames.Current or FileNames.Lock))
                    _report.Note(PathOf(name), 0, name == FileNames.CurrentDraft ? "an incomplete update of CURRENT" : "not a store file");
            }
            else if (state is not null && !IsNeeded(kind, number))
            {
                var what = kind == FileKind.Log ? "an obsolete log, possibly kept for reuse" : "an obsolete file";
                _report.Note(PathOf(name), 0, $"{what}; it is deleted when the store is next opened");
            }
        }

        bool IsNeeded(FileKind kind, ulong number) => kind switch
        {
            FileKind.Table => live!.Contains(number),
            FileKind.Log => number >= state!.OldestLog,
            _ => number == manifest,
        };
    }

    private void NoteCut(CutTail cut) => _report.Note(
        cut.File,
        cut.Offset,
        $"the last {cut.Bytes} bytes are an interrupted append or stale data from a recycled log, and contain no acknowledged writes");

    private void Count(string path)
    {
        using var file = _files.OpenRead(path);
        _report.Bytes += file.Length;
    }

    private List<(FileKind Kind, ulong Number)> NumberedFiles()
    {
        var found = new List<(FileKind, ulong)>();
        foreach (var name in _files.ListFiles(_directory).Order(StringComparer.Ordinal))
        {
            if (FileNames.TryParse(name, out var kind, out var number))
                found.Add((kind, number));
        }

        return found;
    }

    private string PathOf(string name) => Path.Combine(_directory, name);
}
