namespace AkkaKv.Storage;

/// <summary>
/// An inclusive range of key prefixes (<see cref="KeyOrder.PrefixOf"/>). With hashed keys, its width is proportional to its rows.
/// </summary>
internal readonly record struct PrefixRange(ulong First, ulong Last)
{
    /// <summary>The range's share of all prefixes.</summary>
    public double Width => Math.ScaleB((double)(Last - First) + 1, -64);

    public static PrefixRange Of(TableInfo table) =>
        new(KeyOrder.PrefixOf(table.SmallestKey.Span), KeyOrder.PrefixOf(table.LargestKey.Span));

    /// <summary>The prefixes of [from, until). An empty upper bound means unbounded.</summary>
    public static PrefixRange Of(ReadOnlySpan<byte> from, ReadOnlySpan<byte> until) =>
        new(KeyOrder.PrefixOf(from), until.IsEmpty ? ulong.MaxValue : KeyOrder.PrefixOf(until));

    public bool Overlaps(PrefixRange other) => First <= other.Last && other.First <= Last;

    /// <summary>The share of this range that lies in another.</summary>
    public double ShareIn(PrefixRange other) =>
        Overlaps(other) ? new PrefixRange(Math.Max(First, other.First), Math.Min(Last, other.Last)).Width / Width : 0;

    public PrefixRange Union(PrefixRange other) => new(Math.Min(First, other.First), Math.Max(Last, other.Last));
}
