namespace AkkaKv.Protocol.Tests;

public sealed class RecentLatenciesTests
{
    private readonly RecentLatencies _latencies = new();

    [Fact]
    public void Too_few_samples_should_give_no_estimate()
    {
        Add(1000, 63);
        Assert.Equal(0, _latencies.P95);
    }

    [Fact]
    public void One_sample_in_twenty_may_exceed_the_estimate()
    {
        for (var i = 1; i <= 640; i++) _latencies.Add(i % 32 == 0 ? 900 : i % 10);
        Assert.Equal(9, _latencies.P95);
    }

    [Fact]
    public void Old_samples_should_be_forgotten()
    {
        Add(900, 512);
        Assert.Equal(900, _latencies.P95);
        Add(3, 512);
        Assert.Equal(3, _latencies.P95);
    }

    private void Add(long latency, int times)
    {
        for (var i = 0; i < times; i++) _latencies.Add(latency);
    }
}
