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

        var card = new MemberCard("n4", 4, "127.0.0.1", 4056, "dc1", "r1", 1);
        var joined = RingChange.Apply(next, [new JoinEdit(card)]);
        Assert.Contains(
            "for it: n4.", Assert.Throws<RingChangeException>(() => Features.Check(next, joined)).Message, StringComparison.Ordinal);
        Features.Note(new LaneHello(Guid.Empty, new ReplicaId(4), "n4", 0, 0, 1) { Features = [Feature] });
        Features.Check(next, joined);
    }

    [Fact]
    public void Member_features_should_survive_a_restart()
    {
        var files = new FaultInjectionFileSystem();
        files.CreateDirectory("/data");
        var memories = new PeerMemories(files, "/data", _node.Time);
        memories.Note(Hello(LoneNode.Second, 1, Feature));
        memories.Save();
        Assert.Equal(Feature, Assert.Single(new PeerMemories(files, "/data", _node.Time).Of(LoneNode.Second)!.Features));
    }

    [Fact]
    public void Ring_of_a_later_release_should_stop_the_node()
    {
        var later = _node.Document.Needing((NodeFeature)1000);
        Assert.Contains("Upgrade this node", NodeFeatures.Obstacle(later), StringComparison.Ordinal);
        Assert.Contains("requires the feature 1000", Assert.Throws<InvalidDataException>(() => new Ring(later)).Message, StringComparison.Ordinal);
        Assert.Null(NodeFeatures.Obstacle(Wished));
    }

    public void Dispose() => _node.Dispose();

    private void Said(ReplicaId member, ulong starts, params NodeFeature[] features) =>
        _node.Parts.Peers.Memories.Note(Hello(member, starts, features));

    private static LaneHello Hello(ReplicaId member, ulong starts, params NodeFeature[] features) =>
        new(Guid.Empty, member, "", 1, 1, starts) { Features = [.. features] };
}
