namespace AkkaKv.Node;

/// <summary>The result of storing a chunk, or of comparing it with the cluster.</summary>
/// <param name="Chunk">The rows that were stored or compared.</param>
/// <param name="Existing">The keys that already had a value. A restore with the overwrite option does not look for them.</param>
internal sealed record ChunkOutcome(RestoreChunk Chunk, IReadOnlyList<ExistingKey> Existing)
{
    /// <summary>The names of the owners that were down, and have got a range hint instead of the rows.</summary>
    public IReadOnlyList<string> HintedNodes { get; init; } = [];
}
