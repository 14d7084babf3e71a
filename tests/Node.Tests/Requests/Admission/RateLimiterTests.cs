using AkkaKv.Protocol;

namespace AkkaKv.Node.Tests;

public sealed class RateLimiterTests
{
    [Theory]
    [InlineData(100, 0)]
    [InlineData(0, 5_000)]
    [InlineData(100, 1_000_000)]
    [InlineData(long.MaxValue, 5_000)]
    public void Lower_limit_should_admit_its_rate_and_a_burst_of_one_second(long requests, long bytes)
    {
        var limiter = new RateLimiter(new RateLimit(requests, bytes));

        var admitted = Enumerable.Range(0, 10_000).Count(now => limiter.TryTake(1, 50, now) is null);

        Assert.InRange(admitted, 1_099, 1_102);
    }

    [Fact]
    public void Request_above_the_limit_should_succeed_and_delay_the_next()
    {
        var limiter = new RateLimiter(new RateLimit(0, BytesPerSecond: 1_000));

        Assert.Null(limiter.TryTake(1, 5_000, now: 0));
        Assert.Equal(new RateLimited(TimeSpan.FromSeconds(4)), limiter.TryTake(1, 1, now: 0));
        Assert.Equal(4_000, limiter.Reserve(1, 1_000, now: 0));
        Assert.Null(limiter.TryTake(1, 1, now: 5_000));
    }

    [Fact]
    public void Stored_limit_should_keep_its_format()
    {
        var password = new PasswordHash(1, [.. new byte[PasswordHash.SaltBytes]], [.. new byte[PasswordHash.HashBytes]]);
        var policy = AccessPolicy.Empty.WithUser("a", password).WithLimit("a", 5, 7).WithLimit("a", null, 300);
        var file = Path.Combine(AkkaKv.Testing.Command.Repository, "tests/Node.Tests/testdata/access-limit-v1.hex");
        var golden = Convert.FromHexString(File.ReadAllText(file).Trim());

        Assert.Equal(golden, AccessPolicyCodec.Encode(policy));
        Assert.Equal(new RateLimit(5, 300), AccessPolicyCodec.Decode(golden).Users[0].Limit);
    }
}
