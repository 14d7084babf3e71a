using AkkaKv.Protocol;

namespace AkkaKv;

/// <summary>The next changes of one token range.</summary>
/// <typeparam name="T">The type of the values.</typeparam>
public sealed class AkkaKvFeedBatch<T>
{
    private readonly KeyPart _part;

    internal AkkaKvFeedBatch(IReadOnlyList<AkkaKvChange<T>> changes, KeyPart part, long fencingToken) =>
        (Changes, _part, FencingToken) = (changes, part, fencingToken);

    /// <summary>
    /// The changes, in the order in which to apply them. A <see cref="AkkaKvChangeKind.Reset"/> and the next
    /// <see cref="AkkaKvChangeKind.CaughtUp"/> concern only the keys of this range.
    /// </summary>
    public IReadOnlyList<AkkaKvChange<T>> Changes { get; }

    /// <summary>The range, from 0. A key always belongs to the same one.</summary>
    public int Range => _part.Index;

    /// <summary>
    /// Increases whenever a worker takes over the range. A worker that was paused may not know that it has lost the range, so the target
    /// should reject a batch whose token is lower than the highest that it has seen for the range.
    /// </summary>
    public long FencingToken { get; }

    /// <summary>True if a key belongs to this batch's range.</summary>
    public bool IsInRange(string key) => _part.Contains(KeyText.ToBytes(key).Span);
}
