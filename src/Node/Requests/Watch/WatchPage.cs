using System.Collections.Immutable;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Identifies a page of a topic's keys. Callers whose queries are equal can share a read.</summary>
internal abstract record PageQuery
{
    /// <summary>The keys of a prefix that the page can have.</summary>
    public KeyPart Part { get; init; }
}

/// <summary>A page of the existing keys.</summary>
/// <param name="From">The inclusive lower bound; empty for the first page.</param>
internal sealed record Listing(ReadOnlyMemory<byte> From) : PageQuery
{
    /// <summary>Also reads the keys whose values have expired since this Unix time, in milliseconds; null for none.</summary>
    public long? ExpiredSince { get; init; }

    public bool Equals(Listing? other) =>
        other is not null && From.Span.SequenceEqual(other.From.Span) && (Part, ExpiredSince) == (other.Part, other.ExpiredSince);

    public override int GetHashCode() => KeyComparer.Instance.GetHashCode(From);
}

/// <summary>A page of the keys whose values have expired in a period, in the order of a feed's <see cref="ExpiryIndex"/>.</summary>
/// <param name="Index">The index.</param>
/// <param name="Since">The start of the period, in Unix milliseconds.</param>
/// <param name="Until">Its inclusive end, which has passed.</param>
internal sealed record Expirations(FieldIndex Index, long Since, long Until) : PageQuery
{
    /// <summary>The first entry of the page.</summary>
    public ReadOnlyMemory<byte> From { get; init; } = ExpiryIndex.TermOf(Since);

    /// <summary>True if an entry lies after the period.</summary>
    public bool EndsBefore(ReadOnlyMemory<byte> entry) => ExpiryIndex.TimeOf(entry.Span) > Until;

    /// <summary>False for a key that only shares a second with the period, or whose entry is outdated.</summary>
    public bool Includes(ResolvedKey key) => !key.Exists || key.ExpiredAt >= Since || key.NextExpiry <= Until;
}

/// <summary>A page of the keys that have changed since a token.</summary>
/// <param name="Since">The token.</param>
/// <param name="Until">The present members to ask, each with the position from which on the watcher receives its changes as events.</param>
internal sealed record Replay(PrefixToken Since, IReadOnlyDictionary<ReplicaId, long> Until) : PageQuery
{
    public bool Equals(Replay? other) => other is not null && Since.Equals(other.Since) && Until.SequenceEqual(other.Until);

    public override int GetHashCode() => Since.GetHashCode();
}

/// <summary>The current states of some keys of a topic.</summary>
/// <param name="keys">The keys. Those of a prefix's listing all have a value.</param>
internal sealed class WatchPage(IReadOnlyList<ResolvedKey> keys)
{
    private ImmutableArray<WatchEvent>? _events;
    private ImmutableArray<WatchEvent>? _eventsWithoutValues;

    public IReadOnlyList<ResolvedKey> Keys => keys;

    public bool IsLast { get; init; }

    /// <summary>Except for a replay, the start of the next page; empty if there are no further keys.</summary>
    public ReadOnlyMemory<byte> Next { get; init; }

    /// <summary>For a replay, the token after this page; null if the members no longer have the changes that it needs.</summary>
    public PrefixToken? Token { get; init; }

    /// <summary>Set if the page could not be read.</summary>
    public RequestFailure? Failure { get; init; }

    public ImmutableArray<WatchEvent> ToEvents(bool omitsValues) => omitsValues
        ? _eventsWithoutValues ??= [.. keys.Select(key => key.ToEvent(omitsValues))]
        : _events ??= [.. keys.Select(key => key.ToEvent(omitsValues))];
}
