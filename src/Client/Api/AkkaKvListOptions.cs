using AkkaKv.Protocol;

namespace AkkaKv;

/// <summary>Options for ordered listings. Keys and bounds are compared as UTF-8 bytes. Immutable.</summary>
/// <remarks>A bound is a whole key. The listing fails if a bound does not begin with its prefix.</remarks>
public sealed class AkkaKvListOptions
{
    /// <summary>Starts at this key (inclusive); null for no lower bound.</summary>
    public string? From { get; init; }

    /// <summary>Starts after this key (exclusive). To continue an earlier listing, pass its last key.</summary>
    public string? After { get; init; }

    /// <summary>Stops before this key (exclusive); null for no upper bound.</summary>
    public string? Until { get; init; }

    /// <summary>The maximum number of keys to return, at least 1; null for all.</summary>
    public int? Limit { get; init; }

    /// <summary>R: the number of owners of each key that must respond. Defaults to the cluster's read quorum.</summary>
    /// <value>A level from <see cref="AkkaKvConsistency"/>.</value>
    public Consistency Consistency { get; init; }

    /// <summary>How long each page may take with its retries, at most 60 s; null for <see cref="AkkaKvOptions.Timeout"/>.</summary>
    public TimeSpan? Timeout { get; init; }
}
