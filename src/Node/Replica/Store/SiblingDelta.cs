using AkkaKv.Protocol;
using AkkaKv.Storage;

namespace AkkaKv.Node;

/// <summary>Keeps the bytes that a write sends and logs independent of the size of the key's other siblings. Pure.</summary>
/// <remarks>A dot identifies its value, so a replica that holds a dot needs only the metadata of that version.</remarks>
internal static class SiblingDelta
{
    /// <summary>A smaller record is sent and logged whole, which costs less than the chance of another round trip.</summary>
    public const int MinimumBytes = 16 * 1024;

    /// <summary>The record without the values of other writes.</summary>
    public static Record Omit(Record record, WriteId write) => new(
        record.Vector,
        record.Siblings.Select(one => one.IsTombstone || one.WriteId.IsSameWriteAs(write) ? one : one with { Value = default }),
        record.SupersededCopies);

    /// <summary>Takes the omitted values from the stored record. Returns null if a merge would need one that it lacks.</summary>
    public static Record? Restore(Record incoming, Record? stored)
    {
        if (stored is null) return null;
        var held = stored.Siblings.ToDictionary(sibling => sibling.Dot);
        var siblings = incoming.Siblings.Select(sibling => IsOmitted(sibling) && held.TryGetValue(sibling.Dot, out var same)
            ? sibling with { Value = same.Value, DroppedValueHash = same.DroppedValueHash }
            : sibling);
        var restored = new Record(incoming.Vector, siblings, incoming.SupersededCopies);

        // A version that the stored record has superseded stays without its value, because the merge drops it.
        var isComplete = Record.Merge(stored, restored).Siblings.All(sibling => !IsOmitted(sibling) || held.ContainsKey(sibling.Dot));
        return isComplete ? restored : null;
    }

    /// <summary>The positions of the values that two encodings of a key's record have in common.</summary>
    public static ReusedRange[] SharedValues(ReadOnlyMemory<byte> before, ReadOnlyMemory<byte> after)
    {
        var previous = RecordCodec.Decode(before).Siblings.ToDictionary(sibling => sibling.Dot, sibling => sibling.Value);
        List<ReusedRange> shared = [];
        foreach (var sibling in RecordCodec.Decode(after).Siblings)
        {
            if (before.Span.Overlaps(previous.GetValueOrDefault(sibling.Dot).Span, out var previousOffset)
                && after.Span.Overlaps(sibling.Value.Span, out var offset))
            {
                shared.Add(new ReusedRange(offset, previousOffset, sibling.Value.Length));
            }
        }

        return [.. shared];
    }

    private static bool IsOmitted(Sibling sibling) => sibling is { Value.IsEmpty: true, IsTombstone: false, DroppedValueHash: null };
}
