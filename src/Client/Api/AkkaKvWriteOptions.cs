using AkkaKv.Protocol;

namespace AkkaKv;

/// <summary>Options for writes. Immutable, so an instance can be shared by all requests.</summary>
public sealed class AkkaKvWriteOptions
{
    /// <summary>Time until the value expires, from 1 ms to 36,500 days; null for never.</summary>
    /// <remarks>An existing counter keeps its expiry, unless <see cref="ExtendsExpiry"/> is set.</remarks>
    public TimeSpan? TimeToLive { get; init; }

    /// <summary>True to start a counter's <see cref="TimeToLive"/> again with each increment, as every other write does.</summary>
    public bool ExtendsExpiry { get; init; }

    /// <summary>
    /// Writes only if the key still has this <see cref="AkkaKvEntry{T}.ETag"/>; an empty string requires that the key has no value.
    /// Otherwise the write throws <see cref="AkkaKvPreconditionException"/>.
    /// </summary>
    public string? IfMatch { get; init; }

    /// <summary>
    /// The context from an earlier response for this key. The write replaces exactly the versions that were read or written then.
    /// </summary>
    public ReadOnlyMemory<byte> Context { get; init; }

    /// <summary>W: the number of replicas that must sync the write to disk. Defaults to the cluster's write quorum.</summary>
    /// <value>A level from <see cref="AkkaKvConsistency"/>.</value>
    public Consistency Consistency { get; init; }

    /// <summary>True to require a strict quorum: only the key's owners count, not fallback nodes.</summary>
    public bool IsStrict { get; init; }

    /// <summary>How long the write may take, at most 60 s; null for <see cref="AkkaKvOptions.Timeout"/>.</summary>
    public TimeSpan? Timeout { get; init; }
}
