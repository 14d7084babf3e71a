using System.Collections.Immutable;
using System.Numerics;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>One node's response to a <see cref="TreeQuery"/> for subleaves.</summary>
internal sealed class SubleafHashes
{
    private readonly ImmutableArray<uint> _leaves;
    private readonly ulong[] _hashes;

    /// <exception cref="RefusalException">The response does not fit the query.</exception>
    public SubleafHashes(TreeQuery query, TreeHashes reply)
    {
        var halves = reply.Hashes;
        var each = halves.Length / (2 * query.Nodes.Length);
        if (!BitOperations.IsPow2(each) || each > 1 << (int)query.SubleafBits || halves.Length != 2 * each * query.Nodes.Length)
        {
            throw new RefusalException(new ReplicaRefusal(
                RefusalReason.NotComparable, $"the peer sent {halves.Length} hashes for the subleaves of {query.Nodes.Length} leaves"));
        }

        Bits = BitOperations.Log2((uint)each);
        _leaves = query.Nodes;
        _hashes = new ulong[halves.Length / 2];
        for (var index = 0; index < _hashes.Length; index++) _hashes[index] = halves[2 * index] | ((ulong)halves[2 * index + 1] << 32);
    }

    /// <summary>The base-2 logarithm of the number of subleaves per leaf; 0 if the node sent the leaves themselves.</summary>
    public int Bits { get; }

    public static TreeHashes ToReply(ulong[] hashes) => new([.. hashes.SelectMany(hash => new[] { (uint)hash, (uint)(hash >> 32) })]);

    /// <summary>The subleaves that differ from a response for the same leaves, numbered at that response's coarser resolution.</summary>
    public IEnumerable<uint> DifferencesFrom(SubleafHashes coarser)
    {
        Invariant.Assert(coarser.Bits <= Bits, "Subleaves can be merged, but not divided.");
        var folded = Subleaves.Fold(_hashes, coarser._hashes.Length);
        var each = 1 << coarser.Bits;
        return Enumerable.Range(0, folded.Length).Where(index => folded[index] != coarser._hashes[index])
            .Select(index => (_leaves[index / each] << coarser.Bits) + (uint)(index % each));
    }
}
