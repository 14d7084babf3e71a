using Microsoft.Extensions.Time.Testing;

namespace AkkaKv.Node.Tests;

public sealed class DelayLogTests
{
    [Fact]
    public void Count_should_include_every_slow_disk_operation_of_the_last_minute()
    {
        var time = new FakeTimeProvider();
        var log = new DelayLog(shortestMilliseconds: 20, time);
        for (var operation = 0; operation < 5_000; operation++) log.RecordDisk(20);
        time.Advance(TimeSpan.FromSeconds(30));
        log.RecordDisk(19);
        log.RecordDisk(21);
        Assert.Equal(5_001, log.CountRecentOfDisk());

        time.Advance(TimeSpan.FromSeconds(31));
        Assert.Equal(1, log.CountRecentOfDisk());
        log.RecordDisk(20);
        Assert.Equal(2, log.CountRecentOfDisk());
    }
}
