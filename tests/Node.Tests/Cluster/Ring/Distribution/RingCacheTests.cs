using AkkaKv.Protocol;

namespace AkkaKv.Node.Tests;

public sealed class RingCacheTests
{
    private readonly RingDocument _first = Rings.Of(new(1), new(2), new(3));
    private readonly RingCache _ahead = new();
    private readonly RingCache _behind = new();

    public RingCacheTests()
    {
        _ahead.Use(RingAt(1));
        _behind.Use(RingAt(1));
    }

    [Theory]
    [InlineData(2)]
    [InlineData(4)]
    public void Node_that_is_slightly_behind_should_get_a_delta(int epoch)
    {
        var notice = Assert.IsType<RingNotice>(FetchAfter(epoch));

        Assert.Equal(RingAt(epoch).Bytes, _behind.Find(notice.Version, notice.Delta, [])!.Bytes);
    }

    [Fact]
    public void Node_that_is_far_behind_should_get_the_whole_ring() =>
        Assert.Equal(RingAt(5).Bytes, Assert.IsType<RingAnswer>(FetchAfter(5)).Ring);

    [Fact]
    public void Accepted_ring_should_be_used_only_if_it_is_the_decided_one()
    {
        var other = RingCodec.Encode(_first with { Epoch = 2, Generation = 1 });

        Assert.Null(_behind.Find(RingAt(2).Version, [], other));
        Assert.Equal(RingAt(2).Bytes, _behind.Find(RingAt(2).Version, [], RingAt(2).Bytes)!.Bytes);
    }

    [Fact]
    public void Ring_should_be_fetched_from_one_node_at_a_time()
    {
        Assert.NotNull(_behind.BeginFetch(RingAt(2).Version, now: 0));
        Assert.Null(_behind.BeginFetch(RingAt(2).Version, now: 10));
        Assert.NotNull(_behind.BeginFetch(RingAt(3).Version, now: 20));
        Assert.NotNull(_behind.BeginFetch(RingAt(3).Version, now: 1000));
    }

    private EncodedRing RingAt(long epoch) => EncodedRing.Encode(_first with { Epoch = epoch });

    private IControlMessage FetchAfter(int lastEpoch)
    {
        for (var epoch = 2; epoch <= lastEpoch; epoch++) _ahead.Use(RingAt(epoch));
        return _ahead.ResponseTo(_behind.BeginFetch(_ahead.Current!.Version, now: 0)!, Rings.CardOf(1));
    }
}
