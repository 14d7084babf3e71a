using System.Collections.Immutable;
using System.Runtime.InteropServices;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>The keys that one replica is asked for, and its responses.</summary>
/// <param name="replica">The replica.</param>
/// <param name="suppliesRecords">True if the keys' records come from this replica.</param>
internal sealed class VectorPart(ReplicaId replica, bool suppliesRecords)
{
    public ReplicaId Replica => replica;

    public bool SuppliesRecords => suppliesRecords;

    /// <summary>The position of each of its keys in the request.</summary>
    public List<int> Indexes { get; } = [];

    public bool IsEmpty => Indexes.Count == 0;

    public RegisterVectorQuery? Query { get; set; }

    public RegisterVector? FirstLook { get; set; }

    /// <summary>Null if the replica is asked only once.</summary>
    public RegisterVector? SecondLook { get; set; }

    public ImmutableArray<ReadOnlyMemory<byte>> KeysIn(ReadKeys request)
    {
        var keys = new ReadOnlyMemory<byte>[Indexes.Count];
        for (var position = 0; position < keys.Length; position++) keys[position] = request.Keys[Indexes[position]];
        return ImmutableCollectionsMarshal.AsImmutableArray(keys);
    }

    public void Clear()
    {
        Indexes.Clear();
        Query = null;
        FirstLook = null;
        SecondLook = null;
    }
}
