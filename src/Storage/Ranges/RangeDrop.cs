namespace AkkaKv.Storage;

/// <summary>A range tombstone. It hides the rows in [From, Until) up to a sequence number.</summary>
/// <param name="Number">Allocated from the file counter. A table with a higher number was written with this drop applied.</param>
/// <param name="Sequence">The highest sequence number that the drop hides.</param>
/// <param name="From">The inclusive lower bound.</param>
/// <param name="Until">The exclusive upper bound, or empty for none.</param>
internal sealed record RangeDrop(ulong Number, ulong Sequence, ReadOnlyMemory<byte> From, ReadOnlyMemory<byte> Until)
{
    public bool Hides(ReadOnlySpan<byte> key, ulong sequence) => sequence <= Sequence && Covers(key);

    /// <summary>Whether the drop hides every row of the table.</summary>
    public bool HidesAll(TableInfo table) =>
        table.LargestSequence <= Sequence && Covers(table.SmallestKey.Span) && Covers(table.LargestKey.Span);

    /// <summary>Whether the drop hides every row in [from, until) up to a sequence number. The upper bound must not be empty.</summary>
    public bool HidesAll(ulong largestSequence, ReadOnlySpan<byte> from, ReadOnlySpan<byte> until) =>
        largestSequence <= Sequence && Covers(from) && (Until.IsEmpty || until.SequenceCompareTo(Until.Span) <= 0);

    /// <summary>Whether the table may contain rows that the drop hides.</summary>
    public bool MayConcern(TableInfo table) =>
        table.Number < Number && table.SmallestSequence <= Sequence && table.Overlaps(From.Span, Until.Span);

    public bool Overlaps(ReadOnlySpan<byte> from, ReadOnlySpan<byte> until) =>
        (Until.IsEmpty || from.SequenceCompareTo(Until.Span) < 0) && (until.IsEmpty || From.Span.SequenceCompareTo(until) < 0);

    private bool Covers(ReadOnlySpan<byte> key) =>
        key.SequenceCompareTo(From.Span) >= 0 && (Until.IsEmpty || key.SequenceCompareTo(Until.Span) < 0);
}
