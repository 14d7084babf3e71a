using System.Buffers.Binary;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>The metadata of a sorted set, which describes the entries of its index whose members have been removed. Immutable.</summary>
/// <remarks>
/// An entry of the index is <em>stale</em> if the tree has no entry for that score and member. The metadata counts them, and keeps a few
/// intervals of the order by score that contain them all, so that most lookups need not check. It is empty if nothing is stale.
/// </remarks>
internal readonly struct StaleMembers(ReadOnlyMemory<byte> metadata)
{
    private const int HeaderBytes = 2 * sizeof(long);
    private const int PlaceBytes = 16;
    private const int MaximumIntervals = 7;

    /// <summary>Marks a <see cref="Cursor"/> that holds the end of a pause. It is above all hashes, so the cleanup starts over.</summary>
    private const ulong PauseFlag = 1UL << 63;

    public long Count => metadata.IsEmpty ? 0 : BinaryPrimitives.ReadInt64LittleEndian(metadata.Span);

    /// <summary>Where the cleanup of the index continues.</summary>
    public ulong Cursor => metadata.IsEmpty ? 0 : BinaryPrimitives.ReadUInt64LittleEndian(metadata.Span[sizeof(long)..]);

    private int IntervalCount => metadata.IsEmpty ? 0 : (metadata.Length - HeaderBytes) / (2 * PlaceBytes);

    /// <param name="scoreKey">The key that a member has in the order by score.</param>
    public bool MayInclude(ReadOnlySpan<byte> scoreKey)
    {
        var place = PlaceOf(scoreKey);
        for (var index = 0; index < IntervalCount; index++)
        {
            var (first, last) = IntervalAt(index);
            if (first <= place && place <= last) return true;
        }

        return false;
    }

    /// <summary>The metadata after consecutive members have lost their entries in the order by score.</summary>
    public byte[] With(long count, ReadOnlySpan<byte> firstKey, ReadOnlySpan<byte> lastKey)
    {
        var intervals = Intervals();
        intervals.Add((PlaceOf(firstKey), PlaceOf(lastKey)));
        intervals.Sort();
        if (intervals.Count > MaximumIntervals)
        {
            var closest = Enumerable.Range(1, intervals.Count - 1).MinBy(GapBefore);
            var (first, last) = intervals[closest - 1];
            intervals[closest - 1] = (first, UInt128.Max(last, intervals[closest].Last));
            intervals.RemoveAt(closest);
        }

        return Encode(Count + count, Cursor, intervals);

        UInt128 GapBefore(int index) => intervals[index].First - UInt128.Min(intervals[index].First, intervals[index - 1].Last);
    }

    /// <summary>The metadata after stale entries have been removed or reused.</summary>
    public byte[] Without(long count, ulong cursor)
    {
        Invariant.Assert(count <= Count);
        return count == Count ? [] : Encode(Count - count, cursor, Intervals());
    }

    /// <summary>The metadata with a pause of the cleanup, because an import is going to reuse the stale entries.</summary>
    public byte[] PausedUntil(long unixMilliseconds) => Without(0, PauseFlag | (ulong)unixMilliseconds);

    public bool IsPausedAt(long unixMilliseconds) => Cursor > (PauseFlag | (ulong)unixMilliseconds);

    /// <summary>The score and the first bytes of the member.</summary>
    private static UInt128 PlaceOf(ReadOnlySpan<byte> scoreKey)
    {
        Span<byte> padded = stackalloc byte[PlaceBytes];
        padded.Clear();
        scoreKey[1..Math.Min(scoreKey.Length, 1 + PlaceBytes)].CopyTo(padded);
        return BinaryPrimitives.ReadUInt128BigEndian(padded);
    }

    private static byte[] Encode(long count, ulong cursor, List<(UInt128 First, UInt128 Last)> intervals)
    {
        var bytes = new byte[OffsetOf(intervals.Count)];
        BinaryPrimitives.WriteInt64LittleEndian(bytes, count);
        BinaryPrimitives.WriteUInt64LittleEndian(bytes.AsSpan(sizeof(long)), cursor);
        for (var index = 0; index < intervals.Count; index++)
        {
            BinaryPrimitives.WriteUInt128BigEndian(bytes.AsSpan(OffsetOf(index)), intervals[index].First);
            BinaryPrimitives.WriteUInt128BigEndian(bytes.AsSpan(OffsetOf(index) + PlaceBytes), intervals[index].Last);
        }

        return bytes;
    }

    private static int OffsetOf(int interval) => HeaderBytes + (2 * PlaceBytes * interval);

    private List<(UInt128 First, UInt128 Last)> Intervals() => [.. Enumerable.Range(0, IntervalCount).Select(IntervalAt)];

    private (UInt128 First, UInt128 Last) IntervalAt(int index)
    {
        var bytes = metadata.Span[OffsetOf(index)..];
        return (BinaryPrimitives.ReadUInt128BigEndian(bytes), BinaryPrimitives.ReadUInt128BigEndian(bytes[PlaceBytes..]));
    }
}
