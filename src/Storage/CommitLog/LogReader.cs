namespace AkkaKv.Storage;

/// <summary>Reads a record file sequentially and classifies an invalid record as either a torn tail or corruption.</summary>
/// <remarks>
/// <para>A crash can persist any part of the last append: a prefix, or later sectors without earlier ones, so valid records may follow a
/// hole. None of that append was acknowledged. An invalid record is therefore a <b>torn tail</b>, discarded with everything after it, if it
/// may belong to the last append. It is <b>corrupt</b> if it was once durable. That is the case if a later valid record belongs to a group
/// that starts after it (see <see cref="LogWriter"/>), or if a newer file exists, because a log is sealed before the next one is
/// created.</para>
/// <para>After its last append, a log contains zeros (preallocated space) or the records of an earlier log (a recycled file). Stale records
/// fail their checksums, so the end of an unclosed recycled log looks like a torn append. Corruption of a synced last append is also
/// indistinguishable from a torn one, which is why a clean shutdown writes a final record.</para>
/// <para>The whole file is read into memory. Its size is bounded by the memtable size and the log's preallocated space.</para>
/// </remarks>
internal sealed class LogReader
{
    private const string ChecksumMismatch = "the record's checksum does not match";

    private readonly string _path;
    private readonly byte[] _bytes;
    private readonly FileKind _kind;
    private readonly ulong _number;
    private readonly bool _isNewest;

    private readonly uint _version;

    private long _position;
    private bool _isAtEnd;

    /// <param name="files">The file system.</param>
    /// <param name="directory">The store's directory.</param>
    /// <param name="kind">Log or manifest.</param>
    /// <param name="number">The number in the file's name.</param>
    /// <param name="isNewest">True for the most recent file of its kind. Only that file may have an unsynced tail.</param>
    public LogReader(IFileSystem files, string directory, FileKind kind, ulong number, bool isNewest)
    {
        _path = Path.Combine(directory, FileNames.Of(kind, number));
        _bytes = files.ReadAll(_path);
        _kind = kind;
        _number = number;
        _isNewest = isNewest;

        if (LogFormat.TryReadFileHeader(_bytes, kind, number, _path, out _version, out var firstSequence))
        {
            FirstSequence = firstSequence;
            _position = LogFormat.FileHeaderBytes;
        }
        else
        {
            CutAt(0, "the file header is corrupt");
        }
    }

    public string File => _path;

    /// <summary>The format version, or 0 if the header is torn.</summary>
    public uint Version => _version;

    /// <summary>The sequence number of this log's first row, even if it has none yet. Null if the header is torn.</summary>
    public ulong? FirstSequence { get; }

    /// <summary>The discarded tail. Null if there is none or the end has not been reached.</summary>
    public CutTail? Cut { get; private set; }

    /// <summary>Trailing bytes that are preallocated or left over from an earlier log. Set when the end is reached.</summary>
    public long UnusedBytes { get; private set; }

    /// <summary>The end offset of the last record read.</summary>
    public long End => _position;

    /// <summary>Reads the next record. Returns false at the end.</summary>
    /// <exception cref="CorruptionException">The next record was once durable and is corrupt.</exception>
    public bool TryRead(out LogRecord record)
    {
        record = default;
        if (_isAtEnd)
            return false;

        if (_position == _bytes.Length || !LogRecord.TryParse(_bytes, _position, _number, _version, out record))
        {
            Finish();
            return false;
        }

        _position += record.TotalBytes;
        if (_version != LogFormat.FirstVersion && record.Kind is LogRecordKind.Closed or LogRecordKind.Sealed)
            FinishAt(record);
        return true;
    }

    /// <summary>Stops at a closed or sealed record and ignores everything after it.</summary>
    private void FinishAt(LogRecord last)
    {
        if (last.Kind == LogRecordKind.Closed && !_isNewest)
            throw new CorruptionException(_path, last.Offset, "the log records a clean shutdown, but a newer log exists");

        _isAtEnd = true;
        UnusedBytes = _bytes.Length - _position;
    }

    /// <summary>Stops without a closed or sealed record.</summary>
    private void Finish()
    {
        _isAtEnd = true;
        var rest = _bytes.AsSpan((int)_position);
        if (_version == LogFormat.FirstVersion || _kind == FileKind.Manifest)
        {
            if (!rest.IsEmpty)
                CutAt(_position, ChecksumMismatch);
        }
        else if (rest.ContainsAnyExcept((byte)0))
        {
            CutAt(_position, ChecksumMismatch);
        }
        else if (!_isNewest)
        {
            throw new CorruptionException(_path, _position, "the log is not sealed, but a newer log exists");
        }
        else
        {
            UnusedBytes = rest.Length;
        }
    }

    private void CutAt(long offset, string reason)
    {
        if (!_isNewest || WasDurable(offset))
            throw new CorruptionException(_path, offset, reason);
        _isAtEnd = true;
        Cut = new CutTail(_path, offset, _bytes.Length - offset);
    }

    private bool WasDurable(long offset)
    {
        if (_version != 0)
            return IsBeforeGroup(offset, _version);

        foreach (var version in LogFormat.VersionsAfterInvalidHeader(_bytes))
        {
            if (IsBeforeGroup(offset, version))
                return true;
        }

        return false;
    }

    private bool IsBeforeGroup(long offset, uint version)
    {
        for (var next = offset + 1; next < _bytes.Length; next++)
        {
            if (LogRecord.TryParse(_bytes, next, _number, version, out var later) && later.GroupStart > offset)
                return true;
        }

        return false;
    }
}
