namespace AkkaKv.Protocol;

/// <summary>
/// Acquires or renews the lease on a strong key, which gives one holder exclusive ownership for a limited time. The response is
/// <see cref="Acquired"/>, <see cref="LeaseHeld"/> or another <see cref="RequestFailure"/>. Applications should use
/// <c>AkkaKvLeaseExtensions</c>, which renews leases automatically.
/// </summary>
/// <remarks>
/// The holder measures the duration on a monotonic clock, from when it first sent the request. No other caller can acquire the lease before
/// that time has elapsed. Resending the request renews the lease.
/// </remarks>
public sealed record Acquire : WriteRequest
{
    /// <summary>The content type that marks a lease in a scan. Backups skip such rows: a lease cannot be restored as a value.</summary>
    public const string ListedContentType = "text/vnd.akkakv.lease";

    /// <summary>Creates a request for a binary key.</summary>
    [System.Diagnostics.CodeAnalysis.SetsRequiredMembers]
    public Acquire(ReadOnlyMemory<byte> key, Guid holder, TimeSpan duration)
    {
        Key = key;
        Holder = holder;
        Duration = duration;
    }

    /// <summary>Creates a request for a key encoded as UTF-8.</summary>
    [System.Diagnostics.CodeAnalysis.SetsRequiredMembers]
    public Acquire(string key, Guid holder, TimeSpan duration)
        : this(Utf8(key), holder, duration)
    {
    }

    /// <summary>The caller's holder ID. Generate a random one for each lease.</summary>
    public Guid Holder { get; init; }

    /// <summary>The lease duration, from 100 ms to 1 day.</summary>
    public TimeSpan Duration { get; init; }

    /// <summary>The holder's display name, at most 256 characters. It is the key's value while the lease is held.</summary>
    public string Name { get; init => field = UnicodeText.Checked(value, "name"); } = "";

    /// <summary>If set, renews the lease only if it still has this token. Use 0 to acquire a free lease.</summary>
    public long FencingToken { get; init; }

    /// <summary>
    /// True to join the key's queue if the lease is held. The caller keeps its place while it resends the request within 3 s. It leaves the
    /// queue with a last attempt without this flag, or with a <see cref="Release"/>.
    /// </summary>
    public bool IsWaiting { get; init; }
}

/// <summary>
/// Releases the holder's lease. The response is <see cref="Deleted"/>, even if the lease was free, or a <see cref="RequestFailure"/>.
/// </summary>
public sealed record Release : WriteRequest
{
    /// <summary>Creates a request for a binary key.</summary>
    [System.Diagnostics.CodeAnalysis.SetsRequiredMembers]
    public Release(ReadOnlyMemory<byte> key, Guid holder)
    {
        Key = key;
        Holder = holder;
    }

    /// <summary>Creates a request for a key encoded as UTF-8.</summary>
    [System.Diagnostics.CodeAnalysis.SetsRequiredMembers]
    public Release(string key, Guid holder)
        : this(Utf8(key), holder)
    {
    }

    /// <summary>The holder ID that acquired the lease.</summary>
    public Guid Holder { get; init; }
}

/// <summary>The lease was acquired or renewed.</summary>
/// <param name="FencingToken">Greater than the token of every earlier holder. Renewals do not change it.</param>
/// <param name="Context">The context of the key after the change.</param>
/// <param name="ETag">The key's <c>ETag</c> after the change.</param>
/// <param name="Version">The key's version after the change.</param>
public sealed record Acquired(long FencingToken, ReadOnlyMemory<byte> Context, string ETag, string Version)
    : WriteDone(Context, ETag, Version);

/// <summary>
/// Another caller holds the lease, or is ahead in the queue. Nothing was written. A put of a held lease's key also gets this response.
/// </summary>
/// <param name="Name">The holder's name.</param>
/// <param name="RunsOutIn">The maximum time until the lease expires, unless its holder renews it.</param>
public sealed record LeaseHeld(string Name, TimeSpan RunsOutIn) : RequestFailure
{
    /// <summary>The number of waiters that get the lease before this caller.</summary>
    public int WaitersAhead { get; init; }

    /// <summary>True if the node missed the last renewal, for example after a restart or failover, and waits the full duration.</summary>
    public bool IsAgeUnknown { get; init; }

    /// <inheritdoc/>
    public override string Message =>
        $"{(Name.Length == 0 ? "Another caller" : Name)} has the lease, "
        + Text($"which expires within {Math.Ceiling(RunsOutIn.TotalSeconds):0} s unless it is renewed. ")
        + (IsAgeUnknown ? "It may be abandoned: after a restart or failover, its duration counts from the first request for it. " : "")
        + (WaitersAhead > 0 ? Text($"Waiters ahead in the queue: {WaitersAhead}. ") : "")
        + "Try again later.";

    /// <summary>
    /// The failure of a transaction that stores a value in a held lease's key. A <see cref="LeaseHeld"/> would claim that no other attempt
    /// of the transaction can take effect.
    /// </summary>
    internal static BadRequest InTransaction(ReadOnlyMemory<byte> key) => new(
        $"Nothing was changed, because {TransactionEvaluator.Describe(key)} is a held lock. Use another key, or release the lock first.");
}
