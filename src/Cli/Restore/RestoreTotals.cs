using System.Collections.Immutable;
using System.Text;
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

    /// <summary>The keys, in base64, that count as <see cref="Conflicts"/> until their elements have been compared.</summary>
    public ImmutableList<string> Undecided { get; init; } = [];

    /// <summary>The keys, in base64, that were undecided and have the same elements as in the backup.</summary>
    public ImmutableHashSet<string> EqualCollections { get; init; } = [];

    public long Collections { get; init; }

    public long ExistingCollections { get; init; }

    public long Damaged { get; init; }

    /// <inheritdoc cref="RestoreChunkResponse.HintedNodes"/>
    public ImmutableSortedSet<string> HintedNodes { get; init; } = ImmutableSortedSet.Create<string>(StringComparer.Ordinal);

    public RestoreTotals Add(RestoreChunkResponse chunk, int bytes) => new()
    {
        Keys = Keys + chunk.Keys,
        Bytes = Bytes + bytes,
        Expired = Expired + chunk.Expired,
        Locks = Locks + chunk.Locks,
        Existing = Existing + chunk.Existing,
        Conflicts = Conflicts + chunk.Conflicts,
        ConflictingKey = ConflictingKey ?? (chunk.Conflicts > (chunk.Undecided64?.Count ?? 0) ? chunk.ConflictingKey : null),
        Undecided = Undecided.AddRange(chunk.Undecided64 ?? []),
        Collections = Collections + chunk.Collections,
        ExistingCollections = ExistingCollections + chunk.ExistingCollections,
        Damaged = Damaged + chunk.Damaged,
        HintedNodes = HintedNodes.Union(chunk.HintedNodes ?? []),
    };

    /// <summary>Adds the entries that an earlier run has stored.</summary>
    public RestoreTotals With(RestoreTotals stored) => this with
    {
        Keys = Keys + stored.Keys,
        Bytes = Bytes + stored.Bytes,
        Existing = Existing + stored.Existing,
        Collections = Collections + stored.Collections,
    };

    /// <summary>Turns the totals of a comparison into those of a restore that skips the existing keys.</summary>
    public RestoreTotals WithoutExisting() =>
        this with { Keys = Keys - Existing, Collections = Collections - ExistingCollections, ExistingCollections = 0 };

    /// <summary>Settles the <see cref="Undecided"/> keys, of which the given ones are no conflicts.</summary>
    public RestoreTotals Decided(ImmutableHashSet<string> equal)
    {
        var different = Undecided.Where(key => !equal.Contains(key)).Select(key => Encoding.UTF8.GetString(Convert.FromBase64String(key)));
        return this with
        {
            Conflicts = Conflicts - equal.Count,
            ConflictingKey = ConflictingKey ?? different.FirstOrDefault(),
            Undecided = [],
            EqualCollections = equal,
        };
    }
}
