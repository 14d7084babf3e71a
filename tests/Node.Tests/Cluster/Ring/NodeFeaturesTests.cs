using AkkaKv.Protocol;
using AkkaKv.Testing;

namespace AkkaKv.Node.Tests;

public sealed class NodeFeaturesTests : IDisposable
{
    private const NodeFeature Feature = NodeFeature.ProtectedAkkaPort;

    private readonly LoneNode _node = new();

    private NodeFeatures Features => _node.Parts.Peers.Features;

    [Fact]
    public void Members_should_count_with_the_features_that_they_last_reported()
    {
        Said(LoneNode.Second, 1, Feature);
        Said(LoneNode.Third, 1);
        Assert.False(Features.AllHave(Feature));

        // No lane is open.
        Said(LoneNode.Third, 2, Feature);
        Assert.True(Features.AllHave(Feature));

        Said(LoneNode.Second, 2);
        Assert.False(Features.AllHave(Feature));
    }

    [Fact]
    public void Node_should_join_only_a_ring_whose_version_it_has()
    {
        var previous = Rings.Before(ClusterVersions.Current, _node.Document);
        Features.Note(Hello(new ReplicaId(4), 1) with { Features = [.. ClusterVersions.FeaturesOf(ClusterVersions.Minimum)] });

        Assert.Null(ObstacleToJoin(previous));
        Assert.Contains("reported it: n4. Upgrade them", ObstacleToJoin(_node.Document), StringComparison.Ordinal);

        Features.Note(Hello(new ReplicaId(4), 1));
        Assert.Null(ObstacleToJoin(_node.Document));

        string? ObstacleToJoin(RingDocument ring) => Features.ObstacleTo(ring, RingChange.Apply(ring, [new JoinEdit(Rings.CardOf(4))]));
    }

    [Fact]
    public void Hellos_should_list_everything_that_the_previous_release_expects()
    {
        Assert.Equal(
            "1 2 3 4 5 6 7 8 9 10 11 12 13 15 17 18 20 21 25 26 30 31 32 33 34 36 44 46 47 49 50 51 100 101 102 103",
            NumbersOf(ClusterVersions.NodeHello));
        Assert.Equal("4 49", NumbersOf(ClusterVersions.ClientHello));
        Assert.Equal("13 100 101 102 103", NumbersOf(ClusterVersions.ClientWelcome));

        static string NumbersOf(IEnumerable<NodeFeature> features) => string.Join(' ', features.Select(feature => (int)feature));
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

    [Theory]
    [InlineData(53)]
    [InlineData((int)ClusterVersions.Current + 1)]
    public void Ring_of_a_later_release_should_stop_the_node(int feature)
    {
        var later = _node.Document.Needing((NodeFeature)feature);
        Assert.Contains("Upgrade this node", NodeFeatures.Obstacle(later), StringComparison.Ordinal);
        Assert.Contains("cannot be rolled back", Assert.Throws<InvalidDataException>(() => new Ring(later)).Message, StringComparison.Ordinal);
        Assert.Null(NodeFeatures.Obstacle(_node.Document.Needing(PreviousRelease.UnevenOwners)));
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
