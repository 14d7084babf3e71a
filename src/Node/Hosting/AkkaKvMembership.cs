namespace AkkaKv.Node;

/// <summary>
/// Notifies the host application (<see cref="AkkaKvHosting.AddAkkaKv"/>) when its node has been downed. The host owns the actor system and
/// may run other actors in it, so the node does not restart the system itself.
/// </summary>
public sealed class AkkaKvMembership
{
    internal AkkaKvMembership(NodeParts node) => WhenShutOut = ReasonAsync(node);

    /// <summary>
    /// Completes with the reason when other nodes have downed or quarantined this node, for example after a long network partition. No data
    /// is lost. The node keeps serving requests that need no other node; restart the host to serve the rest. Until then,
    /// <c>/health/ready</c> also reports the reason.
    /// </summary>
    public Task<string> WhenShutOut { get; }

    private static async Task<string> ReasonAsync(NodeParts node) => (await node.Lifecycle.WhenDowned.ConfigureAwait(false)).Reason;
}
