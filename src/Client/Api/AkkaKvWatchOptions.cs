namespace AkkaKv;

/// <summary>Where the watch of a prefix starts. By default, it reports only later changes. Immutable.</summary>
public sealed class AkkaKvWatchOptions
{
    /// <summary>True to receive the existing keys first. Ignored if <see cref="ResumeToken"/> is set.</summary>
    public bool IncludesExisting { get; init; }

    /// <summary>Continues an earlier watch of the same prefix from its <see cref="AkkaKvChange{T}.ResumeToken"/>.</summary>
    public string? ResumeToken { get; init; }
}
