namespace AkkaKv.Protocol.Tests;

public sealed class TokenBucketTests
{
    private readonly TokenBucket _bucket = new(Burst: 50, IntervalMilliseconds: 100);
    private double _fullAt;

    [Theory]
    [InlineData(0, 0, 0)]
    [InlineData(200, 0, 20)]
    [InlineData(0, 3_000, 30)]
    [InlineData(1_000, 0, 50)]
    [InlineData(0, 3_600_000, 50)]
    public void Refunds_and_time_should_refill_the_bucket_up_to_its_capacity(int refunds, long now, int expected)
    {
        Assert.Equal(50, TakeAll(now: 0));
        for (var count = 0; count < refunds; count++) _bucket.Refund(ref _fullAt, 0.1);
        Assert.Equal(expected, TakeAll(now));
    }

    [Fact]
    public void Reservations_should_wait_for_the_tokens_beyond_the_burst() =>
        Assert.Equal([0, 5, 10], Enumerable.Range(0, 3).Select(_ => _bucket.Reserve(ref _fullAt, now: 7, 50).TotalSeconds));

    private int TakeAll(long now) => Enumerable.Range(0, 100).Count(_ => _bucket.TryTake(ref _fullAt, now));
}
