namespace AkkaKv.Protocol;

/// <summary>Encodes an entry of a field index: a term, a zero and a key. Entries sort by term, and then by key.</summary>
/// <remarks>Long terms are truncated. Their entries still find every key, because a query compares the whole value.</remarks>
internal static class IndexEntry
{
    /// <summary>The kind, and 256 bytes of a string.</summary>
    public const int MaximumTermBytes = 257;

    public const int MaximumBytes = MaximumTermBytes + 1 + KeyLimits.MaximumBytes;

    /// <summary>The entries of the keys whose terms are <see cref="TermKind.Unknown"/>.</summary>
    public static KeyBounds Unknown { get; } = OfKind(TermKind.Unknown);

    public static KeyBounds OfKind(TermKind kind) => new(new[] { (byte)kind }, new[] { (byte)(kind + 1) });

    public static byte[] Of(ReadOnlySpan<byte> term, ReadOnlySpan<byte> key) => [.. Truncate(term), 0, .. key];

    /// <summary>The position after the entries of a term.</summary>
    public static byte[] After(ReadOnlySpan<byte> term) => [.. Truncate(term), 1];

    public static ReadOnlyMemory<byte> KeyOf(ReadOnlyMemory<byte> entry) => entry[(entry.Span.IndexOf((byte)0) + 1)..];

    /// <summary>True if a term has this entry.</summary>
    public static bool HasTerm(ReadOnlySpan<byte> entry, ReadOnlySpan<byte> term) =>
        entry[..entry.IndexOf((byte)0)].SequenceEqual(Truncate(term));

    private static ReadOnlySpan<byte> Truncate(ReadOnlySpan<byte> term) => term[..Math.Min(term.Length, MaximumTermBytes)];
}
