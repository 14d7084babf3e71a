using System.Buffers;
using System.Buffers.Binary;
using System.Diagnostics;

namespace AkkaKv.Storage;

/// <summary>
/// Writes a record file in groups. Records are buffered in memory and then written with one append and one sync. Every record stores the
/// distance to the start of its group. A group starts only after all earlier data is synced, so a valid record proves that everything
/// before its group was once durable. Recovery uses this to distinguish a torn append from corruption. With periodic syncing, all appends
/// between two syncs form one group.
/// </summary>
/// <remarks>Not thread-safe. The file must not be written again after any failure.</remarks>
internal sealed class LogWriter : IDisposable
{
    /// <summary>A buffer that a huge group has grown beyond this size is not retained.</summary>
    private const int MaxRetainedBufferBytes = 8 << 20;

    private readonly IWritableFile _file;
    private readonly ulong _number;
    private ArrayBufferWriter<byte> _pending = new(64 << 10);

    /// <summary>The durable length of the file, which is where the current group starts.</summary>
    private long _groupStart;

    private LogWriter(IWritableFile file, ulong number)
    {
        _file = file;
        _number = number;
    }

    public ulong Number => _number;

    /// <summary>Bytes written so far.</summary>
    public long Bytes => _file.Length;

    /// <summary>
    /// Creates the file. Its header is durable after the first <see cref="Sync"/>, and its name after a directory sync.
    /// </summary>
    public static LogWriter Create(
        IFileSystem files, string directory, FileKind kind, ulong number, ulong firstSequence, uint version = LogFormat.Version) =>
        Begin(files.Create(Path.Combine(directory, FileNames.Of(kind, number))), kind, number, firstSequence, version);

    /// <summary>Starts writing to a new or recycled file. The writer takes ownership of the file.</summary>
    public static LogWriter Begin(
        IWritableFile file, FileKind kind, ulong number, ulong firstSequence, uint version = LogFormat.Version)
    {
        var writer = new LogWriter(file, number);
        LogFormat.WriteFileHeader(writer._pending.GetSpan(LogFormat.FileHeaderBytes), kind, version, number, firstSequence);
        writer._pending.Advance(LogFormat.FileHeaderBytes);
        return writer;
    }

    public void AddBatch(ulong firstSequence, WriteBatch batch)
    {
        Span<byte> head = stackalloc byte[LogFormat.BatchHeaderBytes + Varint.MaxBytes];
        BinaryPrimitives.WriteUInt64LittleEndian(head, firstSequence);
        BinaryPrimitives.WriteInt32LittleEndian(head[8..], batch.Count);
        if (batch.Note.IsEmpty)
        {
            Add(LogRecordKind.Batch, head[..LogFormat.BatchHeaderBytes], [], batch.Rows);
            return;
        }

        var length = LogFormat.BatchHeaderBytes + Varint.Write(head[LogFormat.BatchHeaderBytes..], (ulong)batch.Note.Length);
        Add(LogRecordKind.NotedBatch, head[..length], batch.Note.Span, batch.Rows);
    }

    public void Add(LogRecordKind kind, ReadOnlySpan<byte> body) => Add(kind, body, [], []);

    /// <summary>Writes the buffered records to the OS. The group stays open until the next <see cref="Sync"/>.</summary>
    public void Append()
    {
        _file.Append(_pending.WrittenSpan);
        if (_pending.Capacity > MaxRetainedBufferBytes)
            _pending = new ArrayBufferWriter<byte>(64 << 10);
        else
            _pending.ResetWrittenCount();
    }

    /// <summary>Writes the buffered records and returns once the group is durable.</summary>
    public void Sync()
    {
        if (_pending.WrittenCount > 0)
            Append();
        _file.Sync();
        _groupStart = _file.Length;
    }

    /// <summary>Preallocates the file if there is enough space. Call it before the first append.</summary>
    /// <param name="bytes">See <see cref="IWritableFile.Allocate"/>.</param>
    /// <param name="syncsEveryAppend">True if the page cache cannot combine appends, so that bypassing it is cheaper.</param>
    public void Allocate(long bytes, bool syncsEveryAppend)
    {
        if (_file.Allocate(bytes) && syncsEveryAppend)
            (_file as IDirectWrites)?.BypassCache();
    }

    /// <summary>Releases the space after the last record. Durable after the next <see cref="Sync"/>.</summary>
    public void Truncate()
    {
        Debug.Assert(_pending.WrittenCount == 0);
        _file.Truncate();
    }

    public void Dispose() => _file.Dispose();

    private void Add(LogRecordKind kind, ReadOnlySpan<byte> head, ReadOnlySpan<byte> middle, ReadOnlySpan<byte> tail)
    {
        var offset = _file.Length + _pending.WrittenCount;
        var length = head.Length + middle.Length + tail.Length;
        var record = _pending.GetSpan(LogFormat.RecordHeaderBytes + length)[..(LogFormat.RecordHeaderBytes + length)];
        var body = record[LogFormat.RecordHeaderBytes..];
        head.CopyTo(body);
        middle.CopyTo(body[head.Length..]);
        tail.CopyTo(body[(head.Length + middle.Length)..]);
        LogRecord.WriteHeader(record, kind, checked((uint)(offset - _groupStart)), _number, offset);
        _pending.Advance(record.Length);
    }
}
