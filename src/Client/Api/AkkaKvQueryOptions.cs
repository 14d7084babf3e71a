using AkkaKv.Protocol;

namespace AkkaKv;

/// <summary>Options for queries of an index. Immutable.</summary>
public sealed class AkkaKvQueryOptions
{
    /// <summary>The maximum number of entries to return, at least 1; null for all.</summary>
    public int? Limit { get; init; }

    /// <summary>Continues an earlier query with the same condition at its <see cref="AkkaKvQuery{T}.NextCursor"/>.</summary>
    public ReadOnlyMemory<byte> Cursor { get; init; }

    /// <summary>
    /// True to return the reachable results instead of failing if a partition lacks its quorum. Check
    /// <see cref="AkkaKvQuery{T}.IsIncomplete"/> afterward.
    /// </summary>
    public bool AllowIncomplete { get; init; }

    /// <summary>R: the number of owners of each key that must respond. Defaults to the read quorum (strong keys: a majority).</summary>
    /// <value>A level from <see cref="AkkaKvConsistency"/>.</value>
    public Consistency Consistency { get; init; }

    /// <summary>How long each page may take with its retries, at most 60 s; null for <see cref="AkkaKvOptions.Timeout"/>.</summary>
    public TimeSpan? Timeout { get; init; }
}
