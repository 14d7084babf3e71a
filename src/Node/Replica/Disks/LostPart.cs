using System.Collections.Immutable;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>The part of a lost range that lies in one partition.</summary>
/// <param name="Partition">The partition.</param>
/// <param name="From">The first row key.</param>
/// <param name="Until">The end, exclusive; empty for no bound.</param>
internal readonly record struct LostPart(int Partition, ReadOnlyMemory<byte> From, ReadOnlyMemory<byte> Until)
{
    /// <summary>True if the part is the whole partition.</summary>
    public bool IsWhole(Ring ring) =>
        BoundsOf(ring, Partition) is var (start, end) && From.Span.SequenceEqual(start.Span) && Until.Span.SequenceEqual(end.Span);

    /// <summary>Splits ranges at partition boundaries.</summary>
    public static IEnumerable<LostPart> Of(Ring ring, IEnumerable<LostRange> ranges) =>
        ranges.SelectMany(range => PartitionsOf(ring, range).Select(partition =>
        {
            var (start, end) = BoundsOf(ring, partition);
            var part = range.Within(start, end);
            return new LostPart(partition, part.From, part.Until);
        }));

    /// <summary>The partitions that a range overlaps.</summary>
    public static IEnumerable<int> PartitionsOf(Ring ring, LostRange range) =>
        Enumerable.Range(0, ring.Document.Partitions.Length).Where(partition =>
        {
            var (start, end) = BoundsOf(ring, partition);
            return range.Overlaps(start.Span, end.Span);
        });

    /// <summary>
    /// The partition's other replicas, both old and new if it is moving; null if this node is not a replica. Lost members are omitted,
    /// because they have no data to send.
    /// </summary>
    public static ImmutableArray<ReplicaId>? OthersOf(Ring ring, int partition, ReplicaId self)
    {
        var places = ring.Document.Partitions[partition];
        var owners = places.Holders.Select(place => ring.Document.Members[place]).ToList();
        return owners.Exists(owner => owner.ReplicaId == self)
            ? [.. owners.Where(owner => owner.IsPresent && owner.ReplicaId != self).Select(owner => owner.ReplicaId)]
            : null;
    }

    /// <summary>The partition's row key range, end exclusive. An empty bound means unbounded.</summary>
    private static (ReadOnlyMemory<byte> From, ReadOnlyMemory<byte> Until) BoundsOf(Ring ring, int partition) => (
        partition == 0 ? ReadOnlyMemory<byte>.Empty : RowKey.First(ring.StartOf(partition)),
        partition + 1 == ring.Document.Partitions.Length ? ReadOnlyMemory<byte>.Empty : RowKey.First(ring.StartOf(partition + 1)));
}
