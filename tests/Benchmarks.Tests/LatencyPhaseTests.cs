namespace AkkaKv.Benchmarks.Tests;

public sealed class LatencyPhaseTests
{
    [Fact]
    public void Percentiles_should_cover_the_requests_that_were_due_in_the_phase()
    {
        var samples = Enumerable.Range(0, 2_000).Select(number => new LatencySample(number, IsWrite: true, 0.5f, number, Failure: null));

        var figures = new LatencyPhase("calm", From: 1, Until: 1_001).FiguresOf(samples).ToDictionary(figure => figure.Work, figure => figure.Value);

        Assert.Equal((500, 990, 999), (figures["calm: put p50"], figures["calm: put p99"], figures["calm: put p99.9"]));
        Assert.Equal(0.5, figures["calm: generator p99.9"]);
    }
}
