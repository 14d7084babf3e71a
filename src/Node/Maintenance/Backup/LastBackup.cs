namespace AkkaKv.Node;

/// <summary>
/// The latest successful backup, for the status and the metrics. It is stored in a reserved key, so all nodes report the same backup, also
/// after a restart. The key is read only on demand, so an idle node does no work. Thread-safe.
/// </summary>
internal sealed class LastBackup
{
    private static readonly TimeSpan CacheTime = TimeSpan.FromSeconds(2);

    private readonly Lock _gate = new();
    private readonly TimeProvider _time;
    private readonly ReservedKeyReader _reader;
    private LastBackupInfo? _latest;

    public LastBackup(NodeContext node, SendToReplica send)
    {
        _time = node.Time;
        _reader = new ReservedKeyReader(node, send, Key, CacheTime, value => Note(ApiJson.Deserialize<LastBackupInfo>(value.Span)));
    }

    public static ReadOnlyMemory<byte> Key { get; } = "\0akkakv/last-backup"u8.ToArray();

    /// <summary>The cached value; null if there has been no backup, or the key has not been read yet.</summary>
    public LastBackupInfo? Latest => Volatile.Read(ref _latest) is { } latest
        ? latest with { AgeSeconds = Math.Max(0, (long)(_time.GetUtcNow() - latest.StartedAt).TotalSeconds), Marks = null }
        : null;

    /// <summary>The cached <see cref="BackupMarks"/>.</summary>
    public IReadOnlyList<string>? Marks => Volatile.Read(ref _latest)?.Marks;

    /// <summary>The marks in a stored value.</summary>
    public static IReadOnlyList<string> MarksIn(ReadOnlyMemory<byte> value)
    {
        try
        {
            return ApiJson.Deserialize<LastBackupInfo>(value.Span).Marks ?? [];
        }
        catch (FormatException)
        {
            // An earlier release let clients write reserved keys.
            return [];
        }
    }

    /// <summary>Reads the key, unless the cached value is recent.</summary>
    public Task RefreshAsync() => _reader.RefreshAsync();

    /// <summary>Updates the cached value, unless it is more recent.</summary>
    public void Note(LastBackupInfo backup)
    {
        lock (_gate)
        {
            if (_latest is null || backup.StartedAt >= _latest.StartedAt) _latest = backup;
        }
    }
}
