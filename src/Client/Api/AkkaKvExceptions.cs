using AkkaKv.Protocol;

namespace AkkaKv;

/// <summary>
/// Too few replicas are reachable, the cluster is overloaded or full, or the user is at its rate limit. Nothing was written. Try again
/// after <see cref="RetryAfter"/>.
/// </summary>
/// <param name="failure">The failure.</param>
/// <param name="key">The key; null if the request had none.</param>
public sealed class AkkaKvUnavailableException(RequestFailure failure, string? key = null) : AkkaKvException(failure, key)
{
    /// <summary>How long to wait before retrying.</summary>
    public TimeSpan RetryAfter => (Failure as Overloaded)?.RetryAfter ?? (Failure as RateLimited)?.RetryAfter ?? TimeSpan.FromSeconds(1);
}

/// <summary>The key has changed since it was read. Nothing was written. Read the key again before retrying.</summary>
/// <param name="failure">The failure.</param>
/// <param name="key">The key; null if the request had none.</param>
public sealed class AkkaKvPreconditionException(RequestFailure failure, string? key = null) : AkkaKvException(failure, key)
{
    /// <summary>The key's current <c>ETag</c>; empty if it has no value.</summary>
    public string ETag => Failure switch
    {
        PreconditionFailed failed => failed.ETag,
        VersionMismatch mismatch => mismatch.ETag,
        _ => "",
    };
}

/// <summary>
/// The login is missing or wrong (<see cref="Unauthorized"/>), or the user lacks a right (<see cref="Forbidden"/>). Nothing was written,
/// and retrying does not help.
/// </summary>
/// <param name="failure">The failure.</param>
/// <param name="key">The key; null if the request had none.</param>
public sealed class AkkaKvAccessException(RequestFailure failure, string? key = null) : AkkaKvException(failure, key);

/// <summary>The request timed out. A write may have taken effect, or may do so later.</summary>
/// <param name="failure">The failure.</param>
/// <param name="key">The key; null if the request had none.</param>
/// <param name="repetition">The write to retry.</param>
public sealed class AkkaKvTimeoutException(RequestFailure failure, string? key = null, WriteRequest? repetition = null)
    : AkkaKvException(failure, key)
{
    /// <summary>
    /// The write to retry with <see cref="IAkkaKvClient.SendAsync"/>; null for a read. Retrying it is idempotent.
    /// </summary>
    public WriteRequest? Repetition { get; } = repetition;

    /// <summary>
    /// The transaction whose outcome is unknown; otherwise null. If sent within <see cref="Transact.RetryWindow"/>, it takes effect once.
    /// </summary>
    public Transact? Transaction { get; init; }
}
