using AkkaKv.Protocol;

namespace AkkaKv.Node.Tests;

public sealed class SnapshotExceptionTests
{
    [Fact]
    public void Outage_should_name_the_nodes_instead_of_the_reserved_key()
    {
        const string Outage = $"{NotEnoughReplicas.DownNodes}n2, n4.";
        var failure = new NotEnoughReplicas(2, 1) { Cause = $"The key is strong. {Outage}", Outage = Outage };

        Assert.Equal(
            "The backup's snapshot is unavailable. It needs a majority of the nodes that store it. "
            + "These nodes are down or unreachable: n2, n4.",
            SnapshotException.Unavailable(failure).Message);
    }

    [Fact]
    public void Other_causes_should_be_reported_unchanged()
    {
        var failure = new NotEnoughReplicas(2, 1) { Cause = NotEnoughReplicas.ReadOnlyReplica };

        Assert.EndsWith(failure.Message, SnapshotException.Unavailable(failure).Message, StringComparison.Ordinal);
    }
}
