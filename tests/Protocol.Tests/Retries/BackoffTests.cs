namespace AkkaKv.Protocol.Tests;

public sealed class BackoffTests
{
    [Theory]
    [InlineData(-1, 1, 20)]
    [InlineData(0, 0, 5)]
    [InlineData(4, 1, 320)]
    [InlineData(64, 0, 125)]
    [InlineData(int.MaxValue, 1, 500)]
    public void Delay_should_double_up_to_the_limit_and_be_shortened_by_jitter(int retries, double random, long expected) =>
        Assert.Equal(expected, new Backoff(20, 500, Jitter: 0.75).Milliseconds(retries, random));
}
