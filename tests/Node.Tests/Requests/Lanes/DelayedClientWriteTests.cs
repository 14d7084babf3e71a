using AkkaKv.Protocol;

namespace AkkaKv.Node.Tests;

[Trait("Category", "Slow")]
public sealed class DelayedClientWriteTests
{
    private const long Hour = 3_600_000;

    [Fact]
    public async Task Delayed_write_should_be_returned_to_its_client_and_change_nothing()
    {
        await using var cluster = await OneNode.StartAsync("akkakv.lanes.silence-limit = 60s");
        using var lane = await RawLane.OpenAsync(cluster[0], RawLane.Hello());
        var ids = new WriteIdSource();
        lane.Clock = 2 * Hour;
        var later = Assert.IsType<Written>(await lane.AskAsync(new Put("key", "later") { WriteId = ids.Next() }));

        // A write with an ID goes directly to the coordinator, and one without goes through the router.
        lane.Clock = Hour;
        foreach (var id in new WriteId?[] { ids.Next(), null })
        {
            var delayed = new Put("key", "earlier") { WriteId = id };
            Assert.Equal(OverdueWrites.Rejection, await lane.AskOnceAsync(MessageKind.Put, ProtocolCodec.Encode(delayed)));
        }

        Assert.Equal(later.ETag, Assert.IsType<Found>(await lane.AskAsync(new Get("key"))).ETag);
    }
}
