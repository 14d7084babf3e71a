using System.Collections.Immutable;

namespace AkkaKv.Storage;

/// <summary>
/// The range drops that reads must apply, because their rows may still be in memtables or tables. Immutable except for the horizon.
/// </summary>
/// <remarks>
/// <b>Horizon.</b> A reader takes the view first and the visible sequence number second. Combining a view from before a drop with a
/// sequence number from after it would show a state that never existed: dropped rows alongside rows written after the drop. A drop
/// therefore caps the horizon of all older views at the sequence number that was synced when the drop ran. The log thread sets the cap
/// before it publishes a later sequence number, so a reader that sees the later number also sees the cap.
/// </remarks>
internal sealed class RangeDrops
{
    private readonly ImmutableArray<RangeDrop> _drops;
    private readonly HorizonEnd _end;

    /// <summary>Built on first use. Threads that race build equal instances.</summary>
    private RangeDropIndex? _index;

    public RangeDrops(IEnumerable<RangeDrop> drops) : this([.. drops], new HorizonEnd())
    {
    }

    private RangeDrops(ImmutableArray<RangeDrop> drops, HorizonEnd end)
    {
        _drops = drops;
        _end = end;
    }

    public ImmutableArray<RangeDrop> All => _drops;

    /// <summary>The highest sequence number that a view with these drops may show. Read it after the visible sequence number.</summary>
    public ulong Horizon => Volatile.Read(ref _end.Sequence);

    /// <summary>Returns a set with one more drop, and caps the horizon of the views that lack it.</summary>
    public RangeDrops With(RangeDrop drop, ulong horizon)
    {
        Volatile.Write(ref _end.Sequence, horizon);
        return new RangeDrops(_drops.Add(drop), new HorizonEnd());
    }

    /// <summary>Returns the same drops, and caps the horizon of the existing views, which lack a newly ingested table.</summary>
    public RangeDrops WithNewHorizon(ulong horizon)
    {
        Volatile.Write(ref _end.Sequence, horizon);
        return new RangeDrops(_drops, new HorizonEnd());
    }

    /// <summary>Returns a set without the given obsolete drops. The horizon remains shared.</summary>
    public RangeDrops Without(IReadOnlyCollection<ulong> numbers) =>
        numbers.Count == 0 ? this : new RangeDrops(_drops.RemoveAll(drop => numbers.Contains(drop.Number)), _end);

    /// <summary>The drops that overlap [from, until). An empty bound means unbounded.</summary>
    public RangeDrops Within(ReadOnlySpan<byte> from, ReadOnlySpan<byte> until)
    {
        if (_drops.IsEmpty)
            return this;

        var overlapping = ImmutableArray.CreateBuilder<RangeDrop>(0);
        foreach (var drop in _drops)
        {
            if (drop.Overlaps(from, until))
                overlapping.Add(drop);
        }

        return new RangeDrops(overlapping.DrainToImmutable(), _end);
    }

    public bool Hides(ReadOnlySpan<byte> key, ulong sequence) =>
        !_drops.IsEmpty && (_index ??= new RangeDropIndex(_drops)).Hides(key, sequence);

    /// <summary>Whether one drop hides every row in [from, until) up to a sequence number. The upper bound must not be empty.</summary>
    public bool HidesAll(ulong largestSequence, ReadOnlySpan<byte> from, ReadOnlySpan<byte> until)
    {
        foreach (var drop in _drops)
        {
            if (drop.HidesAll(largestSequence, from, until))
                return true;
        }

        return false;
    }

    public bool HidesAll(TableInfo table) => _drops.Any(drop => drop.HidesAll(table));

    /// <summary>Turns a hidden row into a tombstone, because all older rows of its key are hidden too.</summary>
    public FoundRow Apply(ReadOnlySpan<byte> key, FoundRow row) =>
        Hides(key, row.Sequence) ? new FoundRow(row.Sequence, RowKind.Delete, default) : row;

    private sealed class HorizonEnd
    {
        public ulong Sequence = ulong.MaxValue;
    }
}
