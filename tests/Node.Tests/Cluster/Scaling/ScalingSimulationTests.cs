using AkkaKv.Testing;
using Xunit.Abstractions;

namespace AkkaKv.Node.Tests;

/// <summary>The autoscaler acts in time, does not flap, and adds no nodes that cannot help.</summary>
public sealed class ScalingSimulationTests(ITestOutputHelper output)
{
    /// <summary>How far utilization may exceed its threshold. Signals are noisy, and a move can take 20% longer than estimated.</summary>
    private const double Tolerance = 0.1;
    private const double DiskLimit = 0.72;

    private static readonly int[] Seeds = Seeded.Selected(4);

    [Fact]
    public void Cluster_should_follow_a_daily_cycle_in_time_and_without_flapping() => ForEachSeed(cluster =>
    {
        var peak = cluster.Between(4, 8);
        RunTwoDays(cluster, peak, TimeSpan.FromMinutes(cluster.Between(2, 60)));
        Assert.InRange(cluster.PeakUtilization, 0, cluster.Threshold + Tolerance);
        Assert.Equal(3, cluster.Reversals);
        Assert.InRange(cluster.Changes.Max(change => change.Nodes), peak, Math.Ceiling(1.25 * peak / cluster.Threshold));
    });

    [Fact]
    [Trait("Category", "Slow")]
    public void Cluster_should_grow_before_its_disks_reach_the_threshold() => ForEachSeed(cluster =>
    {
        RunDiskGrowth(cluster, cluster.Between(0.03, 0.06), TimeSpan.FromHours(cluster.Between(1, 6)));
        Assert.InRange(cluster.PeakDiskUsage, 0.6, DiskLimit);
        Assert.Equal(0, cluster.Reversals);
    });

    [Fact]
    public void Spikes_shorter_than_grow_after_should_not_resize_the_cluster() => ForEachSeed(cluster =>
    {
        var (period, length) = (cluster.Between(300, 1200), cluster.Between(15, 55));
        cluster.Run(4, TimeSpan.FromMinutes(30), hour => new(hour * 3600 % period < length ? 10 : 1.5));
        Assert.Contains(ScaleVerdict.High, cluster.Verdicts);
        Assert.Empty(cluster.Changes);
    });

    [Fact]
    public void Long_spike_should_grow_the_cluster_until_it_ends() => ForEachSeed(cluster =>
    {
        var (height, end) = (cluster.Between(3, 6), cluster.Between(1.1, 3));
        cluster.Run(9, TimeSpan.FromMinutes(cluster.Between(1, 10)), hour => new(hour > 1 && hour < end ? height : 0.6));
        Assert.Equal((1, 3), (cluster.Reversals, cluster.Nodes));
        Assert.InRange(cluster.Changes.Max(change => change.Nodes), 4, Math.Ceiling(height / cluster.Threshold) + 1);
    });

    [Fact]
    public void Step_that_stays_below_the_threshold_should_not_be_extrapolated() => ForEachSeed(cluster =>
    {
        var start = cluster.Between(1, 3);
        cluster.Run(6, TimeSpan.FromMinutes(cluster.Between(10, 120)), hour => new(hour < start ? 0.3 : 1.8));
        Assert.Empty(cluster.Changes);
    });

    [Fact]
    public void Hot_key_should_not_grow_the_cluster() => ForEachSeed(cluster =>
    {
        RunHotKey(cluster);
        Assert.Contains(ScaleVerdict.HotKey, cluster.Verdicts);
        Assert.Empty(cluster.Changes);
    });

    [Fact]
    public void Background_work_should_not_grow_an_idle_cluster() => ForEachSeed(cluster =>
    {
        cluster.Run(3, TimeSpan.FromMinutes(30), hour => new(0.005, Background: hour));
        Assert.Empty(cluster.Changes);
    });

    [Fact]
    public void Simulation_should_detect_late_and_useless_growth()
    {
        var daily = new ScalingSimulation(1) { HidesMoveTime = true };
        RunTwoDays(daily, 8, TimeSpan.FromHours(1));
        var disk = new ScalingSimulation(1) { HidesMoveTime = true };
        RunDiskGrowth(disk, 0.06, TimeSpan.FromHours(6));
        var hot = new ScalingSimulation(1) { HidesHotKey = true };
        RunHotKey(hot);

        output.WriteLine($"Peak utilization {daily.PeakUtilization:P0}, disk usage {disk.PeakDiskUsage:P0}, {hot.Nodes} nodes for one key");
        Assert.True(daily.PeakUtilization > daily.Threshold + Tolerance);
        Assert.True(disk.PeakDiskUsage > DiskLimit);
        Assert.NotEmpty(hot.Changes);
    }

    private static void RunTwoDays(ScalingSimulation cluster, double peak, TimeSpan moveTime) =>
        cluster.Run(50, moveTime, hour => new(0.6 + ((peak - 0.6) * (1 - Math.Cos(hour * Math.PI / 12)) / 2)));

    private static void RunDiskGrowth(ScalingSimulation cluster, double disksPerHour, TimeSpan moveTime) =>
        cluster.Run(48, moveTime, hour => new(0.3, Data: 1.2 + (disksPerHour * hour)));

    /// <summary>One key's load rises over a time between a minute and an hour, until it saturates the key's replicas.</summary>
    private static void RunHotKey(ScalingSimulation cluster)
    {
        var (traffic, ramp) = (cluster.Between(0.1, 0.9), cluster.Between(0.02, 1));
        cluster.Run(4, TimeSpan.FromMinutes(20), hour => new(traffic, HotKey: Math.Clamp((hour - 1) / ramp, 0, 2)));
    }

    private void ForEachSeed(Action<ScalingSimulation> test)
    {
        var (excess, disk) = (0.0, 0.0);
        Seeded.Run(Seeds, seed =>
        {
            var cluster = new ScalingSimulation(seed);
            test(cluster);
            (excess, disk) = (Math.Max(excess, cluster.PeakUtilization - cluster.Threshold), Math.Max(disk, cluster.PeakDiskUsage));
        });
        output.WriteLine($"{Seeds.Length} seeds: demand at most {excess:P1} above the threshold, disk usage at most {disk:P1}");
    }
}
