using AkkaKv.Node;

namespace AkkaKv.Cli;

/// <summary>The sums of the <see cref="RestoreChunkResponse"/>s so far.</summary>
internal sealed record RestoreTotals
{
    public long Keys { get; init; }

    /// <summary>The size of the entries.</summary>
    public long Bytes { get; init; }

    public long Expired { get; init; }

    public long Locks { get; init; }

    public long Existing { get; init; }

    public long Conflicts { get; init; }

    public string? ConflictingKey { get; init; }

    public RestoreTotals Add(RestoreChunkResponse chunk, int bytes) => new()
    {
        Keys = Keys + chunk.Keys,
        Bytes = Bytes + bytes,
        Expired = Expired + chunk.Expired,
        Locks = Locks + chunk.Locks,
        Existing = Existing + chunk.Existing,
        Conflicts = Conflicts + chunk.Conflicts,
        ConflictingKey = ConflictingKey ?? chunk.ConflictingKey,
    };
}
