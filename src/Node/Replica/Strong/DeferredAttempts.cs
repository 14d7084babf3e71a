using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Delays the rejection of competing one-off attempts on a lease, and runs them again if it is released meanwhile.</summary>
/// <remarks>
/// Callers that poll with a new holder ID each time cannot keep a place in the queue. One that releases the lease and acquires it again at
/// once would win every time, because the lease is hardly ever free. A deferred attempt runs before that caller has even learned of its
/// release. The lease is never reserved for a caller that has left.
/// </remarks>
internal sealed class DeferredAttempts(RegisterCoordinator coordinator)
{
    /// <summary>The longest delay of a rejection.</summary>
    public const long DelayMilliseconds = 250;

    /// <summary>Deferred attempts count as requests in flight, so further ones are rejected at once.</summary>
    private const int Limit = 64;

    /// <summary>The attempts for all keys, the oldest first.</summary>
    private readonly List<Attempt> _attempts = [];

    /// <summary>Returns false if the caller must send the response now.</summary>
    public bool TryDefer(byte[] rowKey, RegisterCall call, ClientReply reply)
    {
        // The register has recorded the rejection of a retry, so running it again would change nothing.
        if (call.Request is not Acquire { WriteId.IsRetry: false } acquire) return false;
        var wasDeferred = Forget(call);
        if (wasDeferred || reply is not LeaseHeld rejection || call.IsOver || _attempts.Count == Limit) return false;
        if (!coordinator.Leases.IsCompeting(rowKey, acquire)) return false;

        Defer(new Attempt(rowKey, call, acquire, rejection));
        return true;
    }

    /// <summary>Call it for each decided request. Returns the attempts that must run next, because it has freed the lease.</summary>
    public IReadOnlyList<RegisterCall> OnDecided(byte[] rowKey, ClientRequest request, ClientReply reply)
    {
        if (_attempts.Count == 0 || request is not (Release or Delete)) return [];
        var resumed = new List<RegisterCall>();
        foreach (var attempt in WaitingFor(rowKey))
        {
            if (request is Release release && release.Holder == attempt.Request.Holder)
            {
                // The caller has canceled its attempt.
                Reject(attempt);
            }
            else if (reply is Deleted)
            {
                attempt.IsResumed = true;
                coordinator.Leases.Withdraw(rowKey, attempt.Request);
                resumed.Add(attempt.Call);
            }
        }

        return resumed;
    }

    private void Defer(Attempt attempt)
    {
        _attempts.Add(attempt);
        var delay = Math.Min(DelayMilliseconds, (attempt.Call.Deadline!.Value - coordinator.Now) / 2);
        coordinator.After(delay, () => Reject(attempt));
    }

    private List<Attempt> WaitingFor(byte[] rowKey) =>
        _attempts.FindAll(attempt => !attempt.IsResumed && attempt.RowKey.AsSpan().SequenceEqual(rowKey));

    private bool Forget(RegisterCall call) => _attempts.RemoveAll(attempt => attempt.Call == call) > 0;

    private void Reject(Attempt attempt)
    {
        if (_attempts.Remove(attempt) && !attempt.IsResumed) attempt.Call.Respond(attempt.Rejection);
    }

    private sealed record Attempt(byte[] RowKey, RegisterCall Call, Acquire Request, LeaseHeld Rejection)
    {
        /// <summary>True once the proposer has the request again, so that its earlier rejection is obsolete.</summary>
        public bool IsResumed { get; set; }
    }
}
