using AkkaKv.Protocol;
using AkkaKv.Testing;

namespace AkkaKv.Node.Tests;

public sealed class StagedEditsTests
{
    [Fact]
    public void Edit_that_another_node_has_committed_should_fail_with_the_command_that_discards_it()
    {
        var before = Rings.Of(new ReplicaId(1), new ReplicaId(2), new ReplicaId(3));
        RingEdit[] staged = [JoinOf(4)];
        var joined = StagedEdits.Plan(before, staged).After;

        var error = Assert.Throws<RingChangeException>(() => StagedEdits.Plan(joined, staged));

        Assert.StartsWith("'n4' is already in the ring.", error.Message, StringComparison.Ordinal);
        Assert.Contains("'akkakv cluster clear'", error.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void Edit_should_be_staged_if_it_makes_the_earlier_ones_valid_again()
    {
        var files = new FaultInjectionFileSystem();
        files.CreateDirectory("/data");
        var peers = new PeerProgressFile(files, "/data", TimeProvider.System);
        var features = new NodeFeatures(new ReplicaId(1), peers, NodeSettings.FromHocon("akkakv.node.name = n1").Security);
        var four = Rings.Of(new ReplicaId(1), new ReplicaId(2), new ReplicaId(3), new ReplicaId(4));
        var staged = new StagedEdits();
        staged.Add(four, new LeaveEdit("n4"), features);
        var three = RingChange.Apply(four, [new LeaveEdit("n3")]);
        Assert.Throws<RingChangeException>(() => StagedEdits.Plan(three, staged.All));

        features.Note(new LaneHello(four.ClusterId, new ReplicaId(5), "n5", 0, 0, 1) { Features = Rings.Levels });
        staged.Add(three, JoinOf(5), features);

        var owners = StagedEdits.Plan(three, staged.All).Shares.Where(share => share.After > 0);
        Assert.Equal(["n1", "n2", "n5"], owners.Select(share => share.Member.Name));
    }

    private static JoinEdit JoinOf(int node) => new(Rings.CardOf(node));
}
