namespace AkkaKv.Protocol;

/// <summary>
/// Takes the lease of a strong key, or renews it: for a time, one holder has it. Answered by <see cref="Acquired"/>, <see cref="LeaseHeld"/> or
/// another <see cref="RequestFailure"/>. Programs use <c>AkkaKvLeaseExtensions</c>, which also renew it in time.
/// </summary>
/// <remarks>
/// The holder counts the duration from the moment when it first sent the request, by a monotonic clock. Nobody else gets the lease earlier.
/// Sent again, the request renews the lease.
/// </remarks>
public sealed record Acquire : WriteRequest
{
    /// <summary>The content type that marks a lease in a scan. Backups skip such rows: a lease cannot be restored as a value.</summary>
    public const string ListedContentType = "text/vnd.akkakv.lease";

    /// <summary>Takes or renews a lease.</summary>
    [System.Diagnostics.CodeAnalysis.SetsRequiredMembers]
    public Acquire(ReadOnlyMemory<byte> key, Guid holder, TimeSpan duration)
    {
        Key = key;
        Holder = holder;
        Duration = duration;
    }

    /// <summary>Takes or renews the lease of a key given as text.</summary>
    [System.Diagnostics.CodeAnalysis.SetsRequiredMembers]
    public Acquire(string key, Guid holder, TimeSpan duration)
        : this(Utf8(key), holder, duration)
    {
    }

    /// <summary>Who asks: random bits, new for each lease.</summary>
    public Guid Holder { get; init; }

    /// <summary>How long the lease lasts, 100 ms to a day.</summary>
    public TimeSpan Duration { get; init; }

    /// <summary>The holder's name for people, at most 256 characters. It is the key's value while the lease lasts.</summary>
    public string Name { get; init => field = UnicodeText.Checked(value, "name"); } = "";

    /// <summary>To renew a lease only if it is still the one with this token; 0 to take it if it is free.</summary>
    public long FencingToken { get; init; }

    /// <summary>
    /// True to join the key's queue if the lease is held. The caller keeps its place while it resends the request within 3 s. It leaves the
    /// queue with a last attempt without this flag, or with a <see cref="Release"/>.
    /// </summary>
    public bool IsWaiting { get; init; }
}

/// <summary>Ends a lease, if the holder has it. Answered by <see cref="Deleted"/>, also if nobody has it, or by a <see cref="RequestFailure"/>.</summary>
public sealed record Release : WriteRequest
{
    /// <summary>Ends the lease of a holder.</summary>
    [System.Diagnostics.CodeAnalysis.SetsRequiredMembers]
    public Release(ReadOnlyMemory<byte> key, Guid holder)
    {
        Key = key;
        Holder = holder;
    }

    /// <summary>Ends the lease of a holder, of a key given as text.</summary>
    [System.Diagnostics.CodeAnalysis.SetsRequiredMembers]
    public Release(string key, Guid holder)
        : this(Utf8(key), holder)
    {
    }

    /// <summary>Who has the lease.</summary>
    public Guid Holder { get; init; }
}

/// <summary>The holder has the lease.</summary>
/// <param name="FencingToken">Higher than that of every earlier holder, and the same when the lease is renewed.</param>
/// <param name="Context">The context of the key after the change.</param>
/// <param name="ETag">The key's <c>ETag</c> after the change.</param>
/// <param name="Version">The key's version after the change.</param>
public sealed record Acquired(long FencingToken, ReadOnlyMemory<byte> Context, string ETag, string Version) : WriteDone(Context, ETag, Version);

/// <summary>Another caller holds the lease, or is ahead in the queue. Nothing was written.</summary>
/// <param name="Name">The holder's name.</param>
/// <param name="RunsOutIn">When the lease is free at the latest, unless its holder renews it.</param>
public sealed record LeaseHeld(string Name, TimeSpan RunsOutIn) : RequestFailure
{
    /// <summary>The number of waiters that get the lease before this caller.</summary>
    public int WaitersAhead { get; init; }

    /// <summary>True if the node did not see the last renewal, as after a restart or failover, and so waits for the full duration.</summary>
    public bool IsAgeUnknown { get; init; }

    /// <inheritdoc/>
    public override string Message =>
        Text($"{(Name.Length == 0 ? "Another holder" : Name)} has the lease, for up to {Math.Ceiling(RunsOutIn.TotalSeconds):0} s more. ")
        + (IsAgeUnknown ? "It may be abandoned: after a restart or failover, its duration counts from the first request for it. " : "")
        + (WaitersAhead > 0 ? Text($"Waiters ahead in the queue: {WaitersAhead}. ") : "")
        + "Try again later.";
}
