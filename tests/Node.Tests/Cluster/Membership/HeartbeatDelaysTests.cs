namespace AkkaKv.Node.Tests;

public sealed class HeartbeatDelaysTests
{
    private readonly HeartbeatDelays _delays = new();

    [Fact]
    public void Empty_histogram_should_report_zero() =>
        Assert.Equal((0, 0, 0), (_delays.Count, _delays.P99Milliseconds, _delays.LongestMilliseconds));

    [Fact]
    public void P99_should_exclude_the_slowest_percent_but_the_maximum_should_not()
    {
        Add(3, times: 990);
        Add(5000, times: 10);
        Assert.Equal((1000, 3, 5000), (_delays.Count, _delays.P99Milliseconds, _delays.LongestMilliseconds));
        _delays.Add(4000);
        Assert.InRange(_delays.P99Milliseconds, 4000, 4250);
    }

    [Fact]
    public void P99_of_fewer_than_100_heartbeats_should_be_the_maximum()
    {
        Add(3, times: 98);
        _delays.Add(5000);
        Assert.Equal(5000, _delays.P99Milliseconds);
    }

    [Theory]
    [InlineData(0)]
    [InlineData(7)]
    [InlineData(8)]
    [InlineData(15)]
    [InlineData(16)]
    [InlineData(32)]
    [InlineData(1000)]
    [InlineData(123_456_789)]
    [InlineData(long.MaxValue)]
    public void P99_should_be_accurate_to_a_sixteenth(long milliseconds)
    {
        _delays.Add(milliseconds);
        Assert.Equal(milliseconds, _delays.P99Milliseconds);
        _delays.Add(long.MaxValue);
        Add(milliseconds, times: 200);
        Assert.InRange(_delays.P99Milliseconds - milliseconds, 0, milliseconds / 16);
    }

    private void Add(long milliseconds, int times)
    {
        for (var count = 0; count < times; count++) _delays.Add(milliseconds);
    }
}
