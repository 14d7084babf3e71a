using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Sends replica requests through the current actor system, for components that outlive it. Thread-safe.</summary>
/// <remarks>Background tasks hold the <see cref="ReplicaClient"/> of their own actor system instead, so that they end with it.</remarks>
internal sealed class ReplicaLink
{
    private static readonly Task<ReplicaReply> Starting =
        Task.FromResult<ReplicaReply>(new ReplicaRefusal(RefusalReason.Unreachable, "the node is starting"));

    private volatile ReplicaClient? _client;

    public void Attach(ReplicaClient client) => _client = client;

    public Task<ReplicaReply> AskAsync(ReplicaId replica, ReplicaRequest request, CancellationToken cancellation) =>
        AskAsync(replica, request, long.MaxValue, cancellation);

    /// <summary>Sends a request that the replica rejects if the key's owners have changed since the ring with this epoch.</summary>
    public Task<ReplicaReply> AskAsync(ReplicaId replica, ReplicaRequest request, long ringEpoch, CancellationToken cancellation) =>
        _client?.AskAsync(replica, request, ringEpoch, cancellation) ?? Starting;

    /// <summary>Sends a request with its own timeout.</summary>
    public Task<ReplicaReply> AskWithinAsync(ReplicaId replica, ReplicaRequest request, TimeSpan timeout) =>
        _client?.Within(timeout).AskAsync(replica, request, CancellationToken.None) ?? Starting;
}
