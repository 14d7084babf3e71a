using AkkaKv.Protocol;

namespace AkkaKv.Testing;

/// <summary>The queues of a replica's lock waiters.</summary>
/// <remarks>
/// Unlike on a node, a caller that does not wait never takes a place. Such a place would keep the lock from waiters until it expired, which
/// never happens on a clock that a test has stopped.
/// </remarks>
internal sealed class MemoryWaiters(TimeProvider time)
{
    private readonly LeaseQueues _queues = new();
    private readonly long _started = time.GetTimestamp();

    private long Now => (long)time.GetElapsedTime(_started).TotalMilliseconds;

    /// <summary>The number of waiters that get the lease before this caller.</summary>
    public int Ahead(Acquire request) => _queues.WaitersAhead(request.Key.ToArray(), request, Now);

    /// <summary>Updates the key's queue with the outcome of a request, and returns that outcome.</summary>
    public ClientReply Record(ClientRequest request, ClientReply reply)
    {
        if (request is Acquire { IsWaiting: false } attempt) _queues.Withdraw(request.Key.ToArray(), attempt.Holder);
        else _queues.Record(request.Key.ToArray(), request, reply, Now);
        return reply;
    }
}
