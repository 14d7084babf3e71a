using System.Net;
using AkkaKv.Protocol;

namespace AkkaKv.Node.Tests;

public sealed class DiskReserveTests
{
    private const long MiB = 1 << 20;

    [Theory]
    [InlineData(1_000_000, 0, 200, "Normal")]
    [InlineData(1_000_000, 0, 100, "Critical")]
    [InlineData(1_000_000, 900_000, 9_600, "Normal")]
    [InlineData(1_000_000, 900_000, 9_500, "Low")]
    [InlineData(1_000_000, 900_000, 250, "Critical")]
    [InlineData(450, 280, 120, "Normal")]
    [InlineData(450, 280, 110, "Low")]
    [InlineData(450, 280, 65, "Critical")]
    public void Level_should_follow_the_amount_of_data(long diskMebibytes, long tableMebibytes, long freeMebibytes, string level)
    {
        var members = new MemberSpace(new ReplicaId(1));
        var reserve = new DiskReserve(DiskReserve.FileBytesOf(diskMebibytes * MiB, stores: 1), stores: 1, configuredBytes: null, members)
        {
            Volume = () => (freeMebibytes * MiB, diskMebibytes * MiB),
            TableBytes = () => tableMebibytes * MiB,
        };

        reserve.Measure();

        Assert.Equal(level, members.Own.ToString());
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task Full_cluster_should_serve_everything_but_growth_and_resume_without_a_restart()
    {
        await using var cluster = await TestCluster.StartAsync(hocon: """akkakv.cluster.consistency.strong = ["strong/"]""");
        await using var client = AkkaKvCluster.Connect(
            new AkkaKvOptions { Endpoints = [cluster.Http.Address.ToString()], Timeout = Eventually.Limit });
        string[] keys = ["plain", "strong/one", "strong/two", "strong/counter"];
        foreach (var key in keys) await cluster.Http.PutUntilWrittenAsync($"/kv/{key}?w=all", "1");

        await SetFreeSpaceAsync(cluster, MiB, SpaceLevel.Critical);

        var rejected = await cluster.Http.PutAsync("/kv/new", "value");
        Assert.Equal((HttpStatusCode.ServiceUnavailable, "DiskFull"), (rejected.Status, rejected.Error));
        var error = await Assert.ThrowsAsync<AkkaKvUnavailableException>(() => client.PutAsync("strong/new", "value"));
        Assert.Contains("n1, n2, n3. Delete keys", error.Message, StringComparison.Ordinal);
        Assert.IsType<DiskFull>(await client.SendAsync(new Transact([], [new Delete("strong/one"), new Put("strong/new", "value")])));
        foreach (var key in keys) Assert.IsType<Found>(await client.SendAsync(new Get(key)));
        Assert.Equal(2, await client.AddAsync("strong/counter"));
        Assert.IsType<Deleted>(await client.SendAsync(new Delete("plain")));
        Assert.IsType<Transacted>(await client.SendAsync(new Transact([], [new Delete("strong/one"), new Delete("strong/two")])));
        await Eventually.HoldsAsync(async () => (await cluster.Http.GetAsync("/health/ready")).Status == HttpStatusCode.OK, "n1 is ready");

        await SetFreeSpaceAsync(cluster, 500 * MiB, SpaceLevel.Normal);

        Assert.IsType<Written>(await client.SendAsync(new Put("new", "value")));
        Assert.IsType<Written>(await client.SendAsync(new Put("strong/new", "value")));
    }

    [Fact]
    public void Counter_should_be_judged_by_its_value_and_not_by_the_writes_that_it_remembers()
    {
        Assert.True(SpaceRules.Allows(SpaceLevel.Critical, "counter"u8, CounterOf(writers: 30), CounterOf(writers: 31)));

        static byte[] CounterOf(int writers)
        {
            var dot = new Dot(new VersionActor(new ReplicaId(1), 1), 1);
            var writes = Enumerable.Range(1, writers).Select(writer => new RecentWrite(new((ulong)writer, 1), dot, 0, 1, IsRetry: false));
            var state = new MergeableState(MergeableType.Counter) { Lineage = Lineage.Of(dot), Writes = new RecentWrites([.. writes]) };
            var sibling = new Sibling { Dot = dot, WriteId = new WriteId(Guid.AllBitsSet, 1), Timestamp = default };
            sibling = sibling with { ContentType = MergeableContentTypes.Counter, Value = StateCodec.Encode(state) };
            return RecordCodec.Encode(new Protocol.Record(VersionVector.Empty.With(dot), [sibling]));
        }
    }

    [Theory]
    [InlineData(1, 1_000, true)]
    [InlineData(3, 1, false)]
    public void Collection_should_be_judged_by_its_entries_and_not_by_the_size_of_its_head(int entries, int entryBytes, bool isAllowed)
    {
        const string type = "application/vnd.akkakv.collection.list.head";
        var held = new Register { Value = HeadOf(2, 200), ContentType = type, IsDeleted = false };
        var call = new RegisterCall(new Put("list"u8.ToArray(), HeadOf(entries, entryBytes)) { ContentType = type }, _ => { }, _ => default);

        Assert.Equal(isAllowed, SpaceRules.Allows(SpaceLevel.Low, call, held));

        static byte[] HeadOf(int count, int bytes) =>
            (CollectionHead.Empty with { Root = TreePage.Of(0, [.. Enumerable.Repeat(new TreeEntry(default, new byte[bytes]), count)]) }).Encode();
    }

    private static async Task SetFreeSpaceAsync(TestCluster cluster, long bytes, SpaceLevel expected)
    {
        var nodes = cluster.Nodes.Select(node => node.Running.Parts).ToList();
        foreach (var node in nodes) node.Disk.Reserve.Volume = () => (bytes, 1_000 * MiB);
        await Eventually.HoldsAsync(
            () => nodes.All(node => nodes.All(member => node.Peers.Space.LevelOf(member.Context.Self) == expected)),
            $"every node knows that all disks are at the level {expected}");
    }
}
