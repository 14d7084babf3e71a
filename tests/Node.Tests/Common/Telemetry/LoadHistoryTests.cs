namespace AkkaKv.Node.Tests;

public sealed class LoadHistoryTests
{
    [Fact]
    public void History_should_have_the_last_four_minutes_in_order()
    {
        var history = new LoadHistory();
        for (var rate = 0; rate < 100; rate++) history.Add(new LoadPoint(new LoadStatistics(rate, default, default, default), default));
        Assert.Equal(Enumerable.Range(52, 48).Select(rate => (double)rate), history.Points.Select(point => point.Reads.PerSecond));
        Assert.Equal(TimeSpan.FromMinutes(4), history.Points.Count * LoadHistory.Interval);
    }
}
