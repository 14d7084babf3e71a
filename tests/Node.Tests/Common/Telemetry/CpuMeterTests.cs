using Microsoft.Extensions.Time.Testing;

namespace AkkaKv.Node.Tests;

public sealed class CpuMeterTests
{
    [Fact]
    public void Cpu_use_should_cover_only_the_last_interval()
    {
        var (time, used) = (new FakeTimeProvider(), TimeSpan.FromSeconds(100));
        var meter = new CpuMeter(time, () => used);
        meter.Sample();
        Assert.Null(meter.Cores);

        foreach (var cores in new[] { 1.5, 0.25 })
        {
            time.Advance(TimeSpan.FromSeconds(4));
            used += TimeSpan.FromSeconds(4 * cores);
            meter.Sample();
            Assert.Equal(cores, meter.Cores);
        }
    }
}
