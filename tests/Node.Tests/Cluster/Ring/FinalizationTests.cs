using System.Net;
using System.Text.Json;
using AkkaKv.Protocol;

namespace AkkaKv.Node.Tests;

[Trait("Category", "Slow")]
public sealed class FinalizationTests
{
    private static readonly ReplicaId Second = new(2);
    private static readonly ReplicaId Third = new(3);
    private static readonly RingDocument Upgraded = Rings.Before(ClusterVersions.Current, Rings.Of(new ReplicaId(1), Second, Third));
    private static readonly Finalization Ready = new(ClusterVersions.Current, _ => ClusterVersions.Current);

    [Fact]
    public void Finalization_should_open_every_gate_and_be_idempotent()
    {
        var before = Ready.Describe(Upgraded);
        Assert.False(before.Finalized);
        Assert.Equal(VersionGate.All.Select(gate => gate.Name).Distinct(), before.Waiting.Select(feature => feature.Name));
        Assert.All(VersionGate.All, gate => Assert.False(gate.IsOpenIn(Upgraded)));

        var ring = Ready.Apply(Upgraded)!;

        var after = Ready.Describe(ring);
        Assert.Equal((Upgraded.Epoch + 1, true, after.Version), (ring.Epoch, after.Finalized, after.FinalizedVersion));
        Assert.Empty(after.Waiting);
        Assert.All(VersionGate.All, gate => Assert.True(gate.IsOpenIn(ring)));
        Assert.Null(new Finalization(ClusterVersions.Current, _ => null).Apply(ring));
    }

    [Fact]
    public void Finalization_should_name_the_members_that_are_older_or_unreachable()
    {
        var finalization = With(second: ClusterVersions.Minimum, third: null);

        var refusal = Assert.Throws<RingChangeException>(() => finalization.Apply(Upgraded));

        Assert.Equal(["n2 runs an earlier release", "n3 is unreachable, so its version is unknown"], finalization.Describe(Upgraded).Blockers);
        Assert.Contains("n2 runs an earlier release; n3 is unreachable", refusal.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void Finalization_should_leave_out_only_a_silent_minority()
    {
        Assert.NotNull(With(second: ClusterVersions.Current, third: null, without: "n3").Apply(Upgraded));

        Assert.Contains("n3 runs an earlier release", RefusalOf(With(ClusterVersions.Current, ClusterVersions.Minimum, "n3")));
        Assert.Contains("only 1 of the 3 members are up", RefusalOf(With(second: null, third: null, "n2", "n3")));
        Assert.Contains("'n4', which is not a member", RefusalOf(With(ClusterVersions.Current, third: null, "n3", "n4")));

        static string RefusalOf(Finalization finalization) => Assert.Throws<RingChangeException>(() => finalization.Apply(Upgraded)).Message;
    }

    [Fact]
    public void First_ring_should_have_the_version_of_its_oldest_founder_but_at_least_the_minimum()
    {
        Assert.Equal(ClusterVersions.Current, VersionWith(ClusterVersions.Current));
        Assert.Equal(ClusterVersions.Minimum, VersionWith(ClusterVersions.Minimum));
        Assert.Equal(ClusterVersions.Minimum, VersionWith(ClusterVersion.None));

        static ClusterVersion VersionWith(ClusterVersion third) =>
            Finalization.OfFirstRing(Upgraded with { Features = [] }, member => member == Third ? third : ClusterVersions.Current).Version;
    }

    [Fact]
    public async Task New_cluster_should_start_finalized()
    {
        await using var cluster = await TestCluster.StartAsync();

        Assert.True((await UpgradeAsync(cluster[1])).GetProperty("finalized").GetBoolean());
        Assert.Equal(1, cluster[1].Running.Parts.Context.Ring!.Epoch);
    }

    [Fact]
    public async Task Cluster_should_be_finalized_only_while_all_members_are_up()
    {
        await using var cluster = await TestCluster.StartAsync();
        await cluster.UndoFinalizationAsync();
        Assert.NotEqual(0, (await UpgradeAsync(cluster[0])).GetProperty("waiting").GetArrayLength());

        await cluster[2].StopAsync();
        await Eventually.HoldsAsync(async () => (await UpgradeAsync(cluster[0])).GetProperty("blockers").GetArrayLength() == 1, "n3 is down");
        var refused = await cluster.Http.PostAsync("/cluster/finalize", "");
        Assert.Equal(HttpStatusCode.Conflict, refused.Status);
        Assert.Contains("n3 is unreachable", refused.Message, StringComparison.Ordinal);

        await cluster[2].StartAsync();
        await cluster.ConnectedAsync();
        await Eventually.HoldsAsync(
            async () => (await cluster.Http.PostAsync("/cluster/finalize", "")).Status == HttpStatusCode.OK, "the upgrade is finalized");
        foreach (var node in cluster.Nodes)
            await Eventually.HoldsAsync(async () => (await UpgradeAsync(node)).GetProperty("finalized").GetBoolean(), $"{node.Name} knows it");
        Assert.Contains(cluster[0].Running.Parts.Context.Events.Latest, happened => happened.Kind == "upgrade-finalized");
    }

    private static Finalization With(ClusterVersion? second, ClusterVersion? third, params string[] without) =>
        new(ClusterVersions.Current, member => member == Second ? second : member == Third ? third : ClusterVersions.Current)
        {
            Without = without,
        };

    private static async Task<JsonElement> UpgradeAsync(TestNode node) => (await TestCluster.StatusAsync(node)).GetProperty("upgrade");
}
