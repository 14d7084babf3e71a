using System.Collections.Immutable;

namespace AkkaKv.Protocol;

/// <summary>
/// Requests a page of a node's keys in byte order, from the key indexes of all its stores. The response is <see cref="ReplicaKeys"/> or
/// <see cref="ReplicaRefusal"/>.
/// </summary>
/// <param name="From">The first key of the range, without a token; empty for no lower bound.</param>
/// <param name="Until">The first key after the range; empty for no upper bound.</param>
/// <param name="LimitKeys">The maximum number of keys in the response, from 1 to <see cref="MaximumKeys"/>.</param>
/// <param name="LimitBytes">The response ends with the key that reaches this size, from 1 to <see cref="MaximumBytes"/>.</param>
internal sealed record ReplicaKeyScan(ReadOnlyMemory<byte> From, ReadOnlyMemory<byte> Until, int LimitKeys, int LimitBytes) : ReplicaRequest
{
    /// <summary>The receiver lowers a larger <see cref="LimitKeys"/> to this value.</summary>
    public const int MaximumKeys = 10_000;

    /// <summary>The receiver lowers a larger <see cref="LimitBytes"/> to this value.</summary>
    public const int MaximumBytes = 256 * 1024;

    /// <summary>Also requests the keys whose values have expired since this Unix time, in milliseconds; null for none.</summary>
    public long? ExpiredSince { get; init; }

    /// <summary>The ID of a <see cref="FieldIndex"/>, whose entries take the place of keys in the bounds and the response; or 0.</summary>
    public long Index { get; init; }
}

/// <summary>
/// A page of a node's keys. It may include keys that are deleted or expired, but outside <see cref="Lost"/> it omits no live key whose
/// write the node acknowledged before it received the request.
/// </summary>
/// <param name="Keys">The keys, in ascending order. A page that is not the last has at least one.</param>
/// <param name="IsEnd">True if the range has no further keys. Otherwise the page is complete up to its last key.</param>
internal sealed record ReplicaKeys(ImmutableArray<ReadOnlyMemory<byte>> Keys, bool IsEnd) : ReplicaReply
{
    /// <summary>The tokens whose rows the node has lost. The page does not count toward their partitions' quorums.</summary>
    public ImmutableArray<LostTokens> Lost { get; init; } = [];

    /// <summary>For a field index, all keys whose terms are <see cref="TermKind.Unknown"/>, whatever the requested range is.</summary>
    public ImmutableArray<ReadOnlyMemory<byte>> Unsorted { get; init; } = [];

    /// <summary>True if <see cref="Unsorted"/> is empty because those keys exceed the limits of a page.</summary>
    public bool HasTooManyUnsorted { get; init; }

    /// <summary>Null if no member of the node's data center can hold hints for it.</summary>
    public HintStatus? Hints { get; init; }
}

/// <summary>An inclusive range of tokens for which a <see cref="ReplicaKeys"/> page may be incomplete.</summary>
internal sealed record LostTokens(Token First, Token Last);
