using System.Text.Json;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Reads a reserved key for the status and the metrics. Thread-safe.</summary>
/// <remarks>The reads go directly to the key's owners: they need no quorum, and are not counted as client requests.</remarks>
/// <param name="node">This node.</param>
/// <param name="send">Sends requests to replicas.</param>
/// <param name="key">The key.</param>
/// <param name="interval">The minimum time between two reads.</param>
/// <param name="onValue">Called, from any thread, with each version that an owner holds.</param>
internal sealed class ReservedKeyReader(
    NodeContext node, SendToReplica send, ReadOnlyMemory<byte> key, TimeSpan interval, Action<ReadOnlyMemory<byte>> onValue)
{
    private readonly Lock _gate = new();
    private Task _read = Task.CompletedTask;
    private long _nextReadAt = long.MinValue;

    /// <summary>Reads the key, unless it was read recently. If a read is in flight, waits for that one.</summary>
    public Task RefreshAsync()
    {
        lock (_gate)
        {
            var now = Monotonic.Milliseconds(node.Time);
            if (!_read.IsCompleted) return _read;
            if (now < _nextReadAt || node.Ring is not { } ring) return Task.CompletedTask;
            _nextReadAt = now + (long)interval.TotalMilliseconds;
            return _read = Task.WhenAll(ring.OwnersOf(Token.Of(key.Span)).Select(owner => Task.Run(() => ReadAsync(owner.ReplicaId))));
        }
    }

    private async Task ReadAsync(ReplicaId owner)
    {
        var reply = await send(owner, new ReplicaRead(key), CancellationToken.None).ConfigureAwait(false);
        if (reply is not ReplicaRecord { Record.IsEmpty: false } found) return;
        try
        {
            foreach (var version in RecordCodec.Decode(found.Record).Versions.Where(version => !version.IsTombstone))
                onValue(version.Value);
        }
        catch (Exception e) when (e is FormatException or InvalidDataException or JsonException)
        {
            // An earlier release let clients write reserved keys. The node's next write replaces the value.
        }
    }
}
