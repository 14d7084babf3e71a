using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>What a coordinator knows about a lease beyond its register, for one request.</summary>
/// <param name="RemainingMilliseconds">How long the current holder may still hold the lease; 0 if it is free or has expired.</param>
/// <param name="IsAgeUnknown">True if this process did not see the last renewal, and so counts from its first read of the lease.</param>
/// <param name="WaitersAhead">The number of waiters that get the lease before the caller.</param>
/// <param name="MinimumToken">The lowest fencing token for a new holder.</param>
internal readonly record struct LeaseTerms(long RemainingMilliseconds, bool IsAgeUnknown, int WaitersAhead, ulong MinimumToken);

/// <summary>Decides when a lease may go to a new holder (<see cref="LeaseTimers"/>), and to which (<see cref="LeaseQueues"/>).</summary>
/// <remarks>It also keeps other writes from replacing a lease that may still be held. Only a delete can break one.</remarks>
/// <param name="minimumToken">The lowest fencing token for a new holder.</param>
internal sealed class LeaseArbiter(ulong minimumToken)
{
    private readonly LeaseTimers _watch = new();
    private readonly LeaseQueues _queues = new();

    /// <summary>Applies a request to a register that is about to be proposed.</summary>
    /// <param name="rowKey">The row key.</param>
    /// <param name="call">The request.</param>
    /// <param name="held">The register before the request.</param>
    /// <param name="wallTime">Unix time in milliseconds.</param>
    /// <param name="now">Monotonic milliseconds.</param>
    public (Register Next, ClientReply Reply) Apply(byte[] rowKey, RegisterCall call, Register held, long wallTime, long now)
    {
        var remaining = _watch.LeftOf(rowKey, held, now);
        var terms = call.Request is Acquire acquire
            ? new LeaseTerms(remaining, _watch.IsAgeUnknown(rowKey), _queues.WaitersAhead(rowKey, acquire, now), minimumToken)
            : new LeaseTerms(remaining, remaining > 0 && _watch.IsAgeUnknown(rowKey), WaitersAhead: 0, minimumToken);
        var (next, reply) = call.Apply(held, wallTime, terms);
        if (remaining > 0 && StoresValue(call.Request, held, next)) return Reject(call, held, wallTime, terms);
        _watch.Proposed(rowKey, next, now);
        return (next, reply);
    }

    /// <summary>Updates the key's queue only after consensus, so that no waiter loses its place to a failed round.</summary>
    public void Decided(byte[] rowKey, ClientRequest request, ClientReply reply, long now) => _queues.Record(rowKey, request, reply, now);

    /// <inheritdoc cref="LeaseQueues.IsCompeting"/>
    public bool IsCompeting(byte[] rowKey, Acquire rejected) => _queues.IsCompeting(rowKey, rejected);

    /// <summary>Forgets a rejected attempt, so that running it again does not count as a second poll of the same holder.</summary>
    public void Withdraw(byte[] rowKey, Acquire rejected) => _queues.Withdraw(rowKey, rejected.Holder);

    /// <summary>True if a request has replaced a lease with a value, or staged one. That would keep all later holders out.</summary>
    private static bool StoresValue(ClientRequest request, Register lease, Register next) => request switch
    {
        Put => next.Lease is null,
        StageIntent => next.Intent is { Value: not null } intent && intent.StagedBy != lease.Intent?.StagedBy,
        _ => false,
    };

    /// <summary>Rejects a write of a held lease's key. The register remembers that if another attempt may still arrive.</summary>
    private static (Register Next, ClientReply Reply) Reject(RegisterCall call, Register held, long wallTime, LeaseTerms terms)
    {
        if (call.Request is not Put { WriteId: { } id }) return (held, LeaseHeld.InTransaction(call.Request.Key));
        var rejected = held.Remembering(id, new RegisterResponse(IsMade: false, held.Revision) { IsHeld = true }, wallTime);
        var reply = call.Apply(rejected, wallTime, terms).Answer;
        return (call.IsRepeated ? rejected : held, reply);
    }
}
