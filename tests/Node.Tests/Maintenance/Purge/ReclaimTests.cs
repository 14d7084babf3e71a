using System.Net;
using System.Text;
using AkkaKv.Protocol;
using AkkaKv.Storage;
using Record = AkkaKv.Protocol.Record;

namespace AkkaKv.Node.Tests;

/// <summary>Automatic purges and forced compaction in real nodes.</summary>
[Trait("Category", "Slow")]
public sealed class ReclaimTests
{
    private const string Small = "akkakv.cluster.partitions = 8\n";
    private const string Eager = Small + "akkakv.reclaim { purge-interval = 10ms, expiry-delay = 1s }\n";

    /// <summary>Tests that write to a store directly bypass its Merkle tree.</summary>
    private const string Manual = Small + "akkakv.repair.enabled = off\nakkakv.repair-jobs.purges = off\n";

    [Fact]
    public async Task Deleted_and_expired_keys_should_be_purged_without_an_operator()
    {
        await using var cluster = await TestCluster.StartAsync(3, Eager);
        var ring = cluster[0].Running.Parts.Context.Ring!;
        var keys = Enumerable.Range(0, 120).Select(number => $"k{number}").ToLookup(key => ring.PartitionOf(RowKey.TokenOf(RowOf(key))));
        await Task.WhenAll(keys[0].Concat(keys[1]).Select(key => PutAsync(cluster, $"{key}?w=all")));
        await Task.WhenAll(keys[2].Select(key => PutAsync(cluster, $"{key}?w=all&ttl=1")));
        await Task.WhenAll(keys[3].Select(key => PutAsync(cluster, $"{key}?w=all&ttl=3600")));
        await Task.WhenAll(keys[1].Select(key => cluster.Http.DeleteAsync($"/kv/{key}?w=all")));

        await Eventually.HoldsAsync(
            () => cluster.Nodes.All(node => CountRecords(node) == keys[0].Count() + keys[3].Count()), "only the live keys remain");

        foreach (var key in keys[0].Concat(keys[3])) Assert.Equal(HttpStatusCode.OK, (await cluster.Http.GetAsync($"/kv/{key}")).Status);
        var purges = cluster[0].Running.Parts.Disk.Directory.Purges;
        Assert.Equal([1, 2], Enumerable.Range(0, 8).Where(partition => purges.Of(ring.RangeOf(partition)).Number > 0));
    }

    [Fact]
    public async Task Compact_should_purge_and_shrink_every_node_and_report_what_blocks_it()
    {
        await using var cluster = await TestCluster.StartAsync(3, Small);
        Assert.All((await ProgressAsync(cluster[0])).Members, member => Assert.Equal(MemberCompactionInfo.Idle, member.State));
        Assert.Equal(HttpStatusCode.BadRequest, (await cluster.Http.PostAsync("/cluster/compact?node=n1", "")).Status);
        await Task.WhenAll(Enumerable.Range(0, 100).Select(number => PutAsync(cluster, $"k{number}?w=all")));
        foreach (var node in cluster.Nodes) await node.Running.Parts.Disk.Stores[0].FlushAsync();
        await Task.WhenAll(Enumerable.Range(10, 90).Select(number => cluster.Http.DeleteAsync($"/kv/k{number}?w=all")));
        await cluster[0].Running.Parts.Reclaim.Space.ForceRefreshAsync();
        var space = (await StatusAsync(cluster[0])).Space!;
        Assert.True(
            space is { LiveKeys: > 5 and < 15, Tombstones: > 85 and < 95, ReclaimableBytes: > 50_000, PurgeBlockedBy: null }, $"{space}");

        var result = await CompactAsync(cluster[0], observer: cluster[1]);

        Assert.Equal((90, 8), (result.Sum(member => member.Removed), result.Sum(member => member.PartitionsPurged)));
        Assert.All(result, member =>
        {
            Assert.Equal((MemberCompactionInfo.Done, null, 0), (member.State, member.BlockedBy, member.Remaining));
            Assert.InRange(member.TableBytes, 1, member.TableBytesBefore / 4);
        });
        Assert.All(cluster.Nodes, node => Assert.Equal(10, CountRecords(node)));
        var status = await StatusAsync(cluster[2]);
        Assert.Equal((10, 10, 0), (status.EstimatedKeys, status.Space!.LiveKeys, status.Space.ReclaimableBytes));

        await cluster.Http.DeleteAsync("/kv/k0?w=all");
        await cluster[2].StopAsync();
        await Eventually.HoldsAsync(
            async () => (await StatusAsync(cluster[0])).Space!.PurgeBlockedBy == "n3 is unreachable"
                && (await StatusAsync(cluster[1])).Space!.PurgeBlockedBy == "n3 is unreachable",
            "the status names the member that blocks purges");

        result = await CompactAsync(cluster[1], observer: cluster[0]);

        Assert.Equal(
            [("n1", "done", "n3 is unreachable", 1), ("n2", "done", "n3 is unreachable", 1), ("n3", "unreachable", null, null)],
            result.Select(member => (member.Name, member.State, member.BlockedBy, member.Remaining)).Order());
    }

    [Fact]
    public async Task Purge_should_find_dense_and_sparse_tombstones_across_pages()
    {
        await using var cluster = await OneNode.StartAsync(Manual);
        var rows = RowsOfPartitionZero(12_000);
        static bool IsDeleted(int index) => index < 7000 ? index % 10 != 0 : index % 97 == 0;
        await StoreAsync(cluster[0], rows.Select((row, index) => (row, RecordOf(IsDeleted(index)))));
        Assert.Equal("akkakv.repair-jobs.purges is off", (await StatusAsync(cluster[0])).Space!.PurgeBlockedBy);

        var result = Assert.Single(await CompactAsync(cluster[0], cluster[0]));

        Assert.Equal(Enumerable.Range(0, rows.Count).Count(IsDeleted), result.Removed);
        Assert.Equal(
            rows.Where((_, index) => !IsDeleted(index)).Select(Convert.ToHexString),
            Records(cluster[0]).Select(row => Convert.ToHexString(row.Key.Span)));
    }

    [Fact]
    [Soak("nodes")]
    public async Task Partition_with_more_tombstones_than_one_purge_takes_should_be_purged_completely()
    {
        await using var cluster = await OneNode.StartAsync(Manual);
        var (count, tombstone) = (PurgeCandidates.RecordsLimit + 10_000, RecordOf(isDeleted: true));
        await StoreAsync(cluster[0], RowsOfPartitionZero(count).Select(row => (row, tombstone)));

        Assert.Equal(count, Assert.Single(await CompactAsync(cluster[0], cluster[0])).Removed);

        Assert.Equal(0, CountRecords(cluster[0]));
        Assert.Equal(2UL, cluster[0].Running.Parts.Disk.Directory.Purges.NumberOf(default));
    }

    [Fact]
    public async Task Many_long_vectors_should_be_pruned_in_several_purges_that_leave_the_purge_table_small()
    {
        await using var cluster = await OneNode.StartAsync(Manual);
        var record = RecordOf(isDeleted: false, epochs: Pruning.PruneFrom);
        await StoreAsync(cluster[0], RowsOfPartitionZero(PruningCandidates.VectorsLimit + 100).Select(row => (row, record)));

        await CompactAsync(cluster[0], cluster[0]);

        Assert.All(Records(cluster[0]), row => Assert.Single(RecordCodec.Decode(row.Value).Vector.Entries));
        var state = cluster[0].Running.Parts.Disk.Directory.Purges.Current.ValueOf(default);
        Assert.Equal((3UL, false, null), (state.Number, state.IsOpen, state.Pruned));
    }

    private static byte[] RowOf(string key) => RowKey.Of(Encoding.UTF8.GetBytes(key));

    /// <summary>Row keys in the first of eight partitions, in token order.</summary>
    private static List<byte[]> RowsOfPartitionZero(int count) =>
    [
        .. Enumerable.Range(0, int.MaxValue).Select(number => RowKey.Of(BitConverter.GetBytes(number))).Where(row => row[0] < 32).Take(count)
            .OrderBy(row => RowKey.TokenOf(row).Value),
    ];

    private static byte[] RecordOf(bool isDeleted, int epochs = 1)
    {
        var actors = Enumerable.Range(1, epochs).Select(epoch => new VersionActor(new ReplicaId(7), (uint)epoch)).ToList();
        return RecordCodec.Encode(Record.Write(null, VersionVector.Of(actors.Select(actor => new VectorEntry(actor, 1))), new Sibling
        {
            Dot = new Dot(actors[^1], 2),
            WriteId = new WriteId(Guid.Empty, 1),
            Timestamp = HybridTimestamp.Of(1),
            IsTombstone = isDeleted,
        }));
    }

    private static async Task StoreAsync(TestNode node, IEnumerable<(byte[] RowKey, byte[] Record)> rows)
    {
        foreach (var chunk in rows.Chunk(10_000))
        {
            var batch = new WriteBatch();
            foreach (var (rowKey, record) in chunk) batch.Put(rowKey, record);
            await Assert.Single(node.Running.Parts.Disk.Stores).CommitAsync(batch);
        }
    }

    private static async Task PutAsync(TestCluster cluster, string target)
    {
        var value = new byte[1000];
        Random.Shared.NextBytes(value);
        Assert.Equal(HttpStatusCode.NoContent, (await cluster.Http.PutAsync($"/kv/{target}", value)).Status);
    }

    private static IEnumerable<StorageRow> Records(TestNode node) => StoreScan.Of(node.Running.Parts.Disk.Stores, default, RowKey.End);

    private static int CountRecords(TestNode node) => Records(node).Count();

    private static async Task<ClusterStatus> StatusAsync(TestNode node) => ClusterStatus.Parse((await node.Http.GetAsync("/cluster/status")).Body);

    private static async Task<CompactionResponse> ProgressAsync(TestNode node) =>
        ApiJson.Deserialize<CompactionResponse>((await node.Http.GetAsync("/cluster/compact")).Body);

    private static async Task<IReadOnlyList<MemberCompactionInfo>> CompactAsync(TestNode node, TestNode observer)
    {
        var progress = ApiJson.Deserialize<CompactionResponse>((await node.Http.PostAsync("/cluster/compact", "")).Body);
        Assert.True(progress.IsRunning);
        // The largest purge here takes tens of seconds of CPU time on a slow machine.
        await Eventually.HoldsAsync(
            5 * Eventually.Limit, async () => !(progress = await ProgressAsync(observer)).IsRunning, "the compaction ends",
            () => Task.FromResult(string.Join(' ', progress.Members)));
        return progress.Members;
    }
}
