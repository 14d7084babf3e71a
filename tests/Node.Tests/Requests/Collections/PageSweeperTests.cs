using AkkaKv.Protocol;

namespace AkkaKv.Node.Tests;

[Collection(SmallPageCluster.Name)]
public sealed class PageSweeperTests(SmallPageCluster cluster)
{
    private NodeParts Parts => cluster.Cluster[0].Running.Parts;

    [Fact]
    public async Task Delayed_requests_of_a_restore_should_store_nothing_after_their_collection_was_swept()
    {
        var (key, id) = ("redis/0/restored-late"u8.ToArray(), CollectionHead.DeriveId(Guid.NewGuid(), restore: 7));
        var anchor = new Put(CollectionKeys.Anchor(id), key) { IsFromNode = true, ContentType = RestoredHead.PendingAnchorType };
        var head = new Put(key, (CollectionHead.Empty with { Id = id }).Encode()) { ContentType = CollectionType.List.ContentType(CollectionForm.Head) };
        Assert.Null(await Parts.Transactions.CallAsync(_ => Parts.Transactions.EnableAsync(), CancellationToken.None));
        Assert.Contains("have not been restored", await InstallAsync(head), StringComparison.Ordinal);
        Assert.IsType<Written>(await SendAsync(anchor));
        var page = new Put(CollectionKeys.Page(id, 1), TreePage.Of(height: 0).Bytes);
        var orphan = new Put(CollectionKeys.Page(CollectionHead.DeriveId(Guid.NewGuid(), restore: 7), 1), page.Value);
        Assert.Null(await Parts.Transactions.StorePagesAsync([page, orphan], CancellationToken.None));
        Assert.IsType<Found>(await SendAsync(new Get(page.Key) { IsFromNode = true }));
        Assert.IsType<NotFound>(await SendAsync(new Get(orphan.Key) { IsFromNode = true }));

        var sweeper = new PageSweeper(Parts.Transactions.Engine, hasRestoreEnded: _ => true) { IntervalMilliseconds = 0 };
        await Eventually.HoldsAsync(async () =>
        {
            await await Parts.Transactions.CallAsync(_ => Task.FromResult(sweeper.RunAsync()), CancellationToken.None);
            return await SendAsync(new Get(anchor.Key) { IsFromNode = true }) is NotFound;
        }, "the anchor is swept");
        Assert.IsType<Written>(await SendAsync(anchor));

        Assert.Equal("The restore has already ended.", await InstallAsync(head));
        Assert.IsType<NotFound>(await SendAsync(new Get(key)));
        Assert.Equal("The restore has already ended.", (await Parts.Transactions.StorePagesAsync([page], CancellationToken.None))?.Message);
        Assert.IsType<NotFound>(await SendAsync(new Get(page.Key) { IsFromNode = true }));
    }

    [Fact]
    public async Task Sweep_should_clean_the_index_of_a_trimmed_sorted_set_and_keep_its_members_and_expiry()
    {
        using var client = await cluster.ConnectAsync();
        await client.CallAsync(["ZADD", "trimmed", .. Enumerable.Range(0, 300).SelectMany(number => new[] { $"{number}", $"m{number}" })]);
        await client.CallAsync("EXPIREAT", "trimmed", "4000000000");
        Assert.Equal(250, (await client.CallAsync("ZREMRANGEBYSCORE", "trimmed", "0", "249")).Number);
        Assert.Equal(2, (await client.CallAsync("ZADD", "trimmed", "7", "m7", "1000", "m8")).Number);

        var sweeper = new PageSweeper(Parts.Transactions.Engine, hasRestoreEnded: _ => false) { IntervalMilliseconds = 0 };
        await Eventually.HoldsAsync(async () =>
        {
            await await Parts.Transactions.CallAsync(_ => Task.FromResult(sweeper.RunAsync()), CancellationToken.None);
            var head = Assert.IsType<Found>(await SendAsync(new Get("redis/0/trimmed") { ReturnsHead = true }));
            return CollectionHead.Decode(head.Value).Root.Measure().Entries == 2 * 52;
        }, "the index has only live members");

        Assert.Equal("Array [Bulk 7, Bulk 1000, Null, Bulk 250]", (await client.CallAsync("ZMSCORE", "trimmed", "m7", "m8", "m9", "m250")).ToString());
        Assert.Equal(4_000_000_000, (await client.CallAsync("EXPIRETIME", "trimmed")).Number);
    }

    private async Task<string?> InstallAsync(Put head) =>
        (await Parts.Transactions.InstallHeadAsync(head, overwrite: true, CancellationToken.None))?.Message;

    private Task<ClientReply> SendAsync(ClientRequest request) => Parts.Traffic.Router.AskAsync(request, TimeSpan.FromSeconds(30));
}
