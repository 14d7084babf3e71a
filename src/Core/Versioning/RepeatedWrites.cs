using System.Collections.Immutable;

namespace AkkaKv.Protocol;

/// <summary>Selects the versions that readers see when writes were retried, or a delete has left a horizon.</summary>
/// <remarks>
/// A write is <em>superseded by</em> another one if the other's writer saw a retried copy of it. All copies of a superseded write are
/// hidden. The exception is two writes that superseded each other, directly or through further writes: neither is the later one, so both
/// are shown. So every hidden write is superseded by one that is shown, and at least one is always shown.
/// </remarks>
internal static class RepeatedWrites
{
    public static ImmutableArray<Sibling> Fold(ImmutableArray<Sibling> siblings, ImmutableArray<SupersededRetry> superseded)
    {
        if (siblings.Length == 1) return siblings;
        var hidden = Hidden(siblings, superseded);
        var candidates = siblings.RemoveAll(sibling => hidden.Contains(sibling.WriteId.AsFirst()));

        // A horizon hides single copies, because a write may have been retried after the delete. Only wrong clocks make it hide them all.
        var undeleted = candidates.RemoveRange(DeleteHorizons.Hidden(siblings, superseded));
        var shown = new List<Sibling>(siblings.Length);
        foreach (var sibling in undeleted.IsEmpty ? candidates : undeleted)
        {
            if (!shown.Exists(lower => lower.IsSameWriteAs(sibling))) shown.Add(sibling);
        }

        return [.. shown];
    }

    private static HashSet<WriteId> Hidden(ImmutableArray<Sibling> siblings, ImmutableArray<SupersededRetry> superseded)
    {
        var byWrite = siblings.ToLookup(sibling => sibling.WriteId.AsFirst());
        var copies = superseded.Where(copy => byWrite.Contains(copy.WriteId)).ToLookup(copy => copy.WriteId, copy => copy.Dot);
        var above = copies.ToDictionary(group => group.Key, Above);
        return [.. above.Keys.Where(write => above[write].Any(higher => !IsAbove(write, higher)))];

        // All writes that superseded this one, directly or through others.
        HashSet<WriteId> Above(IGrouping<WriteId, Dot> write)
        {
            var found = new HashSet<WriteId>();
            var next = new Queue<WriteId>([write.Key]);
            while (next.TryDequeue(out var lower))
            {
                foreach (var sibling in siblings)
                {
                    var higher = sibling.WriteId.AsFirst();
                    if (higher != lower && copies[lower].Any(sibling.Past.Covers) && found.Add(higher)) next.Enqueue(higher);
                }
            }

            return found;
        }

        bool IsAbove(WriteId higher, WriteId lower) => above.TryGetValue(lower, out var found) && found.Contains(higher);
    }
}
