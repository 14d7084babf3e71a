namespace AkkaKv.Storage;

/// <summary>Records the changes to the key range of a running ingestion. Owned by the log thread.</summary>
/// <param name="from">The inclusive lower bound.</param>
/// <param name="until">The exclusive upper bound, or empty for none.</param>
internal sealed class WatchedRange(byte[] from, byte[] until)
{
    /// <summary>Bounds the memory for <see cref="WrittenKeys"/>.</summary>
    public const int LimitBytes = 16 << 20;

    private const int OverheadBytesPerKey = 32;

    private readonly List<byte[]> _writtenKeys = [];
    private long _bytes;

    public ReadOnlySpan<byte> From => from;

    public ReadOnlySpan<byte> Until => until;

    /// <summary>The keys that were written, with duplicates. Complete only if there is no <see cref="Conflict"/>.</summary>
    public IReadOnlyList<byte[]> WrittenKeys => _writtenKeys;

    /// <summary>Why the ingestion must fail, as a clause; null if it may be committed.</summary>
    public string? Conflict { get; private set; }

    public bool Contains(ReadOnlySpan<byte> key) =>
        key.SequenceCompareTo(from) >= 0 && (until.Length == 0 || key.SequenceCompareTo(until) < 0);

    /// <summary>Whether the range overlaps another one, whose upper bound is exclusive or empty.</summary>
    public bool Overlaps(ReadOnlySpan<byte> otherFrom, ReadOnlySpan<byte> otherUntil) =>
        (until.Length == 0 || otherFrom.SequenceCompareTo(until) < 0) && (otherUntil.IsEmpty || otherUntil.SequenceCompareTo(from) > 0);

    public void OnCommitted(WriteBatch batch)
    {
        var rows = new BatchRows(batch.Rows);
        while (Conflict is null && rows.MoveNext())
        {
            if (!Contains(rows.Key))
                continue;

            _bytes += rows.Key.Length + OverheadBytesPerKey;
            if (rows.Kind == RowKind.Delete)
                Fail("a key in its range was deleted");
            else if (_bytes > LimitBytes)
                Fail("too many rows were written to its range");
            else
                _writtenKeys.Add(rows.Key.ToArray());
        }
    }

    public void Fail(string conflict)
    {
        Conflict ??= conflict;
        _writtenKeys.Clear();
    }
}
