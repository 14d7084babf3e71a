namespace AkkaKv.Protocol;

/// <summary>One attempt to extend a cache entry, shared by all reads that it covers. Thread-safe.</summary>
/// <param name="readAt">When the entry was read.</param>
/// <param name="until">The expiration that the read calls for.</param>
internal sealed class PendingRewrite(long readAt, long until)
{
    private readonly TaskCompletionSource<RequestFailure?> _outcome = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly Lock _gate = new();
    private long _readAt = readAt;
    private long _until = until;

    /// <summary>The times that the entry has if the attempt succeeds; null while the attempt is queued.</summary>
    private CacheEntry? _planned;

    /// <summary>The time of the latest read.</summary>
    public long ReadAt => Volatile.Read(ref _readAt);

    /// <summary>When the entry expires even if it is extended.</summary>
    public long Until => Volatile.Read(ref _until);

    /// <summary>The attempt's failure; null if the entry has been extended, replaced or removed.</summary>
    public Task<RequestFailure?> Outcome => _outcome.Task;

    /// <summary>Adds a read. Returns false if the attempt has started and does not extend this entry far enough.</summary>
    public bool TryJoin(CacheEntry entry, long now)
    {
        lock (_gate)
        {
            if (_planned is { } planned && (planned.SetAt != entry.SetAt || planned.NeedsTouch(now))) return false;
            Volatile.Write(ref _readAt, Math.Max(_readAt, now));
            Volatile.Write(ref _until, Math.Max(_until, entry.Touched(now).Until));
            return true;
        }
    }

    /// <summary>Returns the entry to write; null if the stored one already lasts long enough.</summary>
    public CacheEntry? Plan(CacheEntry stored)
    {
        lock (_gate)
        {
            CacheEntry? extended = stored.NeedsTouch(_readAt) ? stored.Touched(_readAt) : null;
            _planned = (extended ?? stored) with { Value = default };
            return extended;
        }
    }

    public void Complete(RequestFailure? failure) => _outcome.SetResult(failure);
}
