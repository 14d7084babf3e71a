namespace AkkaKv.Protocol;

/// <summary>A retry that has not found its first attempt. It counts from the time in its write ID, so it undoes no later write.</summary>
/// <remarks>
/// A merge cancels the retry if its first attempt was removed elsewhere. The retry therefore replaces only the elements that certainly
/// precede it. A remembered write is compared by its stamp, which orders the writes of one client whatever its clock says.
/// </remarks>
/// <param name="key">The retried update.</param>
/// <param name="writes">The writes that the value remembers, without this one.</param>
internal sealed class RetriedUpdate(WriteKey key, RecentWrites writes)
{
    private const int KeptPerName = 7;

    /// <summary>The size of the values that a retry keeps beside its own, apart from the latest.</summary>
    private const int KeptBytes = 256;

    private const long ClockToleranceMilliseconds = 1_000;

    private readonly Dictionary<Dot, RecentWrite> _writes = writes.Entries.DistinctBy(write => write.Dot).ToDictionary(write => write.Dot);
    private readonly Dot _previousOfWriter = Array.Find(writes.Entries, write => write.Key.Writer == key.Writer).Dot;
    private readonly long _sentAt = new HybridTimestamp(key.Stamp).UnixMilliseconds;

    private enum Order
    {
        Earlier,
        Unknown,
        Later,
    }

    /// <summary>True if an element was written after the first attempt was sent.</summary>
    public bool Precedes(Element element) => OrderOf(element) == Order.Later;

    /// <summary>Inserts the retry's sorted elements.</summary>
    public Element[] Put(Element[] elements, Element[] written)
    {
        if (written.Length == 0) return elements;
        List<Element> replacements = [];
        List<Element> kept = [];
        foreach (var element in written)
        {
            var rivals = RivalsOf(Element.Named(elements, element.Name.Span).ToArray());
            replacements.Add(element.Timestamp == default ? element : element with { Timestamp = TimestampAmong(rivals, element) });
            kept.AddRange(rivals);
        }

        Element[] result = [.. ElementEdits.Put(elements, [.. replacements]), .. kept];
        if (kept.Count > 0) Array.Sort(result, Element.Order);
        return result;
    }

    /// <summary>The elements of one name that stay beside the retry's, latest first.</summary>
    private List<Element> RivalsOf(Element[] sameName)
    {
        List<Element> rivals = [];
        var bytes = 0;
        foreach (var element in sameName.Where(one => OrderOf(one) != Order.Earlier).OrderByDescending(one => (one.Timestamp, one.Dot)))
        {
            if (rivals.Count > 0) bytes += element.Value.Length;
            if (rivals.Count == KeptPerName || bytes > KeptBytes) break;
            rivals.Add(element);
        }

        return rivals;
    }

    /// <summary>The time of the first attempt, adjusted so that the field loses to a later rival, and otherwise wins.</summary>
    private HybridTimestamp TimestampAmong(List<Element> rivals, Element field)
    {
        var own = key.HasTime ? Math.Min(field.Timestamp.Value, key.Stamp) : field.Timestamp.Value;
        if (rivals.Count == 0) return new HybridTimestamp(own);
        var latest = rivals[0].Timestamp.Value;
        return new HybridTimestamp(rivals.Exists(Precedes) ? Math.Min(own, latest - 1) : Math.Max(own, latest + 1));
    }

    private Order OrderOf(Element element)
    {
        if (!key.HasTime) return Order.Unknown;
        if (_writes.TryGetValue(element.Dot, out var write) && write.Key.HasTime)
        {
            if (write.Key.Stamp < key.Stamp) return Order.Earlier;
            return write.Key.Stamp > key.Stamp && write.AppliedAt >= _sentAt / 1000 ? Order.Later : Order.Unknown;
        }

        if (element.Dot.Actor == _previousOfWriter.Actor && element.Dot.Counter <= _previousOfWriter.Counter) return Order.Earlier;

        // The members of a set have no timestamps.
        if (element.Timestamp == default) return Order.Unknown;
        var writtenAt = element.Timestamp.UnixMilliseconds;
        if (writtenAt > _sentAt) return Order.Later;
        return writtenAt + ClockToleranceMilliseconds < _sentAt ? Order.Earlier : Order.Unknown;
    }
}
