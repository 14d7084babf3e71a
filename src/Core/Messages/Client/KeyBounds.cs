namespace AkkaKv.Protocol;

/// <summary>A range of keys in byte order.</summary>
/// <param name="From">The inclusive lower bound; empty for none.</param>
/// <param name="Until">The exclusive upper bound; empty for none.</param>
internal readonly record struct KeyBounds(ReadOnlyMemory<byte> From, ReadOnlyMemory<byte> Until)
{
    /// <summary>A bound can be one byte longer than a key, so that every key has a successor.</summary>
    public const int MaximumBoundBytes = KeyLimits.MaximumBytes + 1;

    public bool IsEmpty => !Until.IsEmpty && Compare(From, Until) >= 0;

    /// <summary>The keys that match a request's prefix and both of its bounds.</summary>
    public static KeyBounds Of(ListKeys request) => OfPrefix(request.Prefix).Intersect(new KeyBounds(request.From, request.Until));

    public static KeyBounds OfPrefix(ReadOnlyMemory<byte> prefix)
    {
        // Trailing 0xFF bytes cannot be incremented. A prefix that has no other bytes has no upper bound.
        var until = prefix[..(prefix.Span.LastIndexOfAnyExcept((byte)0xFF) + 1)].ToArray();
        if (until.Length > 0) until[^1]++;
        return new KeyBounds(prefix, until);
    }

    /// <summary>The immediate successor of a key.</summary>
    public static byte[] After(ReadOnlySpan<byte> key) => [.. key, 0];

    public static int Compare(ReadOnlyMemory<byte> left, ReadOnlyMemory<byte> right) => left.Span.SequenceCompareTo(right.Span);

    public KeyBounds Intersect(KeyBounds other) => new(
        Compare(From, other.From) >= 0 ? From : other.From,
        other.Until.IsEmpty || (!Until.IsEmpty && Compare(Until, other.Until) <= 0) ? Until : other.Until);

    public bool Contains(ReadOnlyMemory<byte> key) => Compare(key, From) >= 0 && (Until.IsEmpty || Compare(key, Until) < 0);
}
