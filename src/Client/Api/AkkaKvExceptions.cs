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

/// <summary>
/// The key has different concurrent values (siblings), and the requested type cannot merge them. Nothing was written. Merge
/// <see cref="Siblings"/>, and put the result with <see cref="Context"/>.
/// </summary>
public sealed class AkkaKvSiblingsException : AkkaKvException
{
    internal AkkaKvSiblingsException(RequestFailure failure, string key, IReadOnlyList<object?> siblings, ReadOnlyMemory<byte> context)
        : base(failure, key)
    {
        Siblings = siblings;
        Context = context;
    }

    /// <summary>The values, oldest first, as the requested type. Those of a read of a counter, set or map are byte arrays.</summary>
    public IReadOnlyList<object?> Siblings { get; }

    /// <summary>As <see cref="AkkaKvWriteOptions.Context"/>, makes a write replace exactly these values.</summary>
    public ReadOnlyMemory<byte> Context { get; }
}

/// <summary>The request timed out. A write may have taken effect, or may do so later.</summary>
/// <param name="failure">The failure.</param>
/// <param name="key">The key; null if the request had none.</param>
/// <param name="retry">The write or transaction to retry.</param>
public sealed class AkkaKvTimeoutException(RequestFailure failure, string? key = null, IClientRequest? retry = null)
    : AkkaKvException(failure, key)
{
    /// <summary>
    /// The write or transaction, marked so that it takes effect only once; null if nothing was being written. To send it, call
    /// <see cref="AkkaKvClientExtensions.RetryAsync"/>. Actors get the same request as <see cref="RequestTimeout.Retry"/>.
    /// </summary>
    public IClientRequest? Retry { get; } = retry;
}
