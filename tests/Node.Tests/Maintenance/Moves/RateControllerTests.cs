using Microsoft.Extensions.Time.Testing;

namespace AkkaKv.Node.Tests;

public sealed class RateControllerTests
{
    private const int Requests = 10_000;

    /// <summary>Buckets of about 2.5, 5 and 40 ms.</summary>
    private const int Normal = 44, Doubled = 48, Stalled = 60;

    private readonly RateController _controller = new();

    [Fact]
    public void Idle_node_should_not_be_limited()
    {
        Observe(slow: 0, isBaseline: true);
        Assert.Equal(RateController.InitialRate, _controller.BytesPerSecond);
        for (var second = 0; second < 3; second++) _controller.Observe(new LoadSample(Histogram(5, 5), Histogram(0, 0), 1 << 20, false));
        Assert.Equal(double.PositiveInfinity, _controller.BytesPerSecond);
    }

    /// <summary>Streaming stalls a share of the requests in proportion to its rate. The capacity is the rate that stalls 1%.</summary>
    [Theory]
    [InlineData(8e6)]
    [InlineData(60e6)]
    [InlineData(400e6)]
    public void Rate_should_settle_just_below_the_one_that_doubles_p99(double capacity)
    {
        Observe(slow: 0, isBaseline: true);
        var slow = 0L;
        for (var second = 0; second < 100; second++)
        {
            var stalled = (int)(Requests * 0.01 * _controller.BytesPerSecond / capacity);
            Observe(stalled);
            slow += stalled;
        }

        Assert.InRange(slow, 0, 100 * Requests / 100);
        Assert.InRange(_controller.BytesPerSecond, 0.7 * capacity, capacity);
    }

    /// <summary>Each 16 MB causes one stall, so most seconds look healthy.</summary>
    [Fact]
    public void Rare_stalls_should_stay_below_one_percent_of_the_requests()
    {
        Observe(slow: 0, isBaseline: true);
        var (bytes, slow) = (0.0, 0L);
        for (var second = 0; second < 300; second++)
        {
            bytes += _controller.BytesPerSecond;
            var stalled = (int)(bytes / 16e6) * 200;
            bytes %= 16e6;
            Observe(stalled);
            slow += stalled;
        }

        Assert.InRange(slow, 0, 300 * Requests / 100);
    }

    [Fact]
    public void Rate_should_keep_a_minimum_and_recover_when_the_baseline_rises()
    {
        Observe(slow: 0, isBaseline: true);
        for (var second = 0; second < 10; second++) Observe(slow: Requests / 2);
        Assert.Equal(RateController.MinimumRate, _controller.BytesPerSecond);
        Observe(slow: Requests / 2, isBaseline: true);
        for (var second = 0; second < 20; second++) Observe(slow: Requests / 2);
        Assert.True(_controller.BytesPerSecond > RateController.InitialRate);
    }

    [Fact]
    public void Rate_should_not_rise_without_a_baseline_or_beyond_the_rate_in_use()
    {
        for (var second = 0; second < 5; second++) Observe(slow: 0);
        Assert.Equal(RateController.InitialRate, _controller.BytesPerSecond);
        Observe(slow: 0, isBaseline: true);
        for (var second = 0; second < 5; second++) _controller.Observe(new LoadSample(Histogram(0, 0), Histogram(Requests, 0), 1000, false));
        Assert.Equal(RateController.InitialRate, _controller.BytesPerSecond);
    }

    [Fact]
    public void Doubled_latency_should_lower_the_rate()
    {
        Observe(slow: 0, isBaseline: true);
        var doubled = new long[RecentLoad.Part.Buckets];
        doubled[Doubled] = Requests;
        _controller.Observe(new LoadSample(Histogram(0, 0), doubled, 1 << 20, false));
        Assert.True(_controller.BytesPerSecond < RateController.InitialRate);
    }

    [Fact]
    public void Busy_node_should_pause_at_the_start_of_a_minute_and_measure_its_baseline()
    {
        var time = new FakeTimeProvider(new DateTimeOffset(2030, 1, 1, 0, 0, 50, TimeSpan.Zero));
        var load = new RecentLoad(time);
        var (part, throttle) = (load.NewPart(), new StreamThrottle(load, time));
        Task sending = Task.CompletedTask;
        var sentBySecond = new long[20];
        for (var tick = 0; tick < 2000; tick++)
        {
            for (var request = 0; request < 5; request++) part.Add(isWrite: true, time.GetTimestamp(), time.GetTimestamp());
            throttle.Sample(isRingMoving: true);
            if (sending.IsCompleted)
            {
                sending = throttle.SpendAsync(1 << 20, default).AsTask();
                sentBySecond[tick / 100] += 1 << 20;
            }

            time.Advance(TimeSpan.FromMilliseconds(10));
        }

        Assert.InRange(sentBySecond[8], 0.8 * RateController.InitialRate, 1.1 * RateController.InitialRate);
        Assert.Equal(0, sentBySecond[11]);
        Assert.True(sentBySecond[19] > 1.5 * RateController.InitialRate, $"{sentBySecond[19]} bytes");
    }

    private void Observe(int slow, bool isBaseline = false) => _controller.Observe(new LoadSample(
        Histogram(0, 0), Histogram(Requests - slow, slow), isBaseline ? 0 : (long)Math.Min(1e12, _controller.BytesPerSecond), isBaseline));

    private static long[] Histogram(int normal, int stalled)
    {
        var counts = new long[RecentLoad.Part.Buckets];
        (counts[Normal], counts[Stalled]) = (normal, stalled);
        return counts;
    }
}
