using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>The owners at which one conditional write may hold its lock (<see cref="ConditionLocks"/>). Reused between writes.</summary>
internal sealed class LockedOwners(Coordinator coordinator, Operation operation)
{
    private static readonly Backoff Backoff = new(2, 32, Jitter: 0);

    private readonly List<ReplicaId> _owners = [];
    private ReadOnlyMemory<byte> _key;
    private int _refusals;
    private long _lockedAt;
    private bool _isRenewed;

    /// <summary>Null unless the operation has a condition that needs one.</summary>
    public ConditionLock? Lock { get; private set; }

    public void Begin(ReadOnlyMemory<byte> key)
    {
        _key = key;
        Lock = new ConditionLock(coordinator.Environment.Self, coordinator.Environment.Clocks.Hybrid.Next());
    }

    public void Clear()
    {
        _owners.Clear();
        _key = default;
        _refusals = 0;
        _isRenewed = false;
        Lock = null;
    }

    /// <summary>Call before each read that takes the locks.</summary>
    public void OnReadBegun() => _lockedAt = coordinator.Now;

    /// <summary>Call for each owner that is asked for the lock.</summary>
    public void Add(ReplicaId owner)
    {
        if (!_owners.Contains(owner)) _owners.Add(owner);
    }

    /// <summary>Handles an owner's refusal, and returns how many milliseconds to wait before the next read.</summary>
    public long OnRefused(RefusalReason reason)
    {
        if (reason == RefusalReason.LockedByOlder) Release();
        return Backoff.Milliseconds(_refusals++);
    }

    /// <summary>
    /// True if the read must be repeated, because the locks could expire before the write arrives. Only once, so that a write over a
    /// link that is always this slow still completes.
    /// </summary>
    public bool TryRenew()
    {
        if (Lock is null || _isRenewed || coordinator.Now - _lockedAt < ConditionLock.LifetimeMilliseconds / 2) return false;
        _isRenewed = true;
        return true;
    }

    /// <summary>Releases the locks of a write that stores nothing. A stored write releases them itself.</summary>
    public void Release()
    {
        if (_owners.Count > 0 && VersionGate.ConditionUnlocks.IsOpenIn(coordinator.Ring!.Document))
        {
            var unlock = new ConditionUnlock(_key, Lock!);
            foreach (var owner in _owners) coordinator.SendOneWay(owner, unlock, operation.RingEpoch);
        }

        _owners.Clear();
    }
}
