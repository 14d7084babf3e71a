using System.Diagnostics;

namespace AkkaKv.Benchmarks;

/// <summary>Compares the rate at which a consumer catches up with the rate at which its changes were written. No key changes twice.</summary>
internal sealed class CatchUp(FeedCluster cluster, Report report, FeedOptions options)
{
    public const string Table = "Catching up";

    private const string Prefix = "consumed/";
    private const int WarmUpRounds = 6;

    /// <summary>The second number saturates the cluster.</summary>
    private static readonly int[] InFlight = [WriteTarget.Lanes, 1_024];

    private static readonly AkkaKvFeedOptions Defaults = new();

    public async Task RunAsync(CancellationToken stop)
    {
        await cluster.DeclareAsync(Prefix);
        await ConsumeAsync(stop);
        for (var round = 0; round < WarmUpRounds; round++) await MeasureAsync(InFlight[^1], stop);
        for (var round = 0; round < options.Rounds; round++)
        {
            foreach (var inFlight in InFlight)
            {
                foreach (var (system, figure) in await MeasureAsync(inFlight, stop)) report.Add(Table, system, figure);
            }
        }

        await cluster.DropAsync(Prefix);
    }

    private async Task<(string System, Figure Figure)[]> MeasureAsync(int inFlight, CancellationToken stop)
    {
        var name = $"after {inFlight} puts in flight";
        var (writeCpu, written) = (cluster.Nodes.CpuSeconds, Stopwatch.StartNew());
        await cluster.PutAsync(Prefix, options.Keys, inFlight);
        written.Stop();
        var readCpu = cluster.Nodes.CpuSeconds;
        var (events, elapsed) = await ConsumeAsync(stop);
        await Console.Error.WriteLineAsync(
            $"Wrote in {written.Elapsed.TotalSeconds:F2} s, and caught up in {elapsed.TotalSeconds:F2} s", stop);
        if (events < options.Keys) report.AddFailure(Table, FeedSuite.Feed, name, $"only {events} of {options.Keys} changes arrived");
        return
        [
            (FeedSuite.Feed, Rate(elapsed)),
            (FeedSuite.Baseline, Rate(written.Elapsed)),
            (FeedSuite.Feed, Cpu(cluster.Nodes.CpuSeconds - readCpu)),
            (FeedSuite.Baseline, Cpu(readCpu - writeCpu)),
            (FeedSuite.Feed, new Figure($"{name}: events", (double)events / options.Keys, "per change", MoreIsBetter: false)),
        ];

        Figure Rate(TimeSpan time) => new(name, options.Keys / time.TotalSeconds, "ops/s", MoreIsBetter: true);

        Figure Cpu(double seconds) => new($"{name}: server CPU", seconds * 1e6 / options.Keys, "µs/op", MoreIsBetter: false);
    }

    /// <summary>Runs a worker until all ranges have caught up. The time includes the acquisition of their locks.</summary>
    private async Task<(int Events, TimeSpan Elapsed)> ConsumeAsync(CancellationToken stop)
    {
        var (events, ranges) = (0, Defaults.Ranges);
        var caughtUp = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        using var end = CancellationTokenSource.CreateLinkedTokenSource(stop);
        var started = Stopwatch.GetTimestamp();
        var worker = new AkkaKvFeedProcessor<byte[]>(cluster.Client, "benchmark", Prefix, CountAsync, Defaults).RunAsync(end.Token);
        await await Task.WhenAny(caughtUp.Task, worker);
        var elapsed = Stopwatch.GetElapsedTime(started);
        await end.CancelAsync();
        await worker.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        return (events, elapsed);

        Task CountAsync(AkkaKvFeedBatch<byte[]> batch, CancellationToken _)
        {
            Interlocked.Add(ref events, batch.Changes.Count(change => change.Kind == AkkaKvChangeKind.Put));
            if (batch.Changes.Any(change => change.Kind == AkkaKvChangeKind.Reset))
                caughtUp.TrySetException(new InvalidOperationException("The consumer was reset."));
            if (batch.Changes[^1].Kind == AkkaKvChangeKind.CaughtUp && Interlocked.Decrement(ref ranges) == 0) caughtUp.TrySetResult();
            return Task.CompletedTask;
        }
    }
}
