namespace AkkaKv.Node.Tests;

/// <summary>Flooded nodes keep their windows full. Their requests share the replicas, which serve 40 per millisecond.</summary>
public sealed class FairWindowTests
{
    private const double PerMillisecond = 40;
    private const int TickMilliseconds = 10;

    private readonly List<FairWindow> _windows = [];
    private long _now;

    [Theory]
    [InlineData(1)]
    [InlineData(3)]
    [InlineData(12)]
    public void Nodes_that_are_flooded_one_after_another_should_not_raise_each_others_targets(int nodes)
    {
        for (var node = 0; node < nodes; node++)
        {
            _windows.Add(new FairWindow());
            Run(730, unloadedMilliseconds: 5);
        }

        Run(10_000, unloadedMilliseconds: 5);

        Assert.InRange(Run(600_000, unloadedMilliseconds: 5).Max(), 5, 25);
    }

    [Fact]
    public void Window_should_open_again_after_a_lasting_rise_of_the_latency()
    {
        _windows.Add(new FairWindow());
        Run(8_500, unloadedMilliseconds: 1);

        Run(2_000, unloadedMilliseconds: 50);

        Assert.InRange(_windows[0].Size, 50 * PerMillisecond, 100 * PerMillisecond);
    }

    /// <summary>Returns the latency at each tick.</summary>
    private List<double> Run(int milliseconds, double unloadedMilliseconds)
    {
        List<double> latencies = [];
        for (var end = _now + milliseconds; _now < end; _now += TickMilliseconds)
        {
            var latency = Math.Max(unloadedMilliseconds, _windows.Sum(window => window.Size) / PerMillisecond);
            latencies.Add(latency);
            foreach (var window in _windows)
            {
                if (!window.TryBeginPeriod(DateTimeOffset.FromUnixTimeMilliseconds(_now), _now)) window.TryAdapt(window.Size, latency, hasDelayed: true, _now);
            }
        }

        return latencies;
    }
}
