using AkkaKv.Protocol;

namespace AkkaKv.Simulation.Tests;

/// <summary>The shipped feed processor on a healthy cluster, with handlers that are interrupted, hang or fail.</summary>
public sealed class ConsumerScenarios
{
    private const int Keys = 40;

    private static readonly AkkaKvFeedOptions OneRange = new() { Ranges = 1, LeaseDuration = TimeSpan.FromSeconds(5) };
    private static readonly AkkaKvFeedOptions FourRanges = new() { Ranges = 4, LeaseDuration = TimeSpan.FromSeconds(5) };

    private readonly ConsumerCluster _cluster = new(seed: 1, nodes: 3, pageKeys: 8);
    private readonly ConsumerTarget _target = new(sweeps: true);

    public ConsumerScenarios() => WriteAll("old");

    private Simulation Simulation => _cluster.Simulation;

    [Fact]
    public void Batch_whose_handler_returns_at_a_rebalance_should_be_delivered_again()
    {
        Start(FourRanges, async (worker, batch, stop) =>
        {
            await worker.DelayAsync(3_000, stop).ConfigureAwait(FeedConsumer.IgnoreFailure);
            if (!stop.IsCancellationRequested) await ApplyAsync(worker, batch, stop);
        });
        Simulation.Wait(500);

        Start(FourRanges, ApplyAsync);
        Simulation.Wait(30_000);

        Assert.Equal(Keys, _target.Rows.Count);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Listing_should_resume_after_each_stop_even_in_its_first_batch(bool isAfterReset)
    {
        if (isAfterReset)
        {
            RunUntilPuts(Keys + 1);
            _cluster.Send(new Delete("w/39"));
            _cluster.ResetWatches();
            _target.Rows.Keys.ToList().ForEach(key => _target.Rows[key] = "stale");
        }

        RunUntilPuts(1);
        _cluster.Send(new Delete("w/00"));
        for (var run = 0; run < 6; run++) RunUntilPuts(12);

        Assert.Equal(Enumerable.Repeat("old", isAfterReset ? Keys - 2 : Keys - 1), _target.Rows.Values);
        Assert.Equal(isAfterReset ? 1 : 0, _target.Resets);
    }

    [Fact]
    public void Key_of_an_interrupted_listing_should_be_deleted_when_it_expires()
    {
        _cluster.Send(new Put("w/00", "brief") { TimeToLive = TimeSpan.FromSeconds(4) });
        RunUntilPuts(1);
        Assert.Equal("brief", _target.Rows["w/00"]);
        Simulation.Wait(5_000);

        RunUntilPuts(Keys + 1);

        Assert.DoesNotContain("w/00", _target.Rows.Keys);
    }

    [Fact]
    public void Hung_handler_should_stall_only_its_own_range_and_be_logged()
    {
        AkkaKvFeedBatch<string>? hung = null;
        var first = Start(FourRanges, (worker, batch, stop) =>
        {
            if (batch.Range != 3) return ApplyAsync(worker, batch, stop);
            hung = batch;
            return new TaskCompletionSource().Task;
        });
        Simulation.Wait(2_000);
        var second = Start(FourRanges, ApplyAsync);
        Simulation.Wait(4_000);
        second.Stop();
        Simulation.Wait(4_000);

        WriteAll("new");
        Simulation.Wait(1_000);

        var current = _target.Rows.Where(row => row.Value == "new").Select(row => row.Key);
        Assert.Equal(AllKeys().Where(key => !hung!.IsInRange(key)), current.Order());
        Assert.Contains(first.Warnings, line => line.Contains("has not returned for 5 s, so range 3 is stalled", StringComparison.Ordinal));
        first.Stop();
        Simulation.Wait(6_000);
        Assert.True(first.HasStopped);
        Assert.Single(first.Warnings, line => line.Contains("stops without waiting for range 3", StringComparison.Ordinal));
    }

    [Fact]
    public void Range_that_is_stuck_in_its_listing_should_lag_until_the_value_is_corrected()
    {
        _cluster.Send(new Put("w/00", ConsumerTarget.InvalidValue));
        Start(OneRange, ApplyAsync);
        for (var writes = 0; writes < 100; writes++)
        {
            _cluster.Send(new Put("w/39", $"busy{writes}"));
            Simulation.Wait(1_000);
        }

        Assert.True(_cluster.Describe(ranges: 1) is { LagSeconds: >= 100, ListingRanges: 1 });
        Assert.InRange(Simulation.Checker.Coverage["logged HandlerFailed"], 5, 20);

        _cluster.Send(new Put("w/00", "corrected"));
        Simulation.Wait(35_000);

        Assert.Equal((Keys, "corrected", 0), (_target.Rows.Count, _target.Rows["w/00"], _target.Resets));
        Assert.True(_cluster.Describe(ranges: 1) is { LagSeconds: <= 20, ListingRanges: 0 });
    }

    [Fact]
    public void Range_that_no_worker_takes_should_lag()
    {
        var key = KeyText.ToBytes(ConsumerKeys.LockOf(ConsumerCluster.Consumer, 2));
        _cluster.Send(new Acquire(key, Guid.NewGuid(), TimeSpan.FromHours(1)));

        Start(FourRanges, ApplyAsync);
        Simulation.Wait(40_000);

        Assert.True(_cluster.Describe(ranges: 4) is { LagSeconds: >= 40, ListingRanges: 1 });
    }

    [Fact]
    public void Consumer_from_now_should_start_after_an_outage_and_get_all_later_writes_despite_a_crash()
    {
        var options = new AkkaKvFeedOptions { Ranges = 4, StartsFromNow = true };
        var first = Start(options, ApplyAsync);
        first.Client.CutOffUntil = Simulation.Events.Now + 5_000_000;
        Simulation.Wait(5_000);
        Assert.Null(first.StartedAt);
        Simulation.RunUntil(() => first.StartedAt is not null, "the consumer has started");
        first.Process.Crash();
        foreach (var key in AllKeys().Take(10)) _cluster.Send(new Put(key, "new"));

        Start(options, ApplyAsync);
        Simulation.Wait(2_000);

        Assert.Equal(Enumerable.Repeat("new", 10), _target.Rows.Values);
    }

    private static IEnumerable<string> AllKeys() => Enumerable.Range(0, Keys).Select(number => $"w/{number:00}");

    private void WriteAll(string value)
    {
        foreach (var key in AllKeys()) _cluster.Send(new Put(key, value));
    }

    private SimWorker Start(AkkaKvFeedOptions options, Func<SimWorker, AkkaKvFeedBatch<string>, CancellationToken, Task> handler) =>
        new(_cluster, "worker", options, handler);

    /// <summary>Runs and stops a worker whose handler waits after some puts, and swallows its cancellation.</summary>
    private void RunUntilPuts(int puts)
    {
        var running = Start(OneRange, async (worker, batch, stop) =>
        {
            foreach (var change in batch.Changes)
            {
                if (puts == 0) await worker.DelayAsync(60_000, stop).ConfigureAwait(FeedConsumer.IgnoreFailure);
                if (stop.IsCancellationRequested) return;
                _target.Apply(batch, change);
                if (change.Kind == AkkaKvChangeKind.Put) puts--;
            }
        });
        Simulation.Wait(2_000);
        running.Stop();
        Simulation.RunUntil(() => running.HasStopped, "the worker has stopped");
    }

    private Task ApplyAsync(SimWorker worker, AkkaKvFeedBatch<string> batch, CancellationToken stop)
    {
        foreach (var change in batch.Changes) _target.Apply(batch, change);
        return Task.CompletedTask;
    }
}
