using System.Numerics;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Which leaves a node divides into <see cref="Subleaves"/>, and how finely. Pure.</summary>
/// <remarks>
/// The leaves cover the whole token space, of which a node in a large cluster holds little. It divides only the leaves of its own
/// partitions, into at most as many subleaves as the tree has leaves. The data per subleaf thus depends on the node's data alone.
/// </remarks>
internal sealed class SubleafPlan
{
    private readonly bool[] _segments;

    private SubleafPlan(int bits, bool[] segments)
    {
        Bits = bits;
        _segments = segments;
    }

    public static SubleafPlan None { get; } = new(0, []);

    /// <summary>The base-2 logarithm of the number of subleaves per leaf; 0 if no leaf is divided.</summary>
    public int Bits { get; }

    /// <summary>The plan for a node.</summary>
    /// <param name="shape">The shape of its tree.</param>
    /// <param name="ring">The ring.</param>
    /// <param name="self">The node.</param>
    /// <param name="tableBytes">The size of its data.</param>
    /// <param name="leafLimitBytes">Smaller leaves are not divided.</param>
    public static SubleafPlan Of(LeafShape shape, Ring ring, ReplicaId self, long tableBytes, long leafLimitBytes)
    {
        var partitions = ring.Document.Partitions.Length;
        var held = Enumerable.Range(0, partitions).Where(partition => ring.WriteOwnerIdsOf(partition).Contains(self))
            .Select(partition => shape.RangeOf(partition, partitions)).ToList();
        return tableBytes < held.Sum(range => range.Count) * leafLimitBytes ? None : Of(shape, held);
    }

    /// <summary>The finest plan for the leaves that a node holds.</summary>
    public static SubleafPlan Of(LeafShape shape, IEnumerable<LeafRange> held)
    {
        var segments = new bool[shape.Segments];
        foreach (var range in held)
        {
            var first = range.From / shape.SegmentLeaves;
            var last = (range.Until - 1) / shape.SegmentLeaves;
            segments.AsSpan(first, last - first + 1).Fill(true);
        }

        var count = segments.AsSpan().Count(true);
        var bits = count == 0 ? 0 : Math.Min(BitOperations.Log2((uint)(segments.Length / count)), TreeQuery.MaximumSubleafBits);
        return bits == 0 ? None : new SubleafPlan(bits, segments);
    }

    public bool Covers(int segment) => Bits > 0 && _segments[segment];
}
