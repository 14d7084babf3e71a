using Microsoft.Extensions.Time.Testing;

namespace AkkaKv.Node.Tests;

public sealed class ScaledRateLimiterTests
{
    [Theory]
    [InlineData(1, 32)]
    [InlineData(256, 8_192)]
    [InlineData(1_024, 8_192)]
    [InlineData(8_192, 8_192)]
    public async Task Reading_all_data_should_take_a_bounded_time(long gibibytes, int seconds)
    {
        var time = new FakeTimeProvider();
        var limiter = new ScaledRateLimiter(new ByteRateLimiter(32 << 20, time), () => gibibytes << 30);

        var pass = limiter.SpendAsync(gibibytes << 30, CancellationToken.None).AsTask();

        time.Advance(TimeSpan.FromSeconds(seconds - 1));
        Assert.False(pass.IsCompleted);
        time.Advance(TimeSpan.FromSeconds(2));
        await pass.WaitAsync(TimeSpan.FromMinutes(1));
    }
}
