namespace AkkaKv.Storage;

/// <summary>
/// The log of version edits that defines the live tables. The first record is a complete state, and each later record is a delta. An edit
/// is durable before anything depends on it, so a torn last edit is safe to discard.
/// </summary>
/// <remarks>
/// Corruption of a last edit that <i>was</i> durable looks like a torn write, but cannot cause silent data loss. Files that an edit makes
/// obsolete are deleted only after it. Without the edit, either they all still exist or recovery detects the gap: a missing table, or a
/// first log that starts after the tables' last sequence number.
/// </remarks>
internal sealed class Manifest : IDisposable
{
    private readonly IFileSystem _files;
    private readonly string _directory;
    private LogWriter _writer;
    private ulong _number;

    /// <summary>The file's size when it contained only the initial state.</summary>
    private long _stateBytes;

    private Manifest(IFileSystem files, string directory, ulong number, ManifestState state)
    {
        _files = files;
        _directory = directory;
        _number = number;
        State = state;
        _writer = Begin(files, directory, number, state);
        _stateBytes = _writer.Bytes;
    }

    /// <summary>The state after applying all edits.</summary>
    public ManifestState State { get; }

    /// <summary>The bytes appended since the initial state, which a rotation would reclaim.</summary>
    public long EditBytes => _writer.Bytes - _stateBytes;

    /// <summary>Reads the manifest that CURRENT names.</summary>
    /// <param name="files">The file system.</param>
    /// <param name="directory">The store's directory.</param>
    /// <param name="number">The manifest's number, from CURRENT.</param>
    /// <param name="edits">The number of edits read, including the initial state.</param>
    /// <param name="cut">The discarded tail, if any.</param>
    public static ManifestState Load(IFileSystem files, string directory, ulong number, out int edits, out CutTail? cut)
    {
        var reader = new LogReader(files, directory, FileKind.Manifest, number, isNewest: true);
        var state = new ManifestState();
        edits = 0;
        while (reader.TryRead(out var record))
        {
            try
            {
                state.Apply(VersionEdit.Decode(record.Body));
            }
            catch (InvalidDataException error)
            {
                throw new CorruptionException(reader.File, record.Offset, error.Message);
            }

            edits++;
        }

        cut = reader.Cut;
        if (edits == 0)
            throw new CorruptionException(reader.File, cut?.Offset ?? 0, "the current manifest contains no valid records");
        return state;
    }

    /// <summary>
    /// Writes a new manifest with an initial state and makes it current. The names of all files that the state references become durable
    /// with it.
    /// </summary>
    public static Manifest Create(IFileSystem files, string directory, ulong number, ManifestState state) =>
        new(files, directory, number, state);

    /// <summary>
    /// Appends an edit and returns once it is durable. Range drops that the edit makes obsolete are removed in the same record. The
    /// manifest must not be written again after a failure.
    /// </summary>
    /// <returns>The numbers of the removed range drops.</returns>
    public IReadOnlyList<ulong> Append(VersionEdit edit)
    {
        State.Apply(edit);
        var finished = State.FinishedDrops();
        if (finished.Count > 0)
        {
            State.Apply(new VersionEdit { RemovedDrops = finished });

            // Replay applies removals first, so it would restore a drop that the same edit adds, and that drop would hide ingested rows.
            edit = edit with
            {
                AddedDrops = [.. edit.AddedDrops.Where(drop => !finished.Contains(drop.Number))],
                RemovedDrops = finished,
            };
        }

        _writer.Add(LogRecordKind.Edit, edit.Encode());
        _writer.Sync();
        return finished;
    }

    /// <summary>
    /// Switches to a new manifest that starts with the current state, and deletes the old one. After a crash, one of the two is current.
    /// </summary>
    public void Rotate(ulong number)
    {
        State.Apply(new VersionEdit { NextFileNumber = number + 1 });
        var writer = Begin(_files, _directory, number, State);
        _writer.Dispose();
        _writer = writer;
        _files.DeleteUnneeded(_directory, [FileNames.Of(FileKind.Manifest, _number)]);
        (_number, _stateBytes) = (number, writer.Bytes);
    }

    public void Dispose() => _writer.Dispose();

    private static LogWriter Begin(IFileSystem files, string directory, ulong number, ManifestState state)
    {
        var writer = LogWriter.Create(files, directory, FileKind.Manifest, number, firstSequence: 0);
        try
        {
            writer.Add(LogRecordKind.Edit, state.ToEdit().Encode());
            writer.Sync();
            CurrentFile.Write(files, directory, number);
            return writer;
        }
        catch
        {
            writer.Dispose();
            throw;
        }
    }
}
