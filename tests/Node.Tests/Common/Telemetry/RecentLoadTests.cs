using Microsoft.Extensions.Time.Testing;

namespace AkkaKv.Node.Tests;

public sealed class RecentLoadTests
{
    private readonly FakeTimeProvider _time = new();

    [Fact]
    public void Statistics_should_cover_the_last_ten_complete_seconds()
    {
        var load = new RecentLoad(_time);
        var (first, second) = (load.NewPart(), load.NewPart());
        Assert.Equal(default, load.Statistics(ofWrites: false));
        for (var each = 0; each < 100; each++)
        {
            Took(first, isWrite: false, milliseconds: 1);
            Took(second, isWrite: true, milliseconds: each == 0 ? 1000 : 10);
        }

        // The current second is not complete yet.
        Assert.Equal(0, load.Statistics(ofWrites: true).PerSecond);
        _time.Advance(TimeSpan.FromSeconds(1));
        Assert.Equal(10, load.Statistics(ofWrites: false).PerSecond);
        Assert.InRange(load.Statistics(ofWrites: false).P99.TotalMilliseconds, 1, 1.25);
        Assert.InRange(load.Statistics(ofWrites: true).P99.TotalMilliseconds, 10, 12.5);
        Assert.InRange(load.Statistics(ofWrites: true).P999.TotalMilliseconds, 1000, 1250);
        Took(first, isWrite: true, milliseconds: 1000);
        _time.Advance(TimeSpan.FromSeconds(1));
        Assert.InRange(load.Statistics(ofWrites: true).P99.TotalMilliseconds, 1000, 1250);
        _time.Advance(TimeSpan.FromSeconds(20));
        Assert.Equal(default, load.Statistics(ofWrites: true));
    }

    [Fact]
    public void Part_should_forget_a_second_when_its_slot_is_reused()
    {
        var load = new RecentLoad(_time);
        var part = load.NewPart();
        for (var second = 0; second < 100; second++)
        {
            Took(part, isWrite: false, milliseconds: 1);
            _time.Advance(TimeSpan.FromSeconds(1));
        }

        Assert.Equal(1, load.Statistics(ofWrites: false).PerSecond);
        load.Remove(part);
        Assert.Equal(default, load.Statistics(ofWrites: false));
    }

    [Theory]
    [InlineData(0.001)]
    [InlineData(0.02)]
    [InlineData(1)]
    [InlineData(1e7)]
    public void Latency_should_be_accurate_to_25_percent(double milliseconds)
    {
        var load = new RecentLoad(_time);
        var part = load.NewPart();
        Took(part, isWrite: false, milliseconds);
        _time.Advance(TimeSpan.FromSeconds(1));
        var longest = Math.Min(milliseconds, (1 << 28) / 1000.0);
        Assert.InRange(load.Statistics(ofWrites: false).P99.TotalMilliseconds, longest, longest * 1.2501);
    }

    private void Took(RecentLoad.Part part, bool isWrite, double milliseconds)
    {
        var now = _time.GetTimestamp();
        part.Add(isWrite, now - (long)(milliseconds / 1000 * _time.TimestampFrequency), now);
    }
}
