using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>The memory of one large <see cref="Transact"/> request, from before it is received until it has ended. Thread-safe.</summary>
/// <remarks>
/// The connection and the transaction each hold a reference, because either can end first. The account is separate from that of small
/// requests, so that those keep their reserve.
/// </remarks>
internal sealed class TransactMemory(MemoryAccountant accountant) : IDisposable
{
    /// <summary>The objects of a decoded condition or operation, and of its result.</summary>
    private const int EntryBytes = 256;

    private const long LargestBytes = TransactionLimits.MaximumRequestBytes + (2L * Transact.MaximumOperations * EntryBytes);

    private readonly MemoryAccount _account = accountant.Open("large-transaction-requests", Math.Max(LargestBytes, accountant.Limit / 2));
    private readonly Lock _gate = new();
    private int _references = 1;
    private long _bytes;

    public static Overloaded Scarce { get; } = Overloaded.Of(OverloadReason.Memory, 1_000);

    /// <summary>Grows the reservation to cover a request of this size. Returns false if the node has no room.</summary>
    public bool TryCover(long requestBytes, int entries = 0)
    {
        lock (_gate)
        {
            Invariant.Assert(_references > 0);
            var missing = requestBytes + ((long)entries * EntryBytes) - _bytes;
            if (missing <= 0) return true;
            if (!_account.TryTake(missing, _bytes)) return false;
            _bytes += missing;
            return true;
        }
    }

    /// <summary>Adds a reference, which needs its own <see cref="Dispose"/>. If there was none, the reservation starts empty.</summary>
    public TransactMemory Retain()
    {
        lock (_gate) _references++;
        return this;
    }

    public void Dispose()
    {
        lock (_gate)
        {
            _references--;
            if (_references > 0) return;
            _account.Return(_bytes);
            _bytes = 0;
        }
    }
}
