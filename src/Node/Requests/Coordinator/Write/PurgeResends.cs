using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Resends a write to the replicas that rejected it because a purge began after its dot was assigned.</summary>
/// <remarks>
/// The original record may contain versions that the purge has removed, so it cannot simply be sent again. Once the write is durable on the
/// local replica, that replica's current record contains the write and is safe to send.
/// </remarks>
internal sealed class PurgeResends(Coordinator coordinator, Operation operation, ReadOnlyMemory<byte> key)
{
    private readonly List<ReplicaId> _waiting = [];

    /// <summary>The request number of the local read in flight, if any.</summary>
    private ulong? _localRead;

    /// <summary>The highest purge number that a replica has reported.</summary>
    private ulong _purgeNumber;

    public void Add(ReplicaId replica, ulong purgeNumber)
    {
        _waiting.Add(replica);
        _purgeNumber = Math.Max(_purgeNumber, purgeNumber);
    }

    /// <summary>Reads the local record if any replica is waiting for it. Call this only after the write is durable locally.</summary>
    public void ReadLocalRecord()
    {
        if (_localRead is null && _waiting.Count > 0)
            _localRead = coordinator.Send(operation, coordinator.Environment.Self, new ReplicaRead(key) { PurgeNumber = _purgeNumber });
    }

    public bool IsLocalRead(ulong number) => number == _localRead;

    /// <summary>
    /// Forwards the result of the local read. If the read failed, the waiting replicas count as failed. If the record is gone, because it
    /// was a tombstone that has been purged, the deadline ends the wait.
    /// </summary>
    public void Resend(ReplicaReply local, Replication replication)
    {
        Invariant.Assert(_localRead is not null);
        _localRead = null;
        foreach (var replica in _waiting)
        {
            if (local is ReplicaRecord { Hash: not 0 } current)
                replication.Resend(replica, new ReplicaStore(key, current.Record) { PurgeNumber = current.PurgeNumber });
            else if (local is ReplicaRefusal)
                replication.OnResponse(0, replica, local);
        }

        _waiting.Clear();
    }
}
