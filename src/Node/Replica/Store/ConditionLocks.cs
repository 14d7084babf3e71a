using System.Runtime.InteropServices;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Lets one coordinator at a time check a condition on a key and write it. Not thread-safe.</summary>
/// <remarks>
/// <para>A conditional write locks a majority of the owners as it reads them, and its record releases each lock once it is readable there.
/// A competing write therefore waits and then fails its condition, instead of being stored and reported as unknown. The locks are advisory:
/// <see cref="ConditionTally"/> alone decides which write succeeds, so they may expire or be lost in a restart.</para>
/// <para>The writes of one coordinator share a key, because its replica orders them. Deadlocks between coordinators are avoided by
/// wait-die (Rosenkrantz et al., 1978): the younger write releases its locks. The older one keeps its place even where it must wait, so a
/// busy coordinator cannot starve it.</para>
/// </remarks>
internal sealed class ConditionLocks
{
    /// <summary>Beyond this many locks, further writes proceed without one.</summary>
    private const int Limit = 32_768;

    private static readonly ReplicaRefusal HeldByYounger = new(RefusalReason.LockedByYounger, "a conditional write has locked the key");
    private static readonly ReplicaRefusal HeldByOlder = HeldByYounger with { Reason = RefusalReason.LockedByOlder };

    private readonly Dictionary<Token, Holder?> _holders = [];
    private int _count;
    private long _sweepAt;

    /// <summary>Takes or renews a lock. Returns null if no other coordinator holds the key.</summary>
    /// <param name="token">The key's token.</param>
    /// <param name="wanted">The lock.</param>
    /// <param name="now">Monotonic milliseconds.</param>
    /// <param name="deadline">The deadline of the write.</param>
    public ReplicaRefusal? TryLock(Token token, ConditionLock wanted, long now, long deadline)
    {
        if (now >= _sweepAt) Sweep(now);
        Remove(token, wanted, now);
        var first = _holders.GetValueOrDefault(token);
        ReplicaRefusal? refusal = null;
        for (var holder = first; holder is not null; holder = holder.Next)
        {
            if (holder.Lock.Coordinator == wanted.Coordinator) continue;
            if (holder.Lock.IsOlderThan(wanted)) return HeldByOlder;
            refusal = HeldByYounger;
        }

        if (_count == Limit) return refusal;
        _holders[token] = new Holder(wanted, Math.Min(deadline, now + ConditionLock.LifetimeMilliseconds)) { Next = first };
        _count++;
        return refusal;
    }

    public void Unlock(Token token, ConditionLock released) => Remove(token, released, now: long.MinValue);

    private void Sweep(long now)
    {
        _sweepAt = now + ConditionLock.LifetimeMilliseconds;
        foreach (var token in _holders.Keys) Remove(token, null, now);
    }

    /// <summary>Removes one lock of a key, and those that have expired.</summary>
    private void Remove(Token token, ConditionLock? released, long now)
    {
        if (!_holders.ContainsKey(token)) return;
        ref var first = ref CollectionsMarshal.GetValueRefOrNullRef(_holders, token);
        ref var link = ref first;
        while (link is { } holder)
        {
            if (holder.Lock == released || holder.ExpiresAt <= now)
            {
                link = holder.Next;
                _count--;
            }
            else
            {
                link = ref holder.Next;
            }
        }

        if (first is null) _holders.Remove(token);
    }

    /// <summary>An entry in the list of a key's locks.</summary>
    private sealed class Holder(ConditionLock keyLock, long expiresAt)
    {
        public Holder? Next;

        public ConditionLock Lock => keyLock;

        public long ExpiresAt => expiresAt;
    }
}
