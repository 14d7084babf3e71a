using AkkaKv.Protocol;
using AkkaKv.Testing;
using Microsoft.Extensions.Time.Testing;

namespace AkkaKv.Cli.Tests;

/// <summary>Runs <c>akkakv bench</c> against an in-memory cluster, with a clock that advances one millisecond per read.</summary>
public sealed class BenchTests
{
    private static readonly BenchWorkload Shape = new() { ReadPercent = 75, ValueBytes = 100, Keys = 50, Parallel = 1, Seconds = 10 };

    private readonly FakeTimeProvider _time = new() { AutoAdvanceAmount = TimeSpan.FromMilliseconds(1) };

    [Fact]
    public async Task Run_should_follow_the_requested_workload()
    {
        await using var kv = new InMemoryAkkaKv();
        var run = new BenchRun(kv, Shape, _time);
        await run.FillAsync(CancellationToken.None);
        for (var key = 0; key < Shape.Keys; key++) Assert.Equal(100, (await kv.GetValueAsync<byte[]>($"bench/{key}"))!.Length);

        var result = await run.MeasureAsync(CancellationToken.None);

        Assert.Equal(run.Completed, result.Reads.Count + result.Writes.Count);
        Assert.InRange((double)result.Reads.Count / run.Completed, 0.72, 0.78);
        Assert.InRange(result.Shape.Seconds, 10, 10.1);
        Assert.InRange(result.Reads.P50, 1, 1.01);
        Assert.Empty(result.Failures);
    }

    [Fact]
    public async Task Failures_should_be_counted_separately_by_error_code()
    {
        await using var kv = new InMemoryAkkaKv();
        kv.FailNext(new NotEnoughReplicas(2, 1));
        kv.FailNext(new NotEnoughReplicas(2, 1));
        var result = await new BenchRun(kv, Shape with { Seconds = 0.1 }, _time).MeasureAsync(CancellationToken.None);
        Assert.Equal([new("NotEnoughReplicas", 2)], result.Failures);
    }

    [Fact]
    public async Task Latency_should_include_queueing_delay()
    {
        // Reading the clock takes longer than the interval between requests.
        _time.AutoAdvanceAmount = TimeSpan.FromMilliseconds(20);
        await using var kv = new InMemoryAkkaKv();
        var result = await new BenchRun(kv, Shape with { Rate = 100, Seconds = 1 }, _time).MeasureAsync(CancellationToken.None);
        Assert.Equal(100, result.Reads.Count + result.Writes.Count);
        Assert.True(result.Reads.Longest > 1000, $"{result.Reads}");
    }

    [Fact]
    public void Hot_keys_should_get_most_requests()
    {
        var (chooser, random) = (new KeyChooser(1000, hasHotKeys: true), new Random(1));
        var counts = new int[1000];
        for (var request = 0; request < 100_000; request++) counts[chooser.Next(random)]++;
        Assert.InRange(counts[0], 12_000, 15_000);
        Assert.InRange(counts.Take(100).Sum(), 65_000, 75_000);
        Assert.True(counts[999] > 0);
    }

    [Fact]
    public async Task Results_should_be_saved_and_compared()
    {
        using var folder = new TemporaryFolder();
        await using var kv = new InMemoryAkkaKv();
        var result = await new BenchRun(kv, Shape, _time).MeasureAsync(CancellationToken.None);
        BenchReport.Save(folder["before.json"], result);
        var earlier = BenchReport.Load(folder["before.json"]);
        Assert.Equal((result.Shape, result.Reads, result.Writes), (earlier.Shape, earlier.Reads, earlier.Writes));
        Assert.Contains("--save FILE", Assert.Throws<CliException>(() => BenchReport.Load(folder.Write("other.json", "{}"))).NextStep, StringComparison.Ordinal);
    }
}
