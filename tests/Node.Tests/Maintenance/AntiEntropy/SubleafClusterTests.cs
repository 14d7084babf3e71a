using AkkaKv.Protocol;
using Record = AkkaKv.Protocol.Record;

namespace AkkaKv.Node.Tests;

public sealed class SubleafClusterTests
{
    [Fact]
    [Soak("nodes")]
    public async Task Nodes_should_divide_their_leaves_and_repair_through_them()
    {
        await using var cluster = await TestCluster.StartAsync(
            nodes: 4,
            """
            akkakv.memory = 2GiB
            akkakv.cluster { expect = 4, partitions = 8, replicas = 2 }
            akkakv.repair { leaves = 65536, leaf-bytes = 0, interval = 200ms }
            """);
        var nodes = cluster.Nodes.Select(node => node.Running.Parts).ToList();
        await Eventually.HoldsAsync(
            () => nodes.SelectMany(node => node.Disk.Leaves).All(leaves => leaves.SubleafCount == 65_536), "all subleaves are built");
        await cluster.Http.PutUntilWrittenAsync("/kv/key?w=all", "old");

        var ring = nodes[0].Context.Ring!;
        var (rowKey, token) = (RowKey.Of("key"u8), Token.Of("key"u8));
        var owners = ring.OwnerIdsOf(ring.PartitionOf(token)).Select(owner => nodes.Single(node => node.Context.Self == owner)).ToList();
        var newer = Record.Write(RecordOn(owners[0]), RecordOn(owners[0]).Vector, new Sibling
        {
            Dot = new Dot(new VersionActor(owners[0].Context.Self, 1_000), 1),
            WriteId = new WriteId(Guid.NewGuid(), 1),
            Timestamp = new HybridTimestamp(1),
        });
        var store = new ReplicaStore("key"u8.ToArray(), RecordCodec.Encode(newer));
        Assert.IsType<ReplicaStored>(await owners[0].Replicas.AskAsync(owners[0].Context.Self, store, ring.Epoch, default));

        await Eventually.HoldsAsync(() => RecordOn(owners[1]).Hash("key"u8) == newer.Hash("key"u8), "the other owner is repaired");
        Assert.All(owners, owner =>
        {
            var leaves = owner.Disk.Leaves[StoreIndex.Of(token, owner.Disk.Stores.Length)];
            var expected = new ulong[2];
            expected[leaves.Shape.Divided(1).LeafOf(token) % 2] = newer.Hash("key"u8);
            Assert.Equal(expected, leaves.SubleavesOf(leaves.Shape.LeafOf(token)));
        });

        Record RecordOn(NodeParts node) =>
            RecordCodec.Decode(node.Disk.Stores[StoreIndex.Of(token, node.Disk.Stores.Length)].Get(rowKey)!.Value);
    }
}
