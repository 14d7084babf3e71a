using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>A request that a replica has not answered. The time is in monotonic milliseconds.</summary>
internal readonly record struct AwaitedResponse(ReplicaId Replica, ulong Number, long SentAt);

/// <summary>Follows at most one request per replica until it is answered, even if its operation has ended. Not thread-safe.</summary>
internal sealed class AwaitedResponses
{
    private readonly Dictionary<ReplicaId, ulong> _replicas = [];
    private readonly Dictionary<ulong, AwaitedResponse> _byNumber = [];

    public bool Contains(ReplicaId replica) => _replicas.Count > 0 && _replicas.ContainsKey(replica);

    /// <summary>Returns false if another response of the replica is awaited.</summary>
    public bool TryAdd(ReplicaId replica, ulong number, long sentAt)
    {
        if (!_replicas.TryAdd(replica, number)) return false;
        _byNumber.Add(number, new AwaitedResponse(replica, number, sentAt));
        return true;
    }

    public bool TryRemove(ulong number, out AwaitedResponse awaited) =>
        _byNumber.Remove(number, out awaited) && _replicas.Remove(awaited.Replica);

    public bool TryRemove(ReplicaId replica, out AwaitedResponse awaited)
    {
        awaited = default;
        return _replicas.TryGetValue(replica, out var number) && TryRemove(number, out awaited);
    }

    /// <summary>Stops waiting for the requests that were sent up to a time, and returns them.</summary>
    public IReadOnlyList<AwaitedResponse> Expire(long sentUntil)
    {
        List<AwaitedResponse>? expired = null;
        foreach (var awaited in _byNumber.Values)
        {
            if (awaited.SentAt <= sentUntil && TryRemove(awaited.Number, out _)) (expired ??= []).Add(awaited);
        }

        return expired is null ? Array.Empty<AwaitedResponse>() : expired;
    }
}
