using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Sends the requests of purges and surveys, all of which are idempotent.</summary>
/// <param name="peers">This node's view of the cluster.</param>
/// <param name="local">Handles the requests that this node sends to itself.</param>
/// <param name="send">Sends requests to the other members.</param>
/// <param name="time">The clock.</param>
internal sealed class PurgeSender(IPeerView peers, IRepairSide local, SendToReplica send, TimeProvider time)
{
    private const int OverloadRetries = 8;

    private static readonly Backoff OverloadBackoff = new(25, 3200);

    /// <summary>Sends a request, and retries while the member is busy with other purges.</summary>
    public async Task<ReplicaReply> AskAsync(ReplicaId member, ReplicaRequest request, CancellationToken cancellation)
    {
        // A suspected member would delay every purge that can do without it until the request times out.
        if (member != peers.Self && !peers.IsReachable(member)) return new ReplicaRefusal(RefusalReason.Unreachable, "it is unreachable");
        for (var retries = 0; ; retries++)
        {
            var reply = await (member == peers.Self
                ? local.AskAsync((RepairRequest)request, cancellation)
                : send(member, request, cancellation)).ConfigureAwait(false);
            if (reply is not ReplicaRefusal { Reason: RefusalReason.Overloaded } || retries == OverloadRetries) return reply;
            var pause = TimeSpan.FromMilliseconds(OverloadBackoff.Milliseconds(retries));
            await Task.Delay(pause, time, cancellation).ConfigureAwait(false);
        }
    }
}
