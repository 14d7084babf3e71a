using AkkaKv.Protocol;

namespace AkkaKv.Node.Tests;

public sealed class StagedEditsTests
{
    [Fact]
    public void Edit_that_another_node_has_committed_should_fail_with_the_command_that_discards_it()
    {
        var before = Rings.Of(new ReplicaId(1), new ReplicaId(2), new ReplicaId(3));
        RingEdit[] staged = [new JoinEdit(new MemberCard("n4", 4, "127.0.0.1", 4060, "dc1", "r1", 1))];
        var joined = StagedEdits.Plan(before, staged).After;

        var error = Assert.Throws<RingChangeException>(() => StagedEdits.Plan(joined, staged));

        Assert.StartsWith("'n4' is already in the ring.", error.Message, StringComparison.Ordinal);
        Assert.Contains("'akkakv cluster clear'", error.Message, StringComparison.Ordinal);
    }
}
