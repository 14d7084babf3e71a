using AkkaKv.Protocol;
using AkkaKv.Testing;
using Xunit.Abstractions;
using Xunit.Sdk;

namespace AkkaKv.Node.Tests;

/// <summary>The autoscaler keeps the zones, finishes or withdraws every change, and reports what it cannot do.</summary>
public sealed class FleetScalingSimulationTests(ITestOutputHelper output)
{
    private static readonly int[] Seeds = Seeded.Selected(1);

    /// <summary>The traffic peaks at noon, a spike of half an hour comes at 20:00, and a pod is lost in the late morning.</summary>
    [Theory]
    [Trait("Category", "Slow")]
    [InlineData(1)]
    [InlineData(3)]
    public void Day_with_a_spike_and_a_lost_pod_should_keep_quorums_and_zones_without_flapping(int zones) => ForEachSeed(zones, cluster =>
    {
        cluster.Trace = output.WriteLine;
        var peak = cluster.Between(4.6, 5.4);
        cluster.Traffic = hour => hour is >= 20 and < 20.5 ? 2.8 : 0.4 + (peak * Math.Pow(Math.Sin(Math.PI * hour / 24), 8));
        cluster.Run(cluster.Between(9, 12) * 60);
        var members = cluster.Ring.Members.Where(member => member.State == RingMemberState.Member).ToList();
        var lost = members[(int)cluster.Between(0, members.Count)];
        cluster.Lose(lost.Name);
        cluster.Run((25 * 60) - cluster.Now.TotalMinutes);

        var sizes = string.Join(' ', cluster.Changes.Select(change => change.Nodes));
        output.WriteLine($"Lost {lost.Name}; sizes {sizes}; overloaded for {cluster.Overload}");
        Assert.Equal(3, cluster.Members);
        Assert.DoesNotContain(cluster.Ring.Members, member => member.ReplicaId == lost.ReplicaId && member.IsPresent);
        Assert.InRange(cluster.Changes.Max(change => change.Nodes), 7, 9);
        // Up and down for the day, and once more for the spike.
        Assert.Equal(3, cluster.Reversals);
        Assert.Equal(TimeSpan.Zero, cluster.Overload);
    });

    [Fact]
    public void Zones_should_grow_from_three_to_nine_nodes_and_back_in_equal_steps() => ForEachSeed(3, cluster =>
    {
        GrowToNine(cluster);
        Assert.Equal([3, 3, 3], cluster.Counts);
        cluster.Traffic = _ => 0.3;
        cluster.RunUntil(() => cluster.Counts.Sum() == 3, minutes: 70);

        Assert.Equal([6, 9, 6, 3], cluster.Changes.Select(change => change.Nodes));
        Assert.Equal([1, 1, 1], cluster.Counts);
    });

    [Fact]
    public void Simulation_should_detect_replicas_that_share_a_zone()
    {
        var failure = Assert.Throws<FailException>(() => GrowToNine(new FleetSimulation(1, zones: 3) { HidesZones = true }));
        Assert.Contains("two replicas in one zone", failure.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void Pod_that_never_starts_should_be_reported_withdrawn_and_requested_again() => ForEachSeed(1, cluster =>
    {
        cluster.Unschedulable.Add("a-3");
        cluster.Traffic = _ => 2.4;
        cluster.RunUntil(() => cluster.Counts[0] == 4, minutes: 7);
        cluster.RunUntil(() => Reports(cluster, "a-3 was requested, but has not joined"), minutes: 3);
        cluster.RunUntil(() => cluster.Counts[0] == 3, minutes: 14);
        cluster.Run(14);
        Assert.Equal((3, ScaleVerdict.Blocked), (cluster.Counts[0], cluster.Latest.Decision.Verdict));
        Assert.True(Reports(cluster, "a-3 was withdrawn"));

        cluster.Unschedulable.Clear();
        cluster.RunUntil(() => cluster.Members == 4 && cluster.Latest is { Problem: null, Decision.Verdict: ScaleVerdict.Steady }, 12);
    });

    [Fact]
    public void Zone_without_a_free_machine_should_not_stop_the_others_and_should_catch_up() => ForEachSeed(3, cluster =>
    {
        cluster.Unschedulable.Add("c-1");
        cluster.Traffic = _ => 2.4;
        cluster.RunUntil(() => cluster.Counts is [2, 2, 1], minutes: 25);
        cluster.Run(10);
        Assert.Equal(5, cluster.Members);
        Assert.True(Reports(cluster, "c-1 was withdrawn"));

        cluster.Unschedulable.Clear();
        cluster.RunUntil(() => cluster.Members == 6 && cluster.Latest.Problem is null, minutes: 15);
    });

    [Fact]
    public void Pod_with_a_small_volume_should_be_reported_and_never_join() => ForEachSeed(1, cluster =>
    {
        cluster.NewVolumeBytes = 20L << 30;
        cluster.Traffic = _ => 2.4;
        cluster.RunUntil(() => Reports(cluster, "a-3 would receive"), minutes: 9);
        cluster.RunUntil(() => cluster.Counts[0] == 3, minutes: 16);

        Assert.Equal(3, cluster.Ring.Members.Length);
        cluster.Run(1);
        Assert.True(Reports(cluster, "has space for 20480 MiB"));
    });

    [Fact]
    public void Manual_scale_up_should_join_a_name_that_has_left_and_stay_until_shrink_after() => ForEachSeed(1, cluster =>
    {
        for (var round = 0; round < 2; round++)
        {
            cluster.Scale(0, 4);
            cluster.RunUntil(() => cluster.Members == 4, minutes: 2);
            cluster.Run(15);
            Assert.Equal(RingMemberState.Member, cluster.Ring.Members[^1].State);
            cluster.RunUntil(() => cluster.Counts[0] == 3, minutes: 15);
            cluster.Run(0.25);
        }
    });

    [Fact]
    public void Limits_in_the_ring_should_override_the_settings() => ForEachSeed(3, cluster =>
    {
        cluster.Ring = cluster.Ring with { NodeLimits = new NodeLimits(4, 12) };
        cluster.Run(60);
        Assert.Equal([2, 2, 2], cluster.Counts);

        cluster.Ring = cluster.Ring with { NodeLimits = new NodeLimits(3, 3) };
        cluster.Traffic = _ => 2.4;
        cluster.RunUntil(() => cluster.Members == 3 && Reports(cluster, "the maximum is 3 nodes"), minutes: 30);
    });

    [Theory]
    [InlineData(1)]
    [InlineData(3)]
    public void Cluster_should_grow_but_not_shrink_while_a_member_is_down(int zones) => ForEachSeed(zones, cluster =>
    {
        cluster.Traffic = _ => 1.8;
        cluster.Lose("a-0");
        cluster.RunUntil(() => cluster.Members > 3, minutes: 9);
        cluster.Traffic = _ => 0.1;
        cluster.Run(19);
        Assert.Equal(0, cluster.Reversals);
        Assert.NotNull(cluster.Latest.Problem);

        cluster.Restore("a-0");
        cluster.RunUntil(() => cluster.Counts.Sum() == 3 && cluster.Latest.Problem is null, minutes: 90);
    });

    [Fact]
    public void Moves_that_wait_for_a_down_member_should_not_prevent_further_growth() => ForEachSeed(1, cluster =>
    {
        cluster.Traffic = _ => 1.8;
        cluster.Lose("a-0");
        cluster.RunUntil(() => cluster.Members == 4, minutes: 9);
        cluster.Traffic = _ => 2.6;
        cluster.RunUntil(() => cluster.Members > 4, minutes: 16);

        Assert.Equal(RingMemberState.Member, cluster.Ring.Members.Single(member => member.Name == "a-0").State);
    });

    [Fact]
    public void Spare_should_start_in_the_zone_of_the_lost_member() => ForEachSeed(3, cluster =>
    {
        cluster.Lose("b-0");
        cluster.RunUntil(() => Reports(cluster, "b-0 is no longer a member"), minutes: 45);

        Assert.Equal([1, 2, 1], cluster.Counts);
        Assert.Equal(3, cluster.Members);
    });

    [Fact]
    public void Provider_that_rejects_changes_should_be_reported() => ForEachSeed(1, cluster =>
    {
        cluster.ProviderError = "the API server denied access";
        cluster.Traffic = _ => 2.4;
        cluster.RunUntil(() => Reports(cluster, "denied access"), minutes: 8);

        cluster.ProviderError = null;
        cluster.RunUntil(() => cluster.Members == 4 && cluster.Latest.Problem is null, minutes: 3);
    });

    [Fact]
    public void Member_that_was_scaled_away_should_be_reported() => ForEachSeed(1, cluster =>
    {
        cluster.Scale(0, 2);
        cluster.RunUntil(() => Reports(cluster, "a-2 was scaled away"), minutes: 2);
    });

    private static void GrowToNine(FleetSimulation cluster)
    {
        cluster.Traffic = _ => 5;
        cluster.RunUntil(() => cluster.Members == 9 && cluster.Latest.Decision.Verdict == ScaleVerdict.Steady, minutes: 40);
    }

    private static bool Reports(FleetSimulation cluster, string text) =>
        cluster.Latest.Problem?.What.Contains(text, StringComparison.Ordinal) == true;

    private static void ForEachSeed(int zones, Action<FleetSimulation> test) =>
        Seeded.Run(Seeds, seed => test(new FleetSimulation(seed, zones)));
}
