using System.Globalization;
using Microsoft.Extensions.Time.Testing;

namespace AkkaKv.Node.Tests;

/// <summary>When the autoscaler grows or shrinks the cluster.</summary>
public sealed class AutoscalerTests
{
    private static readonly AutoscaleSettings Settings = NodeSettings.FromHocon("""
        akkakv {
          node.name = n1
          autoscale {
            mode = dry-run
            least = 3
            most = 6
            requests-per-second { high = 1000, low = 400 }
            p99 { high = 50ms, low = 20ms }
            space-percent { high = 70, low = 40 }
            grow-after = 30s
            shrink-after = 5m
            cool-down = 2m
          }
        }
        """).Autoscale;

    private readonly FakeTimeProvider _time = new();
    private readonly Autoscaler _autoscaler = new(Settings);

    [Fact]
    public void Autoscaler_should_add_enough_nodes_for_a_sustained_load()
    {
        PassCoolDown();
        Assert.Equal(ScaleVerdict.High, Decide(Load(3, requests: 1600)).Verdict);
        Pass(29);
        Assert.Equal(ScaleVerdict.High, Decide(Load(3, requests: 1600)).Verdict);
        Pass(1);
        var decision = Decide(Load(3, requests: 1600));
        Assert.Equal((ScaleVerdict.Grow, 5), (decision.Verdict, decision.Nodes));
        Assert.Equal(
            "the request rate per node (1600/s) is above 1000/s, sustained for 00:00:30: scaling from 3 to 5 nodes", decision.Reason);
    }

    [Fact]
    public void Brief_drop_in_load_should_reset_the_timer()
    {
        PassCoolDown();
        Decide(Load(3, requests: 1600));
        Pass(29);
        Assert.Equal(ScaleVerdict.Steady, Decide(Load(3, requests: 900)).Verdict);
        Pass(1);
        Assert.Equal(ScaleVerdict.High, Decide(Load(3, requests: 1600)).Verdict);
        Pass(29);
        Assert.Equal(ScaleVerdict.High, Decide(Load(3, requests: 1600)).Verdict);
    }

    [Fact]
    public void Growth_should_be_capped_at_double_the_size_and_at_the_maximum()
    {
        Assert.Equal((ScaleVerdict.Grow, 6), Lasting(Load(3, requests: 9000), 30));
        Assert.Equal((ScaleVerdict.Grow, 6), Lasting(Load(4, requests: 9000), 30));
        Assert.Equal((ScaleVerdict.AtMaximum, 6), Lasting(Load(6, requests: 9000), 30));
    }

    [Fact]
    public void Cluster_above_its_maximum_should_keep_its_nodes_only_while_the_load_is_high()
    {
        Assert.Contains("all 8 nodes stay although the maximum is 6", Decide(Load(8, requests: 9000)).Reason, StringComparison.Ordinal);
        Assert.Equal(ScaleVerdict.Low, Decide(Load(8, requests: 600)).Verdict);
    }

    [Fact]
    public void Slow_requests_should_add_one_node_and_one_slow_node_none()
    {
        Assert.Equal((ScaleVerdict.Grow, 4), Lasting(Load(3, requests: 600, milliseconds: 80), 30));
        var slow = Load(3, requests: 600, milliseconds: 30);
        slow = slow with { Reports = slow.Reports.SetItem(1, slow.Reports[1] with { P99 = TimeSpan.FromSeconds(2) }) };
        Assert.Equal((ScaleVerdict.Steady, 3), Lasting(slow, 30));
    }

    [Fact]
    public void Fullest_disk_should_decide_about_space()
    {
        var full = Load(4, requests: 600, used: 0.5);
        full = full with { Reports = full.Reports.SetItem(2, full.Reports[2] with { DataBytes = 90, FreeBytes = 10 }) };
        Assert.Equal((ScaleVerdict.Grow, 6), Lasting(full, 30));
    }

    [Fact]
    public void One_node_should_be_removed_when_all_signals_stay_low_without_it()
    {
        PassCoolDown();
        Assert.Equal(ScaleVerdict.Low, Decide(Load(5, requests: 320)).Verdict);
        Pass(299);
        Assert.Equal(ScaleVerdict.Low, Decide(Load(5, requests: 320)).Verdict);
        Pass(1);
        Assert.Equal((ScaleVerdict.Shrink, 4), Of(Decide(Load(5, requests: 320))));
        // The threshold is 400 per remaining node. Anything higher prevents shrinking.
        Assert.Equal((ScaleVerdict.Steady, 5), Lasting(Load(5, requests: 321), 300));
        Assert.Equal((ScaleVerdict.Steady, 5), Lasting(Load(5, requests: 100, milliseconds: 21), 300));
        Assert.Equal((ScaleVerdict.Steady, 5), Lasting(Load(5, requests: 100, used: 0.33), 300));
    }

    [Fact]
    public void Cluster_should_never_shrink_below_the_minimum_or_n()
    {
        Assert.Equal((ScaleVerdict.Steady, 3), Lasting(Load(3, requests: 0), 300));
        Assert.Equal((ScaleVerdict.Steady, 5), Lasting(Load(5, requests: 0) with { Replicas = 5 }, 300));
    }

    [Fact]
    public void Cluster_should_grow_to_the_minimum_immediately_and_shrink_to_the_maximum_after_a_delay()
    {
        Assert.Equal((ScaleVerdict.Grow, 3), Of(Decide(Load(2, requests: 0))));
        Assert.Equal((ScaleVerdict.Shrink, 7), Lasting(Load(8, requests: 500), 300));
    }

    [Fact]
    public void Nothing_should_be_decided_during_a_change_or_the_cooldown()
    {
        PassCoolDown();
        Decide(Load(3, requests: 1600));
        Pass(30);
        Assert.Equal(ScaleVerdict.Changing, Decide(Load(3, requests: 1600) with { Change = "partitions are moving" }).Verdict);
        Pass(1);
        Assert.Equal(ScaleVerdict.High, Decide(Load(4, requests: 1600)).Verdict);
        Pass(60);
        Assert.Equal(ScaleVerdict.Cooldown, Decide(Load(4, requests: 1600)).Verdict);
        Pass(60);
        Assert.Equal((ScaleVerdict.Grow, 6), Of(Decide(Load(4, requests: 1600))));
    }

    [Fact]
    public void Autoscaler_that_has_just_been_taken_over_should_cool_down_as_well()
    {
        Decide(Load(3, requests: 1600));
        Pass(60);
        Assert.Equal(ScaleVerdict.Cooldown, Decide(Load(3, requests: 1600)).Verdict);
    }

    [Fact]
    public void Replacement_that_lacks_a_spare_should_add_one_node_even_at_the_maximum()
    {
        var load = Load(5, requests: 0) with { Nodes = 6, Missing = ["n6"] };
        load = load with { Reports = load.Reports.SetItem(0, load.Reports[0] with { NeedsSpareFor = "n6" }) };

        var decision = Decide(load);

        Assert.Equal((ScaleVerdict.Grow, 7), (decision.Verdict, decision.Nodes));
        Assert.Equal("n6", Decide(load with { Missing = ["n5", "n6"] }).SpareFor);
    }

    [Fact]
    public void Spare_that_dies_during_its_rebuild_should_add_exactly_one_node()
    {
        var load = Load(2, requests: 0) with { Nodes = 3, Missing = ["n4"], Change = "n3 is lost", LastNodes = ["n4"] };
        Decide(load);
        _time.Advance(3 * Settings.Interval);
        Assert.Equal(ScaleVerdict.MissingReports, Decide(load).Verdict);
        load = load with { Reports = load.Reports.SetItem(0, load.Reports[0] with { NeedsSpareFor = "n4" }) };

        var decision = Decide(load);

        Assert.Equal((ScaleVerdict.Grow, 4), (decision.Verdict, decision.Nodes));
        Assert.Equal(ScaleVerdict.MissingReports, Decide(load with { LastNodes = ["n5"] }).Verdict);
    }

    [Fact]
    public void Missing_load_report_should_prevent_scaling()
    {
        PassCoolDown();
        Decide(Load(5, requests: 0));
        Pass(300);
        var partial = Load(5, requests: 0);
        partial = partial with { Reports = partial.Reports.RemoveAt(4), Missing = ["n5"] };
        var decision = Decide(partial);
        Assert.Equal((ScaleVerdict.MissingReports, "no load report from n5"), (decision.Verdict, decision.Reason));
        Assert.Equal(ScaleVerdict.Low, Decide(Load(5, requests: 0)).Verdict);
    }

    [Fact]
    public void Missing_member_should_allow_growth_only_while_every_partition_has_its_quorums()
    {
        var busy = Load(4, requests: 1200) with { Nodes = 5, Missing = ["n5"] };

        Assert.Equal((ScaleVerdict.Grow, 6), Lasting(busy with { HasQuorums = true }, 30));
        Assert.Equal((ScaleVerdict.MissingReports, 5), Lasting(busy, 30));
    }

    [Fact]
    public void Silent_member_should_be_reported_during_a_change_once_it_has_had_time_to_report()
    {
        var load = Load(3, requests: 0) with { Nodes = 4, Missing = ["n4"], Change = "n4 is joining" };
        Assert.Equal(ScaleVerdict.Changing, Decide(load).Verdict);
        _time.Advance(3 * Settings.Interval);

        var decision = Decide(load);

        Assert.Equal(ScaleVerdict.MissingReports, decision.Verdict);
        Assert.Equal("n4 is joining, but there is no load report from n4", decision.Reason);
    }

    [Fact]
    public void Signal_with_a_zero_threshold_should_be_ignored()
    {
        var disabled = new Autoscaler(Settings with { RequestsHigh = 0, P99High = TimeSpan.Zero, SpaceHigh = 0, CpuHigh = 0, LoopHigh = 0 });
        disabled.Decide(Load(5, requests: 9000), 0);
        Assert.Equal(ScaleVerdict.Steady, disabled.Decide(Load(5, requests: 9000, milliseconds: 900, used: 1), 3_600_000).Verdict);
        Assert.Equal(ScaleVerdict.Steady, disabled.Decide(Load(5, requests: 0), 7_200_000).Verdict);
    }

    [Theory]
    [InlineData(0.9, 0.1)]
    [InlineData(0.1, 0.9)]
    [InlineData(0.9, null)]
    public void High_utilization_should_add_nodes_only_if_requests_explain_it(double cpu, double? loop)
    {
        Assert.Equal((ScaleVerdict.Grow, 4), Lasting(Load(3, requests: 950, cpu: cpu, loop: loop), 30));
        Assert.Equal((ScaleVerdict.Steady, 5), Lasting(Load(5, requests: 1, milliseconds: 200, cpu: cpu, loop: loop), 300));
    }

    [Fact]
    public void Signal_that_one_member_does_not_report_should_prevent_shrinking()
    {
        var idle = Load(5, requests: 0);
        Assert.Equal((ScaleVerdict.Shrink, 4), Lasting(idle, 300));
        var first = idle.Reports[0];
        Assert.All(
            [first with { CpuUtilization = null }, first with { LoopUtilization = null }, first with { FreeBytes = null }],
            report => Assert.Equal((ScaleVerdict.Steady, 5), Lasting(idle with { Reports = idle.Reports.SetItem(0, report) }, 300)));
    }

    [Fact]
    public void Shrinking_should_wait_for_twice_the_move_time()
    {
        var idle = Load(5, requests: 0) with { MoveTime = TimeSpan.FromHours(1) };
        Assert.Equal((ScaleVerdict.Low, 5), Lasting(idle, 7199));
        Assert.Equal((ScaleVerdict.Shrink, 4), Lasting(idle, 7200));
    }

    [Fact]
    public void Hot_key_should_not_prevent_growth_for_other_requests_or_for_disk_usage()
    {
        Assert.Equal((ScaleVerdict.HotKey, 3), Lasting(WithHotKey(Load(3, requests: 2000, milliseconds: 80)), 30));
        Assert.Equal((ScaleVerdict.Grow, 4), Lasting(WithHotKey(Load(3, requests: 3000)), 30));
        Assert.Equal((ScaleVerdict.Grow, 4), Lasting(WithHotKey(Load(3, requests: 2000, used: 0.8)), 30));

        static ClusterLoad WithHotKey(ClusterLoad load) =>
            load with { Reports = [.. load.Reports.Select(node => node with { HottestKey = new() { Key = "hot", PerSecond = 1800 } })] };
    }

    [Theory]
    [InlineData("", 0, 8000)]
    [InlineData("high = 50000", 50_000, 8000)]
    [InlineData("low = 100", 20_000, 100)]
    [InlineData("high = 0, low = 100", 0, 100)]
    public void Setting_one_request_rate_threshold_should_give_the_other_its_released_default(string thresholds, long high, long low)
    {
        var settings = NodeSettings.FromHocon(
            $"akkakv {{ node.name = n1, autoscale {{ mode = dry-run, requests-per-second {{ {thresholds} }} }} }}").Autoscale;
        Assert.Equal((high, low), (settings.RequestsHigh, settings.RequestsLow));
    }

    /// <summary>
    /// Under any load, decisions respect the size limits and the cooldown, and are not reversed while the load is constant.
    /// </summary>
    [Fact]
    [Soak("nodes")]
    public void Cluster_size_should_stay_within_limits_and_never_flap()
    {
        for (var seed = 0; seed < 200; seed++)
        {
            var random = new Random(seed);
            var autoscaler = new Autoscaler(Settings);
            var (nodes, now, total, changedAt) = (random.Next(3, 7), 0L, random.Next(0, 8000) * 1.0, long.MinValue / 2);
            var (isSame, last) = (false, ScaleVerdict.Steady);
            for (var step = 0; step < 2000; step++)
            {
                now += 5000;
                if (random.Next(100) == 0) (total, isSame) = (random.Next(0, 8000), false);
                var decision = autoscaler.Decide(Load(nodes, total / nodes), now);
                if (decision.Verdict is not (ScaleVerdict.Grow or ScaleVerdict.Shrink)) continue;
                Assert.InRange(decision.Nodes, 3, 6);
                Assert.True(now - changedAt >= Settings.CoolDown.TotalMilliseconds, $"seed {seed}: changed at {changedAt} and at {now}");
                Assert.False(isSame && last != decision.Verdict, $"seed {seed}: {last} and then {decision.Verdict} under {total} requests");
                (isSame, last, nodes, changedAt) = (true, decision.Verdict, decision.Nodes, now);
                autoscaler.Decide(Load(nodes, total / nodes) with { Change = "partitions are moving" }, now);
            }
        }
    }

    private static ClusterLoad Load(
        int nodes, double requests, double milliseconds = 5, double used = 0.1, double? cpu = 0.1, double? loop = 0.1) => new(
        nodes, 3,
        [
            .. Enumerable.Range(1, nodes).Select(number => new NodeLoad(
                string.Create(CultureInfo.InvariantCulture, $"n{number}"), requests, TimeSpan.FromMilliseconds(milliseconds),
                (long)(used * 1000), (long)((1 - used) * 1000))
            {
                CpuUtilization = cpu,
                LoopUtilization = loop,
            }),
        ],
        [], null);

    private static (ScaleVerdict Verdict, int Nodes) Of(ScaleDecision decision) => (decision.Verdict, decision.Nodes);

    private ScaleDecision Decide(ClusterLoad load) => _autoscaler.Decide(load, Monotonic.Milliseconds(_time));

    private void Pass(int seconds) => _time.Advance(TimeSpan.FromSeconds(seconds));

    private void PassCoolDown()
    {
        Decide(Load(4, requests: 900));
        _time.Advance(Settings.CoolDown);
    }

    /// <summary>The decision after a load has been sustained for the given time.</summary>
    private static (ScaleVerdict Verdict, int Nodes) Lasting(ClusterLoad load, int seconds)
    {
        var autoscaler = new Autoscaler(Settings);
        autoscaler.Decide(load, 0);
        return Of(autoscaler.Decide(load, (long)Math.Max(seconds * 1000, Settings.CoolDown.TotalMilliseconds)));
    }
}
