using System.Diagnostics;

namespace AkkaKv.Benchmarks;

/// <summary>The phases that measure how soon deleted and expired keys release their disk space.</summary>
internal sealed class ReclaimPhases(LargeCluster cluster, LargeOptions options, FigureLog log)
{
    private const double TargetFraction = 0.25;

    private static readonly TimeSpan SampleInterval = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan ProgressInterval = TimeSpan.FromSeconds(30);

    /// <summary>Deletes 90% of the loaded keys, and then waits without writing.</summary>
    public async Task DeleteAsync()
    {
        log.Progress("deleting");
        await cluster.SettleAsync();
        var tablesBefore = cluster.TableBytes;
        var sweep = await cluster.SweepAsync(
            cluster.Client.Count, options.LimitOf(LargePhase.Delete), row => IsKept(row) ? default : cluster.Client.DeleteAsync(row));
        log.Rate("delete", 0.9 * sweep.PerSecond, "rows/s", sweep.IsPartial);
        if (sweep.IsPartial)
            log.Note($"Only the first {sweep.Done} rows were processed within the time limit, so reclaiming was not measured.");
        else
            await AwaitReclaimAsync("delete", tablesBefore);
        await cluster.VerifyAsync("delete", isSettled: false);
    }

    /// <summary>Loads an empty cluster with keys of which 90% expire, and measures from the time that the last one expires.</summary>
    public async Task ExpiryAsync()
    {
        log.Progress("loading");
        var peakTables = 0.0;
        var sweep = await cluster.SweepAsync(
            options.ExpiryRows,
            options.LimitOf(LargePhase.Expiry),
            row => cluster.Client.InsertAsync(row, IsKept(row) ? null : options.TimeToLive),
            SampleTables);
        cluster.Client.Count = sweep.Done;
        log.Rate("expiry: load", sweep.PerSecond, "rows/s", sweep.IsPartial);

        await cluster.PollAsync(
            () =>
            {
                SampleTables();
                return Task.FromResult(false);
            },
            options.TimeToLive);
        foreach (var row in Enumerable.Range(0, sweep.Done).Where(row => !IsKept(row)))
            cluster.Rows.MarkRemoved(row);
        // Running compactions inflate the peak, so it is capped at the size of the rows that were loaded.
        await AwaitReclaimAsync("expiry", Math.Min(cluster.LiveBytes, peakTables));
        await cluster.VerifyAsync("expiry", isSettled: false);

        void SampleTables() => peakTables = Math.Max(peakTables, cluster.TableBytes);
    }

    /// <summary>Inserts expiring keys into an empty cluster at a fixed rate. The disk usage should level off.</summary>
    public async Task SteadyTtlAsync()
    {
        log.Progress("writing");
        var duration = options.LimitOf(LargePhase.Ttl);
        var inserts = new ExpiringInserts(cluster.Client, options.TtlRows, options.TimeToLive);
        var quarters = Enumerable.Range(0, 4).Select(_ => new List<double>()).ToList();
        var (clock, peakDirectory) = (Stopwatch.StartNew(), 0.0);
        var length = new LoadLength(TimeSpan.Zero, duration, int.MaxValue);
        var workload = new Load(inserts, cluster.Servers)
            .RunPacedAsync(ClusterWorkloads.SyncedWrites(1), options.TtlWritesPerSecond, length, cluster.Stop);
        await cluster.MeasureAsync("ttl", workload, () =>
        {
            quarters[Math.Min(3, (int)(4 * clock.Elapsed / duration))].Add(cluster.TableBytes);
            peakDirectory = Math.Max(peakDirectory, cluster.DirectoryBytes);
        });

        var rate = inserts.Started / clock.Elapsed.TotalSeconds;
        log.Rate("ttl: writes", rate, "ops/s");
        log.Rate("ttl: written per node", (double)inserts.Started * cluster.Rows.RowBytes / 1e6, "MB");
        log.Rate("ttl: live per node", rate * options.TimeToLive.TotalSeconds * cluster.Rows.RowBytes / 1e6, "MB");
        var means = quarters.Select(samples => samples.Sum() / samples.Count).ToList();
        for (var quarter = 0; quarter < means.Count; quarter++)
            log.Cost($"ttl: mean tables per node, quarter {quarter + 1}", means[quarter] / 1e6, "MB");
        log.Cost("ttl: last quarter over third quarter", means[3] / means[2], "x");
        log.Cost("ttl: peak data directory per node", peakDirectory / 1e6, "MB");
    }

    private static bool IsKept(int row) => row % 10 == 0;

    private async Task AwaitReclaimAsync(string phase, double tablesBefore)
    {
        if (tablesBefore == 0)
        {
            log.Note($"Reclaiming was not measured after {phase}, because the rows fit in the memtables.");
            return;
        }

        log.Cost($"{phase}: tables per node before", tablesBefore / 1e6, "MB");
        var (clock, nextProgress) = (Stopwatch.StartNew(), ProgressInterval);
        var (written, fraction) = (cluster.Servers.WrittenBytes, 1.0);
        var isReclaimed = await cluster.PollAsync(
            () =>
            {
                fraction = cluster.TableBytes / tablesBefore;
                if (clock.Elapsed >= nextProgress)
                {
                    log.Progress($"tables are at {fraction:P0} of their previous size");
                    nextProgress += ProgressInterval;
                }

                return Task.FromResult(fraction <= TargetFraction);
            },
            options.LimitOf(LargePhase.Reclaim),
            SampleInterval);
        log.Cost($"{phase}: time until tables are a quarter", clock.Elapsed.TotalSeconds, "s", !isReclaimed);
        log.Cost($"{phase}: tables after over before", fraction, "x", !isReclaimed);
        log.Cost($"{phase}: written by all nodes meanwhile", (cluster.Servers.WrittenBytes - written) / 1e6, "MB", !isReclaimed);
    }

    /// <summary>Turns every operation into an insert of the next row, until all rows are written.</summary>
    private sealed class ExpiringInserts(CheckedClient client, int rows, TimeSpan timeToLive) : ILoadTarget
    {
        private int _taken;

        public int Count => rows;

        public int Started => Math.Min(rows, Volatile.Read(ref _taken));

        public ValueTask<string?> OperateAsync(ClusterWorkload workload, int lane, int row, bool isWrite) =>
            Interlocked.Increment(ref _taken) - 1 is var next && next < rows ? client.InsertAsync(next, timeToLive) : default;
    }
}
