using AkkaKv.Protocol;

namespace AkkaKv.Node.Tests;

public sealed class AutoscalerLeadershipTests
{
    private static readonly Ring Three = new(Rings.Of(new ReplicaId(1), new ReplicaId(2), new ReplicaId(3)));

    /// <summary>Each letter describes one member: a candidate, autoscaling off, or down.</summary>
    [Theory]
    [InlineData("ccc", "n1")]
    [InlineData("dcc", "n2")]
    [InlineData("occ", "n2")]
    [InlineData("odc", "n3")]
    [InlineData("ddc", "")]
    public void First_reachable_candidate_with_a_majority_should_lead(string members, string leader)
    {
        var leaders = Three.Members.Where(member => StateOf(member.ReplicaId) == 'c')
            .Where(member => AutoscalerLeadership.IsLeader(Three, member.ReplicaId, peer => StateOf(peer) != 'd', peer => StateOf(peer) != 'o'));

        Assert.Equal(leader, string.Concat(leaders.Select(member => member.Name)));

        char StateOf(ReplicaId member) => members[(int)member.Value - 1];
    }
}
