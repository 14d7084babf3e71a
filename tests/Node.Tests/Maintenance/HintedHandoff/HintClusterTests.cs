using System.Net;
using AkkaKv.Protocol;
using Record = AkkaKv.Protocol.Record;

namespace AkkaKv.Node.Tests;

/// <summary>Real nodes store hints for a node that is down and replay them when it returns.</summary>
[Soak("nodes")]
public sealed class HintClusterTests
{
    private const string NoRepair = "akkakv.repair.interval = 30d";

    [Theory]
    [InlineData(3, 1L << 30)]
    [InlineData(4, 1L << 30)]
    // Smaller than one partition's hints, so all hints collapse into ranges.
    [InlineData(4, 65_536)]
    public async Task Node_that_was_down_should_receive_missed_writes_without_anti_entropy(int nodes, long limit)
    {
        await using var cluster = await TestCluster.StartAsync(
            nodes, $"akkakv.hints {{ interval = 20ms, limit-bytes = {limit} }}\nakkakv.cluster.expect = {nodes}\n{NoRepair}");
        await cluster[nodes - 1].StopAsync();
        await Eventually.HoldsAsync(() => cluster.Nodes.Take(nodes - 1)
            .All(node => node.Running.Parts.Peers.ConnectedMembers == nodes - 1), "the others know that it is away");
        for (var key = 0; key < 400; key++)
            Assert.Equal(
                HttpStatusCode.NoContent, (await cluster[key % (nodes - 1)].Http.PutAsync($"/kv/key-{key}", new string('x', 2000))).Status);
        await Eventually.HoldsAsync(() => HeldBy(cluster, nodes - 1) > 0, "hints are kept");
        if (limit < 1L << 30)
            await Eventually.HoldsAsync(() => cluster.Nodes.Take(nodes - 1)
                .Any(node => node.Running.Parts.Disk.Hints.Totals.Any(totals => totals.Ranges > 0)), "hints become ranges");

        await cluster[nodes - 1].StartAndServeAsync();
        await Eventually.HoldsAsync(
            () => cluster.Nodes.All(node => node.Running.Parts.Disk.Hints.Targets.Count == 0), "all hints are handed over");
        await Eventually.HoldsAsync(
            () => cluster[nodes - 1].Running.Parts.Peers.CatchUp is { Unheard: 0 } state && !state.IsBehind(default), "it has caught up");
        var last = cluster[nodes - 1].Running.Parts;
        for (var key = 0; key < 400; key++)
        {
            var row = RowKey.Of(System.Text.Encoding.UTF8.GetBytes($"key-{key}"));
            var owners = last.Context.Ring!.OwnersOf(RowKey.TokenOf(row)).Select(owner => owner.ReplicaId).ToList();
            foreach (var node in cluster.Nodes.Select(node => node.Running.Parts))
            {
                var isOwner = owners.Contains(node.Context.Self);
                // Copies written while a range was being settled may remain until the next stray copy check (StrayCopies).
                if (limit == 1L << 30 || isOwner)
                    await Eventually.HoldsAsync(() => isOwner == new StoreRows(node.Disk.Stores)
                        .Get(row) is not null, $"key-{key} is {(isOwner ? "at its owner" : "gone from")} {node.Context.Settings.Name}");
            }
        }

        var shown = (await cluster[0].Http.GetAsync("/cluster/hints")).Json;
        Assert.Equal(0, shown.GetProperty("hints").GetInt32());
        Assert.Empty(shown.GetProperty("targets").EnumerateArray());
    }

    [Fact]
    public async Task Hints_beyond_the_memory_budget_should_become_ranges_that_the_repair_rates_do_not_limit()
    {
        const string SlowRepair = "akkakv.repair { bytes-per-second = 1024, read-bytes-per-second = 65536 }";
        await using var cluster = await TestCluster.StartAsync(3, $"akkakv.memory = 256MiB\n{SlowRepair}\n{NoRepair}");
        var target = cluster[2].Running.Parts.Context.Self;
        await cluster[2].StopAsync();
        var holders = cluster.Nodes.Take(2).Select(node => node.Running.Parts).ToList();
        await Eventually.HoldsAsync(() => holders.TrueForAll(node => node.Peers.ConnectedMembers == 2), "the others know that n3 is down");

        // These hints exist only in the index, which is much faster than writing their keys.
        var random = new Random(1);
        foreach (var disk in holders.Select(node => node.Disk))
        {
            for (var hint = 0; hint < 200_000; hint++)
                disk.Hints.Put(target, new Token((ulong)random.NextInt64() << 1), new HintValue(RecordHash: 1, At: 1, CopyBytes: 0));
            await Eventually.HoldsAsync(() => disk.Hints.MemoryBytes <= disk.Memory.HintIndexLimitBytes, "the hints fit in the budget");
            Assert.NotEmpty(disk.Hints.RangesOf(target));
        }

        var keys = Enumerable.Range(0, 200).Select(number => $"key-{number}").ToList();
        foreach (var key in keys)
            Assert.Equal(HttpStatusCode.NoContent, (await cluster[0].Http.PutAsync($"/kv/{key}", new string('x', 8_000))).Status);
        await cluster[2].StartAndServeAsync();

        await Eventually.HoldsAsync(() => holders.TrueForAll(node => node.Disk.Hints.RangesOf(target).Count == 0), "no range is left");
        var rows = new StoreRows(cluster[2].Running.Parts.Disk.Stores);
        await Eventually.HoldsAsync(
            () => keys.TrueForAll(key => rows.Get(RowKey.Of(System.Text.Encoding.UTF8.GetBytes(key))) is not null), "n3 has every key");
    }

    [Fact]
    public async Task Copies_without_hints_should_be_handed_off_and_cleared()
    {
        await using var cluster = await TestCluster.StartAsync(4, $"akkakv.cluster.expect = 4\n{NoRepair}");
        var (ring, self) = (cluster[0].Running.Parts.Context.Ring!, cluster[0].Running.Parts);
        var partition = Enumerable.Range(0, ring.Document.Partitions.Length)
            .First(partition => !ring.OwnerIdsOf(partition).Contains(self.Context.Self));
        var key = Enumerable.Range(0, 100_000).Select(number => $"stray-{number}")
            .First(key => ring.PartitionOf(Token.Of(System.Text.Encoding.UTF8.GetBytes(key))) == partition);
        var bytes = System.Text.Encoding.UTF8.GetBytes(key);
        var record = Record.Write(null, VersionVector.Empty, new Sibling
        {
            Dot = new Dot(new VersionActor(self.Context.Self, self.Disk.Directory.Epoch), 1),
            WriteId = new WriteId(Guid.Empty, 1),
            Timestamp = HybridTimestamp.Of(1),
            Value = "x"u8.ToArray(),
        });
        var batch = new AkkaKv.Storage.WriteBatch();
        batch.Put(RowKey.Of(bytes), RecordCodec.Encode(record));
        await self.Disk.Stores[(int)(Token.Of(bytes).Value & (ulong)(self.Disk.Stores.Length - 1))].CommitAsync(batch);

        bool IsStored() => StoreScan.Of(self.Disk.Stores, default, RowKey.End).Any(row => row.Key.Span.SequenceEqual(RowKey.Of(bytes)));
        Assert.True(IsStored());
        var epoch = self.Disk.Directory.Epoch;
        cluster[0].Running.ActorSystem.ActorSelection("/user/akkakv/handoff").Tell(new StrayCopiesFound(ring.RangeOf(partition).First));
        await Eventually.HoldsAsync(() => !IsStored(), "the copy is handed off and removed");
        Assert.Equal(epoch + 1, self.Disk.Directory.Epoch);
        Assert.Equal("x", (await cluster[1].Http.GetAsync($"/kv/{key}?r=3&strict=true")).Json.GetProperty("value").GetString());
    }

    private static int HeldBy(TestCluster cluster, int count) => cluster.Nodes.Take(count).Sum(node => node.Running.Parts.Disk.Hints.Count)
        + cluster.Nodes.Take(count).Sum(node => node.Running.Parts.Disk.Hints.Totals.Sum(totals => totals.Ranges));
}
