using System.Numerics;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>The subleaves of one store, as of the sequence number of its <see cref="LeafImage"/>.</summary>
/// <param name="Bits">For each segment, the base-2 logarithm of the number of subleaves per leaf; 0 if it has none.</param>
/// <param name="Hashes">The subleaves of those segments, in order. The array may be longer.</param>
internal sealed record SubleafImage(byte[] Bits, ulong[] Hashes)
{
    public static int CountOf(LeafShape shape, ReadOnlySpan<byte> bits)
    {
        var count = 0;
        foreach (var segmentBits in bits) count += segmentBits == 0 ? 0 : shape.SegmentLeaves << segmentBits;
        return count;
    }
}

/// <summary>
/// Divides leaves of a store's Merkle tree into equal parts, so that an exchange reads only the part of a leaf that differs. Like a leaf,
/// a subleaf is the XOR of its records' hashes. Subleaves are allocated by segment (<see cref="LeafShape.Segments"/>).
/// </summary>
/// <remarks>
/// <para>Subleaves are a cache that verifies itself: those of a leaf must XOR to that leaf. If they have missed a change, they are off by
/// that record's hash, which no change to another subleaf cancels. The segment is then discarded until <see cref="LeafCheck"/> has rebuilt
/// it, and exchanges read its leaves whole. A change must therefore reach the right subleaf or none at all.</para>
/// <para>Invariant: there are no more subleaves than leaves. Not thread-safe; <see cref="LeafTable"/> holds its lock.</para>
/// </remarks>
internal sealed class Subleaves(LeafShape shape)
{
    /// <summary>The hashes of each segment. Empty until the first segment has any, because most nodes never need subleaves.</summary>
    private ulong[]?[] _segments = [];

    public SubleafPlan Plan { get; private set; } = SubleafPlan.None;

    /// <summary>The number of subleaves.</summary>
    public int Count { get; private set; }

    /// <summary>XORs equal groups of adjacent hashes, so that <paramref name="count"/> remain.</summary>
    public static ulong[] Fold(ReadOnlySpan<ulong> hashes, int count)
    {
        var folded = new ulong[count];
        var group = hashes.Length / count;
        for (var index = 0; index < hashes.Length; index++) folded[index / group] ^= hashes[index];
        return folded;
    }

    /// <summary>Discards the subleaves that a plan does not cover, and merges those that are too fine for it.</summary>
    public void Use(SubleafPlan plan)
    {
        Plan = plan;
        for (var segment = 0; segment < _segments.Length; segment++)
        {
            if (_segments[segment] is { } hashes && (!plan.Covers(segment) || BitsOf(hashes) > plan.Bits)) Install(segment, hashes);
        }
    }

    /// <summary>Applies a change, whose token must be exact enough to select any subleaf.</summary>
    public void Change(Token token, ulong delta)
    {
        if (Count == 0 || _segments[shape.LeafOf(token) / shape.SegmentLeaves] is not { } hashes) return;
        hashes[shape.Divided(BitsOf(hashes)).LeafOf(token) & (hashes.Length - 1)] ^= delta;
    }

    /// <summary>A copy of a leaf's subleaves. If it has none that match its hash, the result is that hash alone.</summary>
    public ulong[] Of(int leaf, ulong hash)
    {
        var segment = leaf / shape.SegmentLeaves;
        if (Count == 0 || _segments[segment] is not { } hashes) return [hash];
        var each = hashes.Length / shape.SegmentLeaves;
        var subleaves = hashes.AsSpan(leaf % shape.SegmentLeaves * each, each);
        if (Fold(subleaves, 1)[0] == hash) return subleaves.ToArray();
        Set(segment, null);
        return [hash];
    }

    /// <summary>The number of bits with which to rebuild a block's subleaves; 0 if it needs none.</summary>
    public int PlannedBitsOf(int block) => SegmentsOf(block).Any(Plan.Covers) ? Plan.Bits : 0;

    /// <summary>The first block that lacks planned subleaves and is not skipped; null if there is none.</summary>
    public int? NextMissing(Func<int, bool> isSkipped)
    {
        for (var segment = 0; Plan.Bits > 0 && segment < shape.Segments; segment++)
        {
            if (!Plan.Covers(segment) || (Count > 0 && _segments[segment] is not null)) continue;
            var block = segment * shape.SegmentLeaves / shape.BlockLeaves;
            if (!isSkipped(block)) return block;
        }

        return null;
    }

    /// <summary>Replaces the subleaves of a block, as far as the plan covers it.</summary>
    public void Replace(int block, ReadOnlySpan<ulong> hashes)
    {
        var each = hashes.Length / (shape.BlockLeaves / shape.SegmentLeaves);
        foreach (var segment in SegmentsOf(block))
        {
            Install(segment, hashes[..each]);
            hashes = hashes[each..];
        }
    }

    /// <summary>Copies all subleaves into a buffer with room for <see cref="Count"/> hashes.</summary>
    public SubleafImage CopyTo(ulong[] buffer)
    {
        var bits = new byte[shape.Segments];
        var copied = 0;
        for (var segment = 0; segment < _segments.Length; segment++)
        {
            if (_segments[segment] is not { } hashes) continue;
            bits[segment] = (byte)BitsOf(hashes);
            hashes.CopyTo(buffer, copied);
            copied += hashes.Length;
        }

        return new SubleafImage(bits, buffer);
    }

    public void Load(SubleafImage image)
    {
        var loaded = 0;
        for (var segment = 0; segment < image.Bits.Length; segment++)
        {
            if (image.Bits[segment] == 0) continue;
            var length = shape.SegmentLeaves << image.Bits[segment];
            Set(segment, image.Hashes.AsSpan(loaded, length).ToArray());
            loaded += length;
        }
    }

    private void Install(int segment, ReadOnlySpan<ulong> hashes) =>
        Set(segment, Plan.Covers(segment) ? Fold(hashes, Math.Min(hashes.Length, shape.SegmentLeaves << Plan.Bits)) : null);

    private void Set(int segment, ulong[]? hashes)
    {
        if (_segments.Length == 0) _segments = new ulong[]?[shape.Segments];
        Count += (hashes?.Length ?? 0) - (_segments[segment]?.Length ?? 0);
        _segments[segment] = hashes;
        Invariant.Assert(Count <= shape.Leaves, "The memory budget allows no more subleaves than leaves.");
    }

    private int BitsOf(ulong[] segment) => BitOperations.Log2((uint)(segment.Length / shape.SegmentLeaves));

    private IEnumerable<int> SegmentsOf(int block)
    {
        var count = shape.BlockLeaves / shape.SegmentLeaves;
        return Enumerable.Range(block * count, count);
    }
}
