using AkkaKv.Protocol;
using AkkaKv.Storage;

namespace AkkaKv.Node;

/// <summary>Finds the parts of a row that a write has left unchanged, so that the commit log stores only the rest. Pure.</summary>
/// <remarks>
/// A list of remembered writes, a set or a map changes in a few places, and keeps the order of the rest. After each difference, the search
/// therefore takes a short sample of the new row, and looks for it near the same place in the old row. Each miss doubles the distance to
/// the next sample. The number of samples is bounded, so the time is linear in the size of the row. A missed range only costs log space.
/// </remarks>
internal static class CommonRanges
{
    /// <summary>A smaller row is logged whole: it adds at most one page to the log.</summary>
    public const int MinimumBytes = 4 * 1024;

    /// <summary>Long enough to span more than the parts that all entries of a list have in common.</summary>
    private const int SampleBytes = 32;
    private const int WindowBytes = 4 * 1024;
    private const int BaseSamples = 32;
    private const int BytesPerSample = 1024;

    /// <summary>True for a counter, set or map, and for a strong key that remembers many writes. A plain put changes everything.</summary>
    public static bool AreLikely(ReadOnlySpan<byte> record)
    {
        if (record.Length < MinimumBytes) return false;
        var outline = RecordOutline.Of(record);
        return outline.HasMergeableValue || (outline.IsRegister && record.Length - outline.ValueBytes >= MinimumBytes);
    }

    /// <summary>Returns ranges that both rows contain, in the order of the new row and without overlaps in it.</summary>
    public static ReusedRange[] Find(ReadOnlySpan<byte> before, ReadOnlySpan<byte> after)
    {
        List<ReusedRange> ranges = [];
        var end = 0;
        var previousEnd = 0;
        var distance = 0;
        var samples = BaseSamples + (after.Length / BytesPerSample);
        for (; samples > 0 && end + distance + SampleBytes <= after.Length; samples--)
        {
            var sample = after.Slice(end + distance, SampleBytes);
            var found = IndexNear(before, previousEnd, distance, sample);

            // A new sibling repeats an earlier one from its start.
            if (found < 0 && previousEnd > 0) found = IndexNear(before, 0, distance, sample);
            if (found < 0)
            {
                distance = Math.Max(SampleBytes, 2 * distance);
                continue;
            }

            var back = CommonSuffixLength(before[..found], after.Slice(end, distance));
            var forward = before[found..].CommonPrefixLength(after[(end + distance)..]);
            ranges.Add(new ReusedRange(end + distance - back, found - back, back + forward));
            end += distance + forward;
            previousEnd = found + forward;
            distance = 0;
        }

        return [.. ranges];
    }

    private static int IndexNear(ReadOnlySpan<byte> row, int start, int distance, ReadOnlySpan<byte> sample)
    {
        var index = row.Slice(start, Math.Min(row.Length - start, WindowBytes + (2 * distance))).IndexOf(sample);
        return index < 0 ? -1 : start + index;
    }

    private static int CommonSuffixLength(ReadOnlySpan<byte> one, ReadOnlySpan<byte> other)
    {
        var length = 0;
        while (length < one.Length && length < other.Length && one[^(length + 1)] == other[^(length + 1)]) length++;
        return length;
    }
}
