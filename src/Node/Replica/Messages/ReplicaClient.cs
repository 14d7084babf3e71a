using System.Collections.Immutable;
using Akka.Actor;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Sends requests to replicas through the <see cref="ReplicaClientActor"/> and returns their responses. Thread-safe.</summary>
/// <remarks>Every request completes, with the replica's response or a rejection. Callers must limit their own concurrency.</remarks>
/// <param name="actor">The <see cref="ReplicaClientActor"/>.</param>
/// <param name="node">This node.</param>
/// <param name="stores">How many stores this node has.</param>
/// <param name="timeout">How long to wait for a response.</param>
internal sealed class ReplicaClient(IActorRef actor, NodeContext node, int stores, TimeSpan timeout)
{
    /// <summary>Returns a client with a different timeout.</summary>
    public ReplicaClient Within(TimeSpan time) => new(actor, node, stores, time);

    /// <summary>Sends a request to a replica.</summary>
    public Task<ReplicaReply> AskAsync(ReplicaId replica, ReplicaRequest request, CancellationToken cancellation) =>
        AskAsync(replica, request, long.MaxValue, cancellation);

    /// <summary>Sends a request on behalf of another node, which made it under the ring with this epoch.</summary>
    public Task<ReplicaReply> AskAsync(ReplicaId replica, ReplicaRequest request, long ringEpoch, CancellationToken cancellation) =>
        AskAsync(new ReplicaClientRequest(replica, request, timeout) { RingEpoch = ringEpoch }, cancellation);

    /// <inheritdoc cref="SendToReplicas"/>
    public Task<ReplicaReply[]> AskEachAsync(IReadOnlyList<ReplicaId> replicas, ReplicaRequest request, CancellationToken cancellation)
    {
        List<ReplicaClientRequest> requests = [.. replicas.Select(replica => new ReplicaClientRequest(replica, request, timeout))];
        actor.Tell(new Batch<ReplicaClientRequest>(requests), ActorRefs.NoSender);
        return Task.WhenAll(requests.Select(sent => ResponseToAsync(sent, cancellation)));
    }

    /// <summary>Sends many requests to this node's stores in one message. Returns the responses in the same order.</summary>
    public Task<ReplicaReply[]> AskLocalAsync(IReadOnlyList<ReplicaRequest> requests, CancellationToken cancellation) =>
        AskLocalAsync(requests, long.MaxValue, cancellation);

    /// <summary>The same on behalf of another node, which made the requests under the ring with this epoch.</summary>
    public async Task<ReplicaReply[]> AskLocalAsync(IReadOnlyList<ReplicaRequest> requests, long ringEpoch, CancellationToken cancellation)
    {
        if (requests.Count == 0) return [];
        var batch = new Batch<ReplicaClientRequest>(
            [.. requests.Select(request => new ReplicaClientRequest(node.Self, request, timeout) { RingEpoch = ringEpoch })]);
        actor.Tell(batch, ActorRefs.NoSender);
        var replies = new ReplicaReply[requests.Count];
        try
        {
            // The last request usually completes last, so this rarely waits more than once.
            for (var index = replies.Length - 1; index >= 0; index--)
                replies[index] = await batch.Items[index].Reply.Task.WaitAsync(2 * timeout, node.Time, cancellation).ConfigureAwait(false);
        }
        catch (TimeoutException)
        {
            Array.Fill(replies, new ReplicaRefusal(RefusalReason.Expired, "the request timed out"));
        }

        return replies;
    }

    /// <summary>Sends a request to all stores of this node.</summary>
    public async Task<ImmutableArray<ReplicaReply>> QueryStoresAsync(ReplicaRequest request, CancellationToken cancellation) =>
        [.. await Task.WhenAll(Enumerable.Range(0, stores).Select(store => AskAsync(
            new ReplicaClientRequest(node.Self, request, timeout) { Store = store }, cancellation))).ConfigureAwait(false)];

    /// <summary>
    /// Waits until all writes that the local stores have accepted are durable. Returns <see cref="ReplicaStored"/> or a rejection.
    /// </summary>
    public async Task<ReplicaReply> SettleStoresAsync(CancellationToken cancellation)
    {
        var replies = await QueryStoresAsync(new StoreBarrier(), cancellation).ConfigureAwait(false);
        return replies.FirstOrDefault(reply => reply is not ReplicaStored) ?? new ReplicaStored();
    }

    private Task<ReplicaReply> AskAsync(ReplicaClientRequest request, CancellationToken cancellation)
    {
        actor.Tell(request, ActorRefs.NoSender);
        return ResponseToAsync(request, cancellation);
    }

    private Task<ReplicaReply> ResponseToAsync(ReplicaClientRequest request, CancellationToken cancellation)
    {
        // The actor may have stopped and would then never respond, so apply a timeout here as well.
        return request.Reply.Task.WaitAsync(2 * timeout, node.Time, cancellation).ContinueWith(
            task => task.IsFaulted ? new ReplicaRefusal(RefusalReason.Expired, "the request timed out") : task.GetAwaiter().GetResult(),
            CancellationToken.None,
            TaskContinuationOptions.ExecuteSynchronously,
            TaskScheduler.Default);
    }
}
