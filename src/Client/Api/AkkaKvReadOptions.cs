using AkkaKv.Protocol;

namespace AkkaKv;

/// <summary>Options for reads. Immutable, so an instance can be shared by all requests.</summary>
public sealed class AkkaKvReadOptions
{
    /// <summary>R: the number of replicas that must respond. Defaults to the cluster's read quorum.</summary>
    /// <value>A level from <see cref="AkkaKvConsistency"/>.</value>
    public Consistency Consistency { get; init; }

    /// <summary>True to require a strict quorum: only the key's owners count, not fallback nodes.</summary>
    public bool IsStrict { get; init; }

    /// <summary>How long the read may take, at most 60 s; null for <see cref="AkkaKvOptions.Timeout"/>.</summary>
    public TimeSpan? Timeout { get; init; }

    /// <summary>The context from an earlier response for this key. The read returns data that is at least as recent.</summary>
    public ReadOnlyMemory<byte> Context { get; init; }
}
