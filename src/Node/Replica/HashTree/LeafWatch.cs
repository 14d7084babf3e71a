using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>
/// The state of a block's check against its rows. It starts as a copy of the block's leaves, and follows their changes up to the snapshot
/// from which the rows are read. The rows are then XORed out, which leaves the errors. The block's subleaves are built from the same rows,
/// plus the changes after the snapshot.
/// </summary>
/// <remarks><see cref="AddRow"/> belongs to the checking thread. <see cref="LeafTable"/> calls the other methods under its lock.</remarks>
/// <param name="shape">The shape of the tree.</param>
/// <param name="block">The block.</param>
/// <param name="sequence">The sequence number of the last row that the leaves include.</param>
/// <param name="leaves">A copy of the block's leaves.</param>
/// <param name="subleafBits">The base-2 logarithm of the number of subleaves to build for each leaf; 0 for none.</param>
internal sealed class LeafWatch(LeafShape shape, int block, ulong sequence, ulong[] leaves, int subleafBits)
{
    private readonly ulong[] _subleavesOfRows = subleafBits == 0 ? [] : new ulong[leaves.Length << subleafBits];
    private readonly ulong[] _laterSubleafDeltas = subleafBits == 0 ? [] : new ulong[leaves.Length << subleafBits];

    /// <summary>The changes so far; null once the snapshot is known.</summary>
    private List<(ulong Sequence, LeafDelta Delta)>? _changes = [];

    public int Block { get; } = block;

    public LeafRange Leaves { get; } = new(block * shape.BlockLeaves, (block + 1) * shape.BlockLeaves);

    /// <summary>The sequence number after which changes are recorded.</summary>
    public ulong Sequence { get; } = sequence;

    /// <summary>Once all rows are added, the XOR of each leaf's hash and its correct hash.</summary>
    public ReadOnlySpan<ulong> Errors => leaves;

    /// <summary>Records a change, if it is in the block.</summary>
    public void Add(ulong sequence, LeafDelta delta)
    {
        if (!Leaves.Contains(shape.LeafOf(delta.Token))) return;
        if (_changes is null) AddLater(delta);
        else _changes.Add((sequence, delta));
    }

    /// <summary>Sets the sequence number of the snapshot. All changes up to it have been recorded.</summary>
    public void UseSnapshot(ulong sequence)
    {
        foreach (var change in _changes ?? [])
        {
            if (change.Sequence <= sequence) leaves[shape.LeafOf(change.Delta.Token) - Leaves.From] ^= change.Delta.Hash;
            else AddLater(change.Delta);
        }

        _changes = null;
    }

    /// <summary>Adds a record of the snapshot.</summary>
    public void AddRow(Token token, ulong hash)
    {
        leaves[shape.LeafOf(token) - Leaves.From] ^= hash;
        if (subleafBits > 0) _subleavesOfRows[SubleafOf(token)] ^= hash;
    }

    /// <summary>Once all rows are added, the block's current subleaves; empty if none were built.</summary>
    public ulong[] CurrentSubleaves()
    {
        var current = new ulong[_subleavesOfRows.Length];
        for (var index = 0; index < current.Length; index++) current[index] = _subleavesOfRows[index] ^ _laterSubleafDeltas[index];
        return current;
    }

    private void AddLater(LeafDelta delta)
    {
        if (subleafBits > 0 && delta.SelectsSubleaf) _laterSubleafDeltas[SubleafOf(delta.Token)] ^= delta.Hash;
    }

    private int SubleafOf(Token token) => shape.Divided(subleafBits).LeafOf(token) - (Leaves.From << subleafBits);
}
