using System.Text;
using AkkaKv.Protocol;
using AkkaKv.Storage;
using AkkaKv.Testing;
using Xunit.Abstractions;

namespace AkkaKv.Node.Tests;

/// <summary>Measures the bytes that the repair of one key reads from a store's files.</summary>
public sealed class RepairReadCostTests(ITestOutputHelper output)
{
    private const double NodeBytes = 1e12;
    private const int Replicas = 9;
    private const int ValueBytes = 8_000;

    private static readonly ByteRateLimiter Unlimited = new(long.MaxValue, TimeProvider.System);

    /// <summary>One leaf is filled with as much data as it would hold in a full-size tree, on a node of one terabyte.</summary>
    [Theory]
    [InlineData(9)]
    [InlineData(30)]
    [InlineData(100)]
    [InlineData(300)]
    public async Task Repair_of_one_key_should_read_about_a_megabyte_in_any_cluster(int nodes)
    {
        var leafBytes = NodeBytes * nodes / Replicas / (1 << LeafShape.SliceBits);
        var keys = KeysInFirstLeaf().Take((int)(leafBytes / ValueBytes)).ToList();
        var peerFiles = new FaultInjectionFileSystem();
        await using var local = await FillAsync(new FaultInjectionFileSystem(), keys);
        await using var peer = await FillAsync(peerFiles, keys);
        await local.WriteAsync(keys[0]);

        var undivided = await BytesReadByPeerAsync();
        var plan = SubleafPlan.Of(LeafStore.Shape, [new LeafRange(0, LeafStore.Shape.Leaves * Replicas / nodes)]);
        await local.DivideAsync(plan);
        await peer.DivideAsync(plan);
        var divided = await BytesReadByPeerAsync();

        output.WriteLine($"{nodes} nodes: {undivided / 1e6:F2} MB without subleaves, {divided / 1e6:F2} MB with {1 << plan.Bits} per leaf");
        Assert.InRange(undivided / leafBytes, 0.9, 1.5);
        Assert.InRange(divided, 500_000, 2_500_000);

        async Task<long> BytesReadByPeerAsync()
        {
            var before = peerFiles.BytesRead;
            var range = LeafStore.Shape.RepairRangeOf(partition: 0, partitions: 256);
            var report = await PartitionExchange.RunAsync(ServerOf(local), ServerOf(peer), Unlimited, range, ExchangeMode.Both, default);
            Assert.Equal((1, 1), (report.Differences, report.RecordsSent));
            return peerFiles.BytesRead - before;
        }
    }

    private static IEnumerable<string> KeysInFirstLeaf() => Enumerable.Range(0, int.MaxValue).Select(number => $"key-{number}")
        .Where(key => LeafStore.Shape.LeafOf(Token.Of(Encoding.UTF8.GetBytes(key))) == 0);

    private static async Task<LeafStore> FillAsync(IFileSystem files, List<string> keys)
    {
        var store = LeafStore.Open(files, new StorageOptions { BlockCacheBytes = 0 });
        store.ValueBytes = ValueBytes;
        foreach (var batch in keys.Chunk(200)) await store.WriteAsync(batch);
        await store.Store.FlushAsync();
        return store;
    }

    private static RepairServer ServerOf(LeafStore store) =>
        new(new MerkleTree([store.Leaves]), new StoreRows([store.Store]), new DiscardingWriter(), Unlimited);

    /// <summary>Leaves the difference in place, so that every exchange repairs the same key.</summary>
    private sealed class DiscardingWriter : IRecordWriter
    {
        public Task<ReplicaReply> StoreAsync(ReplicaStore store, long ringEpoch, CancellationToken cancellation) =>
            Task.FromResult<ReplicaReply>(new ReplicaStored());
    }
}
