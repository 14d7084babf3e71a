using AkkaKv.Protocol;

namespace AkkaKv.Node.Tests;

public sealed class ConsumerProgressTests
{
    private static readonly ConsumerCheckpoint New = new("item/", Ranges: 1, Guid.Empty);

    [Fact]
    public void Range_without_a_token_should_lag_from_when_it_began_to_wait()
    {
        var stored = ConsumerCheckpoint.Decode((New with { NeedsReset = true, WaitingSince = 900 }).Encode())!;

        var consumer = ConsumerProgress.Of([stored], Guid.Empty, now: 1_000, previous: null).Describe("copy", now: 1_000);

        Assert.Equal((100, 1), (consumer.LagSeconds, consumer.ListingRanges));
    }

    [Theory]
    [InlineData(1, null)]
    [InlineData(2, 1_050L)]
    public void Range_without_a_time_or_a_checkpoint_should_lag_from_when_the_node_noticed_it(int ranges, long? waitingSince)
    {
        ConsumerCheckpoint[] stored = [New with { Ranges = ranges, WaitingSince = waitingSince }];
        var first = ConsumerProgress.Of(stored, Guid.Empty, now: 1_000, previous: null);

        var consumer = ConsumerProgress.Of(stored, Guid.Empty, now: 1_100, first).Describe("copy", now: 1_100);

        Assert.Equal((100, ranges), (consumer.LagSeconds, consumer.ListingRanges));
    }
}
