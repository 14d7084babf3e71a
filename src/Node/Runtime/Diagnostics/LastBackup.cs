using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>
/// The latest successful backup, for the status and the metrics. It is stored in a reserved key, so all nodes report the same backup, also
/// after a restart. Thread-safe.
/// </summary>
/// <remarks>
/// The key is read only on demand, so an idle node does no work. The reads go directly to its owners: they need no quorum, and do not
/// appear in the statistics of client requests.
/// </remarks>
/// <param name="node">This node.</param>
/// <param name="send">Sends requests to replicas.</param>
internal sealed class LastBackup(NodeContext node, SendToReplica send)
{
    private const long CacheMilliseconds = 2_000;

    private readonly Lock _gate = new();
    private LastBackupInfo? _latest;
    private Task _refresh = Task.CompletedTask;
    private long _nextRefreshAt = long.MinValue;

    public static ReadOnlyMemory<byte> Key { get; } = "\0akkakv/last-backup"u8.ToArray();

    /// <summary>The cached value; null if there has been no backup, or the key has not been read yet.</summary>
    public LastBackupInfo? Latest => Volatile.Read(ref _latest) is { } latest
        ? latest with { AgeSeconds = Math.Max(0, (long)(node.Time.GetUtcNow() - latest.StartedAt).TotalSeconds) }
        : null;

    /// <summary>Reads the key, unless the cached value is recent or a read is in flight.</summary>
    public Task RefreshAsync()
    {
        lock (_gate)
        {
            var now = Monotonic.Milliseconds(node.Time);
            if (!_refresh.IsCompleted || now < _nextRefreshAt || node.Ring is not { } ring) return Task.CompletedTask;
            _nextRefreshAt = now + CacheMilliseconds;
            return _refresh = Task.WhenAll(ring.OwnersOf(Token.Of(Key.Span)).Select(owner => Task.Run(() => ReadAsync(owner.ReplicaId))));
        }
    }

    /// <summary>Updates the cached value, unless it is more recent.</summary>
    public void Note(LastBackupInfo backup)
    {
        lock (_gate)
        {
            if (_latest is null || backup.StartedAt >= _latest.StartedAt) _latest = backup;
        }
    }

    private async Task ReadAsync(ReplicaId owner)
    {
        var reply = await send(owner, new ReplicaRead(Key), CancellationToken.None).ConfigureAwait(false);
        if (reply is not ReplicaRecord { Record.IsEmpty: false } found) return;
        try
        {
            foreach (var version in RecordCodec.Decode(found.Record).Versions.Where(version => !version.IsTombstone))
                Note(ApiJson.Deserialize<LastBackupInfo>(version.Value.Span));
        }
        catch (Exception e) when (e is FormatException or InvalidDataException)
        {
            // An earlier release let clients write this key. The next backup replaces the value.
        }
    }
}
