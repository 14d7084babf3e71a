using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Sends replica requests through the current actor system, for components that outlive it. Thread-safe.</summary>
/// <remarks>Background tasks hold the <see cref="ReplicaClient"/> of their own actor system instead, so that they end with it.</remarks>
internal sealed class ReplicaLink
{
    private volatile ReplicaClient? _client;

    public void Attach(ReplicaClient client) => _client = client;

    public Task<ReplicaReply> AskAsync(ReplicaId replica, ReplicaRequest request, CancellationToken cancellation) =>
        _client?.AskAsync(replica, request, cancellation)
        ?? Task.FromResult<ReplicaReply>(new ReplicaRefusal(RefusalReason.Unreachable, "the node is starting"));
}
