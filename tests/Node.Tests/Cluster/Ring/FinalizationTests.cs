using System.Net;
using System.Text.Json;
using AkkaKv.Protocol;

namespace AkkaKv.Node.Tests;

[Trait("Category", "Slow")]
public sealed class FinalizationTests
{
    private static readonly ReplicaId Second = new(2);
    private static readonly ReplicaId Third = new(3);
    private static readonly RingDocument Upgraded = Rings.Of(new ReplicaId(1), Second, Third) with { Features = [] };
    private static readonly Finalization Ready = new((_, _) => true, _ => true);

    [Fact]
    public void Finalization_should_enable_every_waiting_feature_and_be_idempotent()
    {
        var before = Ready.Describe(Upgraded);
        Assert.False(before.Finalized);
        Assert.Equal(GatedFeature.All.Select(feature => feature.Name).Distinct(), before.Waiting.Select(feature => feature.Name));
        Assert.All(GatedFeature.All, feature => Assert.False(feature.IsEnabledIn(Upgraded) || before.Enables(feature)));

        var ring = Ready.Apply(Upgraded)!;

        var after = Ready.Describe(ring);
        Assert.Equal((Upgraded.Epoch + 1, true, after.Version), (ring.Epoch, after.Finalized, after.FinalizedVersion));
        Assert.Empty(after.Waiting);
        Assert.All(GatedFeature.All, feature => Assert.True(feature.IsEnabledIn(ring) && after.Enables(feature)));
        Assert.Null(new Finalization((_, _) => true, _ => false).Apply(ring));
    }

    [Fact]
    public void Finalization_should_name_the_members_that_are_older_or_unreachable()
    {
        var finalization = new Finalization((member, _) => member != Second, member => member != Third);

        var refusal = Assert.Throws<RingChangeException>(() => finalization.Apply(Upgraded));

        Assert.Equal(["n2 runs an earlier release", "n3 is unreachable, so its version is unknown"], finalization.Describe(Upgraded).Blockers);
        Assert.Contains("n2 runs an earlier release; n3 is unreachable", refusal.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void First_ring_should_be_finalized_only_if_all_founders_run_this_release()
    {
        Assert.Equal(UpgradeLevel.Latest, UpgradeLevel.Of(Finalization.OfFirstRing(Upgraded, (_, _) => true)));
        Assert.Empty(Finalization.OfFirstRing(Upgraded, (member, _) => member != Third).Features);
    }

    [Fact]
    public void Ring_of_a_later_level_should_stop_this_release()
    {
        var later = Upgraded.Needing(UpgradeLevel.Latest.Feature + 1);

        Assert.Contains("finalized for a later version", NodeFeatures.Obstacle(later), StringComparison.Ordinal);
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
        await using var cluster = await TestCluster.StartAsync(hocon: "akkakv.cluster.start-finalized = off");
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

    private static async Task<JsonElement> UpgradeAsync(TestNode node) => (await TestCluster.StatusAsync(node)).GetProperty("upgrade");
}
