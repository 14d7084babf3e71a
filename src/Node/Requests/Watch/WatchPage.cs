using System.Collections.Immutable;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Identifies a page of a topic's keys. Compares by content.</summary>
/// <param name="From">The inclusive lower bound; empty for the first page.</param>
/// <param name="Since">For a replay, limits the page to the keys that have changed since this token; null for a listing.</param>
internal readonly record struct PageQuery(ReadOnlyMemory<byte> From, PrefixToken? Since)
{
    public bool Equals(PageQuery other) => From.Span.SequenceEqual(other.From.Span) && Positions.SequenceEqual(other.Positions);

    public override int GetHashCode() => Positions.Aggregate(KeyComparer.Instance.GetHashCode(From), HashCode.Combine);

    private ImmutableArray<long> Positions => Since?.Positions ?? [];
}

/// <summary>The current states of consecutive keys of a topic.</summary>
/// <param name="keys">The keys. Those of a prefix's listing all have a value.</param>
/// <param name="next">The start of the next page; empty if this is the last.</param>
internal sealed class WatchPage(IReadOnlyList<ResolvedKey> keys, ReadOnlyMemory<byte> next)
{
    private ImmutableArray<WatchEvent>? _events;
    private ImmutableArray<WatchEvent>? _eventsWithoutValues;

    public IReadOnlyList<ResolvedKey> Keys => keys;

    public ReadOnlyMemory<byte> Next => next;

    public bool IsLast => next.IsEmpty;

    /// <summary>Set if the page could not be read.</summary>
    public RequestFailure? Failure { get; init; }

    /// <summary>True if a member no longer has the changes that a replay needs.</summary>
    public bool IsExpired { get; init; }

    public ImmutableArray<WatchEvent> ToEvents(bool omitsValues) => omitsValues
        ? _eventsWithoutValues ??= [.. keys.Select(key => key.ToEvent(omitsValues))]
        : _events ??= [.. keys.Select(key => key.ToEvent(omitsValues))];
}
