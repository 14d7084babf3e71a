using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Decides when to close the connection to a removed replica that keeps asking for the ring. A pure state machine.</summary>
/// <remarks>
/// A removed replica stops as soon as it reads the ring, so its repeated queries mean that the responses do not reach it. Only this node
/// can close the connection that carries them (<see cref="OutgoingConnections"/>), and its heartbeats no longer cover that replica.
/// </remarks>
internal sealed class RemovedCallers
{
    /// <summary>The time of the first query since the connection was last closed. Bounded by the ring's former members.</summary>
    private readonly Dictionary<ReplicaId, long> _since = [];

    /// <summary>Records a query, at a time in monotonic milliseconds. Returns true if the connection should be closed now.</summary>
    public bool OnQuery(Ring ring, ReplicaId caller, long now)
    {
        var isRemoved = ring.MemberOf(caller) is null && ring.StateOf(caller) is not null;
        if (!isRemoved) return false;
        _since.TryAdd(caller, now);
        if (now - _since[caller] < SilentNodes<ReplicaId>.Patience) return false;

        // Closing loses the response to this query, so the next query must be answered, however late it comes.
        _since.Remove(caller);
        return true;
    }
}
