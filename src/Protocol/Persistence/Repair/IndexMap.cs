using System.IO.Hashing;
using System.Runtime.InteropServices;
using AkkaKv.Protocol.PersistenceWire;

namespace AkkaKv.Protocol;

/// <summary>An inclusive range of offsets that no row of an index covers.</summary>
internal readonly record struct IndexGap(long First, long Last);

/// <summary>
/// What each offset of one index refers to, in about five bytes per offset, and the references that its gaps have lost. Rows are added by
/// one thread before the first lookup; lookups are thread-safe.
/// </summary>
internal sealed class IndexMap
{
    private const int PageOffsets = 64;

    /// <summary>Marks the later offsets of a recovered reference.</summary>
    private const uint Taken = 2;

    /// <summary>The fingerprint of each reference, at its first offset.</summary>
    private readonly Dictionary<long, uint[]> _pages = [];

    private readonly Dictionary<long, Reference> _backfills = [];
    private readonly List<IndexGap> _gaps = [];
    private readonly List<(PlacedReference Place, KeyOrigin Origin)> _recovered = [];
    private readonly Lock _lock = new();
    private long _lastRow = 1;

    /// <summary>The last offset of the last row.</summary>
    public long End { get; private set; }

    /// <summary>The last offset of the last row that was loaded; 0 if there is none.</summary>
    public long LoadedEnd { get; private set; }

    /// <summary>The highest generation of any row.</summary>
    public ulong Generation { get; private set; }

    /// <summary>The gaps before <see cref="End"/>, in ascending order.</summary>
    public IReadOnlyList<IndexGap> Gaps => _gaps;

    /// <summary>Adds the next row. Returns false if it overlaps the previous one, and is therefore unreachable.</summary>
    public bool TryAdd(ScannedRow row)
    {
        if (row.Number <= End) return false;
        if (row.Number > End + 1) _gaps.Add(new IndexGap(End + 1, row.Number - 1));
        foreach (var place in PlacedReference.AllIn(row.Entry))
        {
            if (place.Reference.BackfillRow > 0) _backfills[place.First] = place.Reference;
            else SlotAt(place.First) = FingerprintOf(place.Reference);
        }

        _lastRow = row.Number;
        End = row.Entry.Last;
        Generation = Math.Max(Generation, row.State.Promised.Generation);
        if (row.Origin != KeyOrigin.Live) LoadedEnd = End;
        return true;
    }

    /// <summary>The reference to backfilled events that begins at an offset; null if there is none.</summary>
    public Reference? BackfillAt(long offset) => _backfills.GetValueOrDefault(offset);

    /// <summary>True if running writers may have assigned an offset since the index was read, when its last row was undecided.</summary>
    public bool MayBeNew(long offset, KeyOrigin origin) => origin == KeyOrigin.Live && offset >= _lastRow && LoadedEnd < End;

    /// <summary>
    /// Finds a reference at its offset, or recovers it if that offset lies in a gap or after the end. Returns false if the offset belongs
    /// to other events, so that these need a new one.
    /// </summary>
    /// <param name="place">The reference, with the offset that its journal row carries.</param>
    /// <param name="origin">The origin of that row.</param>
    public bool TryPlace(PlacedReference place, KeyOrigin origin)
    {
        lock (_lock)
        {
            if (Matches(place)) return true;
            if (place.First <= End && MayBeNew(place.First, origin)) return true;
            if (!IsUnused(place, origin)) return false;
            for (var offset = place.First; offset <= place.End; offset++) SlotAt(offset) = Taken;
            _recovered.Add((place, origin));
            return true;
        }
    }

    /// <summary>The recovered references, in ascending order.</summary>
    public Queue<PlacedReference> Recovered()
    {
        lock (_lock) return new Queue<PlacedReference>(_recovered.Select(one => one.Place).OrderBy(place => place.First));
    }

    /// <summary>True if a loaded row has an offset after the end. Otherwise, running writers explain all such offsets.</summary>
    public bool HasLoadedAfterEnd()
    {
        lock (_lock) return _recovered.Exists(one => one.Place.First > End && one.Origin != KeyOrigin.Live);
    }

    private static uint FingerprintOf(Reference reference)
    {
        ReadOnlySpan<long> numbers = [reference.Row, reference.Events];
        var seed = XxHash3.HashToUInt64(MemoryMarshal.AsBytes(reference.PersistenceId.AsSpan()));
        return (uint)XxHash3.HashToUInt64(MemoryMarshal.AsBytes(numbers), (long)seed) | 1;
    }

    private bool Matches(PlacedReference place) => ValueAt(place.First) == FingerprintOf(place.Reference);

    private bool IsUnused(PlacedReference place, KeyOrigin origin)
    {
        if (place.First < 1 || place.End < place.First) return false;
        // Offsets after the cluster's own last row belong to its writers, not to the rows of another history.
        var isAfterEnd = place.First > End && (LoadedEnd == End || origin == KeyOrigin.Live);
        if (!isAfterEnd && !IsInGap(place)) return false;
        for (var offset = place.First; offset <= place.End; offset++)
        {
            if (ValueAt(offset) != 0) return false;
        }

        return true;
    }

    private bool IsInGap(PlacedReference place)
    {
        var byLast = Comparer<IndexGap>.Create((left, right) => left.Last.CompareTo(right.Last));
        var index = _gaps.BinarySearch(new IndexGap(place.First, place.End), byLast);
        if (index < 0) index = ~index;
        return index < _gaps.Count && _gaps[index].First <= place.First;
    }

    private uint ValueAt(long offset) =>
        offset > 0 && _pages.TryGetValue(offset / PageOffsets, out var page) ? page[offset % PageOffsets] : 0;

    private ref uint SlotAt(long offset)
    {
        ref var page = ref CollectionsMarshal.GetValueRefOrAddDefault(_pages, offset / PageOffsets, out _);
        page ??= new uint[PageOffsets];
        return ref page[offset % PageOffsets];
    }
}
