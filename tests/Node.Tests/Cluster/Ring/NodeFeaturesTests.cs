using AkkaKv.Protocol;
using AkkaKv.Testing;

namespace AkkaKv.Node.Tests;

public sealed class NodeFeaturesTests : IDisposable
{
    private const NodeFeature Feature = NodeFeature.WantedReplicas;

    private readonly LoneNode _node = new();

    private NodeFeatures Features => _node.Parts.Peers.Features;

    private RingDocument Wished => _node.Document.Needing(Feature);

    [Fact]
    public void Change_should_wait_until_every_member_reports_the_feature()
    {
        Assert.False(Features.AllKnow(Feature));
        var refused = Assert.Throws<RingChangeException>(() => Features.Check(_node.Document, Wished));
        Assert.Contains("n2, n3", refused.Message, StringComparison.Ordinal);
        Assert.Contains("Upgrade them", refused.Message, StringComparison.Ordinal);

        Said(LoneNode.Second, 1, Feature);
        Said(LoneNode.Third, 1);
        Assert.Contains("for it: n3.", Assert.Throws<RingChangeException>(() => Features.Check(_node.Document, Wished)).Message, StringComparison.Ordinal);

        // No lane is open. The member's last reported features still count while it is down.
        Said(LoneNode.Third, 2, Feature);
        Assert.True(Features.AllKnow(Feature));
        Features.Check(_node.Document, Wished);

        Said(LoneNode.Second, 2);
        Assert.False(Features.AllKnow(Feature));
    }

    [Fact]
    public void Ring_that_needs_a_feature_should_allow_changes_but_reject_nodes_without_it()
    {
        var next = Wished with { Epoch = 2 };
        Features.Check(next, next with { Epoch = 3 });

        var card = Rings.CardOf(4);
        var joined = RingChange.Apply(next, [new JoinEdit(card)]);
        Assert.Contains(
            "for it: n4.", Assert.Throws<RingChangeException>(() => Features.Check(next, joined)).Message, StringComparison.Ordinal);
        Features.Note(new LaneHello(Guid.Empty, new ReplicaId(4), "n4", 0, 0, 1) { Features = [Feature, .. Rings.Levels] });
        Features.Check(next, joined);
    }

    [Fact]
    public void Disabled_transactions_should_be_withheld_only_until_the_ring_requires_them()
    {
        using var node = new LoneNode("akkakv.transactions = off");
        var (features, required) = (node.Parts.Peers.Features, node.Document.Needing(NodeFeature.Transactions));
        Assert.Contains(NodeFeature.Transactions, Features.Reported);
        Assert.DoesNotContain(NodeFeature.Transactions, features.Reported);
        Assert.Contains("n1", features.ObstacleTo(node.Document, required), StringComparison.Ordinal);

        features.Use(required);
        Assert.Null(features.RefusalOf(Hello(LoneNode.Second, 1, [.. features.Reported])));
        Assert.Contains("Transactions", features.RefusalOf(Hello(LoneNode.Second, 1)), StringComparison.Ordinal);
    }

    [Fact]
    public void Member_features_should_survive_a_restart()
    {
        var files = new FaultInjectionFileSystem();
        files.CreateDirectory("/data");
        var peerProgress = new PeerProgressFile(files, "/data", _node.Time);
        peerProgress.Note(Hello(LoneNode.Second, 1, Feature));
        peerProgress.Save();
        Assert.Contains(Feature, new PeerProgressFile(files, "/data", _node.Time).Of(LoneNode.Second)!.Features);
    }

    [Fact]
    public void Ring_of_a_later_release_should_stop_the_node()
    {
        var later = _node.Document.Needing((NodeFeature)1000);
        Assert.Contains("Upgrade this node", NodeFeatures.Obstacle(later), StringComparison.Ordinal);
        Assert.Contains("requires the feature 1000", Assert.Throws<InvalidDataException>(() => new Ring(later)).Message, StringComparison.Ordinal);
        Assert.Null(NodeFeatures.Obstacle(Wished));
    }

    [Fact]
    public void Enforcing_access_control_should_require_a_protected_akka_port_on_every_node()
    {
        var enforced = _node.Document with { Access = TestUsers.Policy(AccessMode.Enforced) };
        Said(LoneNode.Second, 1, NodeFeature.ProtectedAkkaPort);
        Said(LoneNode.Third, 1);
        Assert.Contains("have not reported one: n3.", Features.ObstacleTo(_node.Document, enforced), StringComparison.Ordinal);
        Assert.Null(Features.ObstacleTo(_node.Document, enforced with { Access = TestUsers.Policy(AccessMode.Permissive) }));
        Said(LoneNode.Third, 2, NodeFeature.ProtectedAkkaPort);
        Assert.Null(Features.ObstacleTo(_node.Document, enforced));

        Features.Note(Hello(new ReplicaId(4), 1));
        var joined = RingChange.Apply(enforced, [new JoinEdit(Rings.CardOf(4))]);
        Assert.Contains("have not reported one: n4.", Features.ObstacleTo(enforced, joined), StringComparison.Ordinal);

        Features.Use(enforced);
        Assert.Contains("is not protected", Features.RefusalOf(Hello(LoneNode.Third, 3)), StringComparison.Ordinal);
        Assert.Null(Features.RefusalOf(Hello(LoneNode.Third, 3, NodeFeature.ProtectedAkkaPort)));
    }

    [Theory]
    [InlineData("", true)]
    [InlineData("akkakv.remote.host = \"10.0.0.1\"", false)]
    [InlineData("akkakv.remote.public-host = \"10.0.0.1\"", false)]
    [InlineData("akkakv.remote { host = \"10.0.0.1\", firewalled = on }", true)]
    public void Akka_port_should_be_protected_on_loopback_or_behind_a_declared_firewall(string hocon, bool isProtected)
    {
        // The node opens no socket.
        using var node = new LoneNode($"akkakv.security {{ allow-plaintext = on, allow-anonymous = on }}\n{hocon}");
        Assert.Equal(isProtected, node.Parts.Peers.Features.Reported.Contains(NodeFeature.ProtectedAkkaPort));
    }

    [Fact]
    public async Task Member_with_an_unprotected_akka_port_should_not_start_while_access_control_is_enforced()
    {
        await using var cluster = await OneNode.StartAsync();
        await cluster[0].UseAsync(TestUsers.Policy(AccessMode.Enforced));
        await cluster[0].StopAsync();

        var exposed = NodeSettings.FromHocon($"{cluster[0].Hocon}\nakkakv {{ remote.public-host = n1.invalid, security.allow-anonymous = on }}");
        var refusal = await Assert.ThrowsAsync<NodeStartException>(() => AkkaKvNode.StartAsync(exposed));
        Assert.Contains("akkakv.remote.firewalled", refusal.Message, StringComparison.Ordinal);
        await cluster[0].StartAndServeAsync();
    }

    [Fact]
    public async Task New_node_with_an_unprotected_akka_port_should_stop_when_it_receives_an_enforced_ring()
    {
        await using var cluster = new TestCluster(1, "akkakv { remote.public-host = n1.invalid, security.allow-anonymous = on }");
        await cluster[0].StartAsync();
        var node = cluster[0].Running;
        var ring = Rings.Of(node.Parts.Context.Self, new ReplicaId(2), new ReplicaId(3));
        var enforced = ring with { Access = TestUsers.Policy(AccessMode.Enforced) };

        node.ActorSystem.ActorSelection(RingKeeperActor.Path).Tell(new RingDecided(RingCodec.Encode(enforced)));

        var refusal = await Assert.ThrowsAsync<NodeStartException>(() => Eventually.CompletesAsync(node.WhenStopped, "the node stops"));
        Assert.Contains("Akka port is not protected", refusal.Message, StringComparison.Ordinal);
    }

    public void Dispose() => _node.Dispose();

    private void Said(ReplicaId member, ulong starts, params NodeFeature[] features) =>
        _node.Parts.Peers.Progress.Note(Hello(member, starts, features));

    private static LaneHello Hello(ReplicaId member, ulong starts, params NodeFeature[] features) =>
        new(Guid.Empty, member, "", 1, 1, starts) { Features = [.. features.Union(Rings.Levels)] };
}
