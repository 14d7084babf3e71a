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
    private readonly ThrottledRefresh _refresh = new(node.Time, interval);

    /// <summary>Reads the key, unless it was read recently. If a read is in flight, waits for that one.</summary>
    public Task RefreshAsync() => node.Ring is { } ring
        ? _refresh.RunAsync(() => Task.WhenAll(ring.OwnersOf(Token.Of(key.Span)).Select(owner => ReadAsync(owner.ReplicaId))))
        : Task.CompletedTask;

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
