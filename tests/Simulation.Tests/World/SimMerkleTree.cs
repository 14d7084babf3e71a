using System.Text;
using AkkaKv.Testing;

namespace AkkaKv.Simulation.Tests;

/// <summary>A real <see cref="MerkleTree"/> over a simulated disk. It is updated on request, and does not follow removals.</summary>
internal sealed class SimMerkleTree
{
    private readonly SimDisk _disk;
    private readonly LeafTable _leaves = new(new FaultInjectionFileSystem(), "/store", SimRepair.Shape);
    private readonly Dictionary<string, ulong> _hashes = [];
    private ulong _sequence;

    public SimMerkleTree(SimDisk disk)
    {
        _disk = disk;
        _leaves.Begin(0);
        Tree = new MerkleTree([_leaves]);
    }

    public MerkleTree Tree { get; }

    public void Update()
    {
        foreach (var (name, row) in _disk.Rows)
        {
            var key = Encoding.UTF8.GetBytes(name);
            var before = _hashes.GetValueOrDefault(name);
            var after = row.Record.Hash(key);
            if (before == after) continue;
            var deltas = new LeafDeltas();
            deltas.Add(RowKey.Of(key), before, after);
            _leaves.Take(++_sequence, deltas.Note.Span);
            _hashes[name] = after;
        }
    }
}
