namespace AkkaKv.Storage;

/// <summary>A table's manifest entry, which is enough to exclude the table from a search without reading it.</summary>
internal sealed record TableInfo
{
    public required ulong Number { get; init; }

    /// <summary>Size of the file in bytes.</summary>
    public required long FileBytes { get; init; }

    /// <summary>The smallest sequence number in the table's sources. Rows store their sequence number relative to it.</summary>
    public required ulong SmallestSequence { get; init; }

    public required ulong LargestSequence { get; init; }

    public required ReadOnlyMemory<byte> SmallestKey { get; init; }

    public required ReadOnlyMemory<byte> LargestKey { get; init; }

    /// <summary>Read from the table, not the manifest, so it is set only in <see cref="Table.DescribedInfo"/>.</summary>
    public TableProperties Properties { get; init; }

    /// <summary>The table's exclusive upper bound: the immediate successor of its largest key.</summary>
    public ReadOnlyMemory<byte> EndKey => (byte[])[.. LargestKey.Span, 0];

    public bool Covers(ReadOnlySpan<byte> key) =>
        key.SequenceCompareTo(SmallestKey.Span) >= 0 && key.SequenceCompareTo(LargestKey.Span) <= 0;

    /// <summary>Whether the two key ranges have a key in common.</summary>
    public bool Overlaps(TableInfo other) =>
        SmallestKey.Span.SequenceCompareTo(other.LargestKey.Span) <= 0 && other.SmallestKey.Span.SequenceCompareTo(LargestKey.Span) <= 0;

    /// <summary>Whether the table's key range overlaps [from, until). An empty bound means unbounded.</summary>
    public bool Overlaps(ReadOnlySpan<byte> from, ReadOnlySpan<byte> until) =>
        LargestKey.Span.SequenceCompareTo(from) >= 0 && (until.IsEmpty || SmallestKey.Span.SequenceCompareTo(until) < 0);

    /// <summary>True if the key ranges of no two tables overlap.</summary>
    internal static bool AreDisjoint(IEnumerable<TableInfo> tables)
    {
        var byKey = tables.OrderBy(table => table.SmallestKey, KeyOrder.Instance).ToList();
        return !byKey.Zip(byKey.Skip(1)).Any(pair => pair.First.Overlaps(pair.Second));
    }
}
