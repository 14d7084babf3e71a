using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>The nodes that receive a partition's writes, as a restore finds them.</summary>
/// <param name="Up">The owners that must store the rows.</param>
/// <param name="Down">The owners that get a range hint instead.</param>
internal sealed record PartitionOwners(IReadOnlyList<ReplicaId> Up, IReadOnlyList<ReplicaId> Down);

/// <summary>Applies the <see cref="RestoreQuorum"/>, and leaves range hints for the owners that a restore skips. Thread-safe.</summary>
/// <remarks>
/// Only the failure detector excuses an owner. One that is up but rejects a load fails the chunk, because it might reject the hint's replay
/// too.
/// </remarks>
/// <param name="peers">This node's view of the cluster.</param>
/// <param name="send">Sends requests to replicas.</param>
/// <param name="time">The clock that timestamps the hints.</param>
internal sealed class RestoreOwners(IPeerView peers, SendToReplica send, TimeProvider time)
{
    /// <summary>This node counts as up even if it is read-only.</summary>
    public bool IsUp(ReplicaId member) => member == peers.Self || peers.IsReachable(member);

    /// <exception cref="RestoreException">The restore must wait for a member.</exception>
    public void RequireEnough(Ring ring, RingDocument next)
    {
        if (RestoreQuorum.WhyCannotBegin(ring, next, IsUp, HasSecondCopies) is { } reason) throw RestoreException.Unavailable(reason);
        for (var partition = 0; partition < ring.Document.Partitions.Length; partition++) _ = Of(ring, partition);
    }

    /// <exception cref="RestoreException">The partition must wait for an owner.</exception>
    public PartitionOwners Of(Ring ring, int partition)
    {
        var byState = ring.WriteOwnerIdsOf(partition).Where(owner => ring.MemberOf(owner) is not null).ToLookup(IsUp);
        var owners = new PartitionOwners([.. byState[true]], [.. byState[false]]);
        if (owners.Down.Count == 0) return owners;
        if (RestoreQuorum.WhyCannotWrite(ring, partition, owner => !owners.Down.Contains(owner), HasSecondCopies) is { } reason)
            throw RestoreException.Unavailable(reason);
        return owners;
    }

    /// <summary>Call it after the rows are stored, because the holder may replay the hint at once.</summary>
    /// <exception cref="RestoreException">An owner that is down may have no hint.</exception>
    public Task StoreHintsAsync(Ring ring, int partition, PartitionOwners owners, CancellationToken cancellation) =>
        Task.WhenAll(owners.Down.Select(target => StoreHintAsync(ring, partition, owners, target, cancellation)));

    private async Task StoreHintAsync(Ring ring, int partition, PartitionOwners owners, ReplicaId target, CancellationToken cancellation)
    {
        var tokens = ring.RangeOf(partition);
        var hint = new DelegatedHint(target, tokens.First.Value, tokens.Last.Value, time.GetUtcNow().ToUnixTimeMilliseconds());
        var holders = owners.Up.OrderBy(holder => ring.DataCenterOf(holder) != ring.DataCenterOf(target));
        var detail = "no owner is up";
        foreach (var holder in holders)
        {
            var reply = await send(holder, hint, cancellation).ConfigureAwait(false);
            if (reply is ReplicaStored) return;
            detail = (reply as ReplicaRefusal)?.Detail ?? $"unexpected response {reply.GetType().Name}";
        }

        throw RestoreException.Unavailable($"No owner of partition {partition} has stored a hint for {ring.NameOf(target)}: {detail}.");
    }

    private bool HasSecondCopies(ReplicaId member) => peers.Has(member, NodeFeature.SecondCopies);
}
