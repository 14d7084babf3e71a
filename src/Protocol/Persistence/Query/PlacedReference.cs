using AkkaKv.Protocol.PersistenceWire;

namespace AkkaKv.Protocol;

/// <summary>A reference in an index, and the offset of its first event.</summary>
internal sealed record PlacedReference(Reference Reference, long First)
{
    /// <summary>The offset of its last event.</summary>
    public long End => First + Reference.Events - 1;

    /// <summary>True if a repair has found that the referenced events do not exist.</summary>
    public bool IsVoid => Reference.Row == 0;

    /// <summary>The references of an index row. They take the row's last offsets, and any offsets before them are unused.</summary>
    public static IEnumerable<PlacedReference> AllIn(Entry entry)
    {
        var next = entry.Last + 1 - entry.References.Sum(reference => (long)reference.Events);
        foreach (var reference in entry.References)
        {
            yield return new PlacedReference(reference, next);
            next += reference.Events;
        }
    }
}
