using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>A per-key hint in a <see cref="HintIndex"/>.</summary>
/// <param name="Hash">The record's hash when the hint was last written.</param>
/// <param name="At">When the hint was created, as Unix time in milliseconds.</param>
/// <param name="Bytes">The size of its row and its fallback copy.</param>
internal readonly record struct KeyHint(ulong Hash, long At, int Bytes);

/// <summary>One target's per-key hints by token. Not thread-safe.</summary>
/// <remarks>Event loops wait for these operations, so the hints are bucketed by token, and no operation visits or moves them all.</remarks>
internal sealed class KeyHints
{
    private const int BucketBits = 12;

    private readonly Dictionary<int, Bucket> _buckets = [];

    public int Count { get; private set; }

    /// <summary>The creation time of the oldest hint; null if there is none.</summary>
    public long? OldestAt => _buckets.Values.Min(bucket => bucket.OldestAt ??= bucket.Hints.Values.Min(hint => hint.At));

    public bool Contains(Token token) => TryGet(token, out _);

    public bool TryGet(Token token, out KeyHint hint)
    {
        hint = default;
        return _buckets.TryGetValue(BucketOf(token), out var bucket) && bucket.Hints.TryGetValue(token.Value, out hint);
    }

    /// <summary>Adds a hint, or replaces one but keeps its creation time. Returns the replaced hint, if any.</summary>
    public KeyHint? Put(Token token, KeyHint hint)
    {
        if (!_buckets.TryGetValue(BucketOf(token), out var bucket)) _buckets.Add(BucketOf(token), bucket = new() { OldestAt = hint.At });
        if (bucket.Hints.TryGetValue(token.Value, out var replaced))
        {
            bucket.Hints[token.Value] = hint with { At = replaced.At };
            return replaced;
        }

        bucket.Hints.Add(token.Value, hint);
        if (hint.At < bucket.OldestAt) bucket.OldestAt = hint.At;
        Count++;
        return null;
    }

    /// <summary>Removes a hint that exists, and returns it.</summary>
    public KeyHint Remove(Token token)
    {
        var bucket = _buckets[BucketOf(token)];
        var isRemoved = bucket.Hints.Remove(token.Value, out var hint);
        Invariant.Assert(isRemoved);
        if (hint.At == bucket.OldestAt) bucket.OldestAt = null;
        if (bucket.Hints.Count == 0) _buckets.Remove(BucketOf(token));
        Count--;
        return hint;
    }

    /// <summary>The tokens with hints in an inclusive range.</summary>
    public IEnumerable<Token> TokensIn(Token first, Token last)
    {
        for (var number = BucketOf(first); number <= BucketOf(last); number++)
        {
            if (!_buckets.TryGetValue(number, out var bucket)) continue;
            foreach (var token in bucket.Hints.Keys)
            {
                if (token >= first.Value && token <= last.Value) yield return new Token(token);
            }
        }
    }

    private static int BucketOf(Token token) => (int)(token.Value >> (64 - BucketBits));

    private sealed class Bucket
    {
        public Dictionary<ulong, KeyHint> Hints { get; } = [];

        /// <summary>Null after the oldest hint was removed, until the time is needed again.</summary>
        public long? OldestAt { get; set; }
    }
}
