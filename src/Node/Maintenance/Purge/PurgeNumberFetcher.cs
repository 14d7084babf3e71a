using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>
/// Fetches another member's purge numbers for a node that joins an existing ring, before it accepts its first record
/// (<see cref="DataDirectory.LacksPurgeNumbers"/>). The node needs them to reject records that were read before earlier purges and could
/// resurrect deleted data.
/// </summary>
/// <remarks>
/// The other member must already use a ring that contains this node. It then rejects purges under older rings, so none of those can finish.
/// Purges under newer rings include this node.
/// </remarks>
/// <param name="node">This node.</param>
/// <param name="disk">Its data directory and stores.</param>
/// <param name="peers">The state of the other nodes.</param>
/// <param name="onStored">Called once the numbers are durable.</param>
/// <param name="send">Sends a request to a member.</param>
internal sealed class PurgeNumberFetcher(NodeContext node, NodeDisk disk, PeerTable peers, Action onStored, SendToReplica send)
{
    private static readonly RepairRange AllTokens = new(0, 1, 0);

    /// <summary>Queries the reachable members one by one until one sends its numbers, and persists them.</summary>
    /// <returns>False if no member has sent its numbers.</returns>
    /// <exception cref="IOException">The numbers cannot be written to disk.</exception>
    public async Task<bool> TryFetchAsync(CancellationToken cancellation)
    {
        if (node.Ring is not { } ring) return false;
        foreach (var member in ring.Members.Where(member => member.ReplicaId != node.Self && CanRespond(member.ReplicaId)))
        {
            var reply = await send(member.ReplicaId, new PurgeNumbersQuery(AllTokens, ring.Epoch), cancellation).ConfigureAwait(false);
            if (reply is not PurgeNumbers numbers) continue;
            disk.Directory.TakePurgeNumbers(numbers.Encoded);
            disk.Identity.LacksPurgeNumbers = false;
            onStored();
            return true;
        }

        return false;
    }

    /// <summary>Until its own direction of the lane is open, a member drops the response, and the query times out.</summary>
    private bool CanRespond(ReplicaId member) =>
        peers.IsReachable(member) && peers.States.GetValueOrDefault(member) is { IsOpenFromThere: true };
}
