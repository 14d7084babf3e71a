using Akka.Actor;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Asks a coordinator for the chosen register of a strong key.</summary>
/// <param name="Key">The key.</param>
/// <param name="RingEpoch">The oldest ring under which it may be read.</param>
/// <param name="Then">Called on the coordinator's thread with the register, or with the failure.</param>
internal sealed record ReadRegister(ReadOnlyMemory<byte> Key, long RingEpoch, Action<Register?, RequestFailure?> Then)
    : INoSerializationVerificationNeeded;

/// <summary>Connects exports to this node's streams, lanes, Merkle tree and coordinators. Thread-safe.</summary>
internal sealed class NodeExportSource(
    NodeParts parts, RequestPath path, NodeStreams streams, ReplicaClient replicaClient, RepairServer repair) : IExportSource
{
    /// <summary>Longer than a coordinator's own deadline. A stopped coordinator never responds.</summary>
    private static readonly TimeSpan RegisterTimeout = TimeSpan.FromSeconds(20);

    public ReplicaId Self => parts.Context.Self;

    public Ring Ring => parts.Context.Ring!;

    public LeafShape Shape => new(parts.Context.Settings.Repair.LeafBits);

    public bool IsReachable(ReplicaId replica) => parts.Peers.IsReachable(replica);

    public bool Has(ReplicaId replica, NodeFeature feature) => parts.Peers.Features.Has(replica, feature);

    public IAsyncEnumerable<ReplicaRows> ReadAsync(ReplicaId source, RowStreamRequest request, CancellationToken cancellation)
    {
        request = request with { Work = WorkClass.Backup };
        var frames = source == Self
            ? streams.Server.ReadLocallyAsync(request, cancellation)
            : streams.ReadAsync(source, request, cancellation);
        return frames.Select(frame =>
        {
            parts.Context.Meters.BackupBytes.Add(StreamCodec.BytesOf(frame));
            return frame;
        });
    }

    public Task<ReplicaReply> AskAsync(ReplicaId replica, ReplicaRequest request, long ringEpoch, CancellationToken cancellation) =>
        replica == Self && request is TreeQuery query
            ? repair.AskAsync(query, ringEpoch, cancellation)
            : replicaClient.AskAsync(replica, request, ringEpoch, cancellation);

    public async Task<Register> ReadRegisterAsync(ReadOnlyMemory<byte> key, long ringEpoch, CancellationToken cancellation)
    {
        var read = new TaskCompletionSource<(Register?, RequestFailure?)>(TaskCreationOptions.RunContinuationsAsynchronously);
        var request = new ReadRegister(key, ringEpoch, (register, failure) => read.SetResult((register, failure)));
        path.CoordinatorOf(Token.Of(key.Span)).Tell(request, ActorRefs.NoSender);
        try
        {
            var (register, failure) = await read.Task.WaitAsync(RegisterTimeout, parts.Context.Time, cancellation).ConfigureAwait(false);
            return register ?? throw new ExportException($"A strong key cannot be read. {failure!.Message}");
        }
        catch (TimeoutException)
        {
            throw new ExportException("A strong key cannot be read, because the request timed out.");
        }
    }
}
