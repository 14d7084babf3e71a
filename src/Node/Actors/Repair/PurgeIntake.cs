using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>
/// Gives a new member of an existing ring the purge numbers of another member, before the new one accepts its first record
/// (<see cref="DataDirectory.LacksPurgeNumbers"/>). With them it refuses records that were read before earlier purges, and so could bring back
/// deleted data.
/// </summary>
/// <remarks>
/// The other member must already use a ring that contains this node. Then it refuses to take part in purges of older rings, so none of them can end
/// any more. Purges of newer rings ask this node as well.
/// </remarks>
/// <param name="node">This node.</param>
/// <param name="disk">Its data directory and stores.</param>
/// <param name="peers">What it knows of the other nodes.</param>
/// <param name="life">The course of its life.</param>
/// <param name="ask">Sends a request to a member.</param>
internal sealed class PurgeIntake(NodeContext node, NodeDisk disk, PeerTable peers, NodeLife life, AskReplica ask)
{
    private static readonly RepairRange AllTokens = new(0, 1, 0);

    /// <summary>Asks the reachable members in turn until one has sent its numbers, and makes them durable.</summary>
    /// <returns>False if no member has sent its numbers.</returns>
    /// <exception cref="IOException">The numbers cannot be written to disk.</exception>
    public async Task<bool> TryTakeAsync(CancellationToken cancellation)
    {
        if (node.Ring is not { } ring) return false;
        foreach (var member in ring.Members.Where(member => member.ReplicaId != node.Self && peers.IsReachable(member.ReplicaId)))
        {
            var reply = await ask(member.ReplicaId, new PurgeNumbersQuery(AllTokens, ring.Epoch), cancellation).ConfigureAwait(false);
            if (reply is not PurgeNumbers numbers) continue;
            disk.Directory.TakePurgeNumbers(numbers.Encoded);
            disk.Identity.LacksPurgeNumbers = false;
            life.LookAtIdentity();
            return true;
        }

        return false;
    }
}
