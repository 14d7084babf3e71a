namespace AkkaKv.Node;

/// <summary>A backup's request for a token range.</summary>
/// <param name="Range">The tokens.</param>
/// <param name="Snapshot">The backup's snapshot. The response counts only if that still exists afterward.</param>
/// <param name="Known">The states of the caller's previous backup in that range, in token order.</param>
internal sealed record ExportRequest(TokenRange Range, ulong Snapshot, TokenState[] Known)
{
    /// <summary>True if the response must end with the states that have changed.</summary>
    public bool WantsStates { get; init; }

    /// <summary>If set, the response has no rows, but is an <see cref="ExportedHashes"/> with at most this many tree nodes.</summary>
    public int? HashedNodes { get; init; }

    /// <summary>Null for a complete backup.</summary>
    public LocalExport? Local { get; init; }
}
