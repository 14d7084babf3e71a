using System.Collections.Frozen;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>The writes that this node has sent to other data centers, until each is acknowledged or has become a hint.</summary>
/// <remarks>Tracks nothing in a ring with one data center. All times are monotonic milliseconds. Thread-safe.</remarks>
internal sealed class RemoteWrites(TimeProvider time)
{
    /// <summary>The time in which a coordinator resends a failed write or stores its hint.</summary>
    public const long GraceMilliseconds = 2_000;

    /// <summary>The writes for each remote member, by request number. Each inner dictionary is its own lock.</summary>
    private volatile FrozenDictionary<ReplicaId, Dictionary<ulong, Write>> _byMember =
        FrozenDictionary<ReplicaId, Dictionary<ulong, Write>>.Empty;

    private readonly record struct Write(long SentAt, long Deadline);

    private long Now => Monotonic.Milliseconds(time);

    public void Use(IEnumerable<ReplicaId> remoteMembers) =>
        _byMember = remoteMembers.ToFrozenDictionary(member => member, member => _byMember.GetValueOrDefault(member) ?? []);

    public void OnSent(ReplicaId member, ulong number, IProtocolMessage request, long deadline)
    {
        if (request is not ReplicaStore || !_byMember.TryGetValue(member, out var writes)) return;
        lock (writes) writes.TryAdd(number, new Write(Now, deadline));
    }

    public void OnResponse(ReplicaId member, ulong number, IProtocolMessage response)
    {
        if (!_byMember.TryGetValue(member, out var writes)) return;
        lock (writes)
        {
            if (response is ReplicaStored) writes.Remove(number);
            else if (writes.TryGetValue(number, out var rejected)) writes[number] = rejected with { Deadline = Now };
        }
    }

    /// <summary>The age of a member's oldest write in milliseconds; 0 if it has none.</summary>
    public long AgeOf(ReplicaId member)
    {
        if (!_byMember.TryGetValue(member, out var writes)) return 0;
        lock (writes) return writes.Count == 0 ? 0 : Math.Max(0, Now - writes.Values.Min(write => write.SentAt));
    }

    /// <summary>Forgets the writes that have failed or timed out. Calling it regularly bounds the memory.</summary>
    public void Expire()
    {
        var expiredBefore = Now - GraceMilliseconds;
        foreach (var writes in _byMember.Values)
        {
            lock (writes)
            {
                foreach (var (number, write) in writes)
                {
                    if (write.Deadline < expiredBefore) writes.Remove(number);
                }
            }
        }
    }
}
