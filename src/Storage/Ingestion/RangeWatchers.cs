using System.Collections.Immutable;

namespace AkkaKv.Storage;

/// <summary>Reports the store's changes to the running ingestions. The log thread reports; any thread adds and removes ranges.</summary>
/// <remarks>
/// The log thread reports a change after making it visible, and an ingestion adds its range before taking its snapshot. The lock orders
/// these steps, so every change is in the snapshot, or is reported, or both.
/// </remarks>
internal sealed class RangeWatchers
{
    private readonly Lock _gate = new();
    private ImmutableArray<WatchedRange> _ranges = [];

    private ImmutableArray<WatchedRange> Ranges
    {
        get
        {
            lock (_gate)
                return _ranges;
        }
    }

    public void Add(WatchedRange range)
    {
        lock (_gate)
            _ranges = _ranges.Add(range);
    }

    public void Remove(WatchedRange range)
    {
        lock (_gate)
            _ranges = _ranges.Remove(range);
    }

    public void OnCommitted(List<Commit> group)
    {
        foreach (var range in Ranges)
        {
            foreach (var commit in group)
                range.OnCommitted(commit.Batch!);
        }
    }

    /// <summary>Fails the ingestions that overlap [from, until).</summary>
    public void Fail(ReadOnlySpan<byte> from, ReadOnlySpan<byte> until, string conflict)
    {
        foreach (var range in Ranges)
        {
            if (range.Overlaps(from, until))
                range.Fail(conflict);
        }
    }
}
