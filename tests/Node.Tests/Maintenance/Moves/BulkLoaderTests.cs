using AkkaKv.Protocol;

namespace AkkaKv.Node.Tests;

[Soak("nodes")]
public sealed class BulkLoaderTests
{
    private const int Keys = 1_000;
    private const int ValueBytes = 24_000;

    [Fact]
    public async Task Joining_node_should_ingest_its_partitions_with_exact_leaves_and_keys()
    {
        await using var cluster = new TestCluster(4, "akkakv.cluster { partitions = 16, auto-commit = on }\nakkakv.loops = 2");
        await Task.WhenAll(cluster.Nodes.Take(3).Select(node => node.StartAndServeAsync()));
        await using (var client = AkkaKvClient.Connect([$"127.0.0.1:{cluster[0].Port}"], new AkkaKvClientOptions { Timeout = Eventually.Limit }))
        {
            var value = new string('x', ValueBytes);
            foreach (var keys in Enumerable.Range(0, Keys).Chunk(50)) await Task.WhenAll(keys.Select(key => client.PutAsync($"key-{key}", value)));
        }

        await cluster[3].StartAndServeAsync();
        await Eventually.HoldsAsync(
            () => cluster[3].Running.Parts.Context.Ring is { IsMoving: false, Document.Members.Length: 4 }, "the partitions have moved");

        var (disk, ring) = (cluster[3].Running.Parts.Disk, cluster[3].Running.Parts.Context.Ring!);
        var owned = Enumerable.Range(0, Keys).Select(key => Token.Of(System.Text.Encoding.UTF8.GetBytes($"key-{key}")))
            .Count(token => ring.OwnerIdsOf(ring.PartitionOf(token)).Contains(cluster[3].Running.Parts.Context.Self));
        Assert.Equal(owned, StoreScan.Of(disk.Stores, default, RowKey.End).Count());
        Assert.InRange(disk.Stores.Sum(store => store.Statistics.Commits.LogBytesWritten), 1, (long)owned * ValueBytes / 5);

        var all = new ReplicaKeyScan(default, default, ReplicaKeyScan.MaximumKeys, ReplicaKeyScan.MaximumBytes);
        Assert.Equal(owned, disk.KeyIndexes.Sum(index => index.Read(all) is { } page ? page.Keys.Count : 0));
        foreach (var (leaves, store) in disk.Leaves.Zip(disk.Stores))
        {
            Assert.Equal(0, leaves.DoubtfulBlocks);
            var difference = new ulong[leaves.Shape.Leaves];
            leaves.AddTo(0, difference);
            foreach (var row in store.Scan(default, RowKey.End))
                difference[leaves.Shape.LeafOf(RowKey.TokenOf(row.Key.Span))] ^= RecordHashReader.Hash(row.Value, RowKey.KeyOf(row.Key).Span);
            Assert.False(difference.AsSpan().ContainsAnyExcept(0ul));
        }
    }
}
