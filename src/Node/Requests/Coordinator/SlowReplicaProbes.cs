using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Background reads that show when a slow replica has recovered, because requests no longer go to it. Not thread-safe.</summary>
/// <param name="ranking">Receives the latencies.</param>
/// <param name="send">Sends a read to a replica, and returns its number.</param>
internal sealed class SlowReplicaProbes(PeerRanking ranking, Func<ReplicaId, ReplicaRead, ulong> send)
{
    /// <summary>At most one per replica.</summary>
    private readonly AwaitedResponses _pending = new();

    /// <summary>Reads a request's key from those of its slow owners that are due to be measured again.</summary>
    public void SendIfDue(IProtocolMessage request, Ring ring, long now)
    {
        if (!ranking.HasDoubts || KeyOf(request) is not { } key) return;
        foreach (var owner in ring.OwnerIdsOf(ring.PartitionOf(Token.Of(key.Span))))
        {
            if (!ranking.IsProbeDue(owner)) continue;

            // The age of a probe that is still pending counts as its latency.
            if (_pending.TryRemove(owner, out var previous)) ranking.RecordLatency(owner, now - previous.SentAt);
            _pending.TryAdd(owner, send(owner, new ReplicaRead(key.ToArray())), now);
        }
    }

    /// <summary>Ignores a response that is not that of a probe.</summary>
    public void OnResponse(ulong number, ReplicaReply reply, long now)
    {
        if (_pending.TryRemove(number, out var probe) && reply is ReplicaRecord) ranking.RecordLatency(probe.Replica, now - probe.SentAt);
    }

    public void OnPeerLost(ReplicaId replica) => _pending.TryRemove(replica, out _);

    private static ReadOnlyMemory<byte>? KeyOf(IProtocolMessage request)
    {
        switch (request)
        {
            case ClientRequest single:
                return single.Key;
            case AgreedRead read:
                return read.Key;
            case ReadKeys { Keys: [var first, ..] }:
                return first;
            default:
                return null;
        }
    }
}
