using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>
/// Runs the one-way exchanges of handoffs. If this node is about to leave and the recipient is down, it delegates the delivery to other
/// owners instead of failing (<see cref="Departure"/>).
/// </summary>
/// <param name="exchange">Runs an exchange with a reachable peer.</param>
/// <param name="peers">This node's view of the cluster.</param>
/// <param name="hints">This node's hints, whose age a delegated hint keeps.</param>
/// <param name="send">Sends a request to another node.</param>
/// <param name="time">The clock.</param>
internal sealed class DelegatingExchange(
    IPartitionExchange exchange, IPeerView peers, HintIndex hints, SendToReplica send, TimeProvider time) : IPartitionExchange
{
    /// <inheritdoc/>
    public Task<ExchangeReport> CompareAsync(int partition, ReplicaId peer, ExchangeMode mode, CancellationToken cancellation = default) =>
        CompareAsync(partition, peers.Ring?.Document.Partitions.Length ?? 0, peer, mode, cancellation);

    /// <inheritdoc/>
    public Task<ExchangeReport> CompareAsync(
        int partition, int partitions, ReplicaId peer, ExchangeMode mode, CancellationToken cancellation)
    {
        Invariant.Assert(mode is ExchangeMode.Push or ExchangeMode.Give);
        return peers.Ring is { } ring && ring.Document.Partitions.Length == partitions && IsDelegated(ring, peer)
            ? DelegateAsync(ring, partition, peer, mode, cancellation)
            : exchange.CompareAsync(partition, partitions, peer, mode, cancellation);
    }

    private static ExchangeReport Failed(RefusalReason reason, string detail) =>
        new() { Outcome = ExchangeOutcome.Failed, Refusal = reason, Detail = detail };

    private bool IsDelegated(Ring ring, ReplicaId peer) =>
        ring.MemberOf(peer) is not null && !peers.IsReachable(peer) && ring.LeaveStageOf(peers.Self) == LeaveStage.OwnsNothing;

    private async Task<ExchangeReport> DelegateAsync(
        Ring ring, int partition, ReplicaId target, ExchangeMode mode, CancellationToken cancellation)
    {
        var delegates = Departure.DelegatesOf(ring, partition, peers.Self, owner => owner != target && peers.IsReachable(owner));
        if (delegates.IsEmpty)
            return Failed(RefusalReason.Unreachable, $"{ring.NameOf(target)} is down, and too few other owners are reachable");

        foreach (var owner in delegates)
        {
            var report = await exchange.CompareAsync(partition, ring.Document.Partitions.Length, owner, mode, cancellation)
                .ConfigureAwait(false);
            if (report.Outcome == ExchangeOutcome.Failed) return report;
        }

        // The hint comes last, because its holder may replay it at once.
        var tokens = ring.RangeOf(partition);
        var oldestAt = hints.PendingSince(target) ?? time.GetUtcNow().ToUnixTimeMilliseconds();
        var hint = new DelegatedHint(target, tokens.First.Value, tokens.Last.Value, oldestAt);
        return await send(delegates[partition % delegates.Length], hint, cancellation).ConfigureAwait(false) switch
        {
            ReplicaStored => new ExchangeReport { Outcome = ExchangeOutcome.Mended },
            ReplicaRefusal refusal => Failed(refusal.Reason, refusal.Detail),
            var reply => Failed(RefusalReason.NotComparable, $"unexpected response {reply.GetType().Name}"),
        };
    }
}
