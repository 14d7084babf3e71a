using AkkaKv.Protocol;

namespace AkkaKv.Node.Tests;

/// <summary>An empty node near a cluster of n1, n2 and n3.</summary>
public sealed class ClusterSearchTests
{
    private const long Delay = 2000;

    private static readonly MemberCard N1 = Rings.CardOf(1);
    private static readonly MemberCard N2 = Rings.CardOf(2);
    private static readonly MemberCard N3 = Rings.CardOf(3);
    private static readonly MemberCard Elsewhere = N1 with { Replica = 11, Port = 5001 };

    private readonly RingDocument _ring = RingOf(N1, N2, N3);

    [Fact]
    public void Node_should_found_a_cluster_only_after_members_have_had_time_to_call()
    {
        var search = Search(N1);
        Assert.False(search.Evaluate(Delay - 1).MayFound);
        Assert.True(search.Evaluate(Delay).MayFound);
    }

    [Fact]
    public void Only_seed_should_join_the_members_that_call_it()
    {
        var search = Search(N1);
        search.Called(AddressOf(N2), Delay - 1);
        Assert.False(search.Evaluate(Delay).MayVote);

        search.Responded(AddressOf(N2), N2, _ring, isTrusted: false, Delay);
        var outcome = search.Evaluate(Delay);
        Assert.Equal((_ring.ClusterId, false), (outcome.ClusterId, outcome.MayVote));
        Assert.Equal(AddressOf(N2), Assert.Single(outcome.Contacts));
    }

    [Fact]
    public void Seeds_that_all_lost_their_disks_should_join_the_members_that_call_them()
    {
        var search = Search(N1, N2);
        search.Responded(AddressOf(N2), N2 with { Replica = 12 }, null, isTrusted: false, 0);
        Call(search, N3, 0);
        Assert.Equal(_ring.ClusterId, search.Evaluate(0).ClusterId);
    }

    [Theory]
    [InlineData("other")]
    [InlineData("n1")]
    public void Node_at_the_address_of_a_member_with_another_name_should_ignore_its_callers(string name)
    {
        var search = Search(N3 with { Name = name });
        Call(search, N2, 0);
        Assert.True(search.Evaluate(Delay).MayFound);
    }

    [Fact]
    public void Node_of_a_new_cluster_with_the_same_names_should_wait_for_its_seeds()
    {
        var search = Search(N3, Elsewhere);
        Call(search, N1, 0);
        Assert.Equal((null, false), (search.Evaluate(Delay).ClusterId, search.Evaluate(Delay).MayVote));

        search.Responded(AddressOf(Elsewhere), Elsewhere, null, isTrusted: false, Delay);
        var outcome = search.Evaluate(Delay);
        Assert.True(outcome.MayFound);
        Assert.Equal(AddressOf(Elsewhere), Assert.Single(outcome.Contacts));
    }

    [Fact]
    public void Node_whose_seeds_are_gone_should_eventually_join_its_callers()
    {
        var search = Search(N3, Elsewhere);
        for (var now = 0; now < ClusterSearch.PatienceMilliseconds; now += 1000)
        {
            Call(search, N1, now);
            Assert.Equal((null, false), (search.Evaluate(now).ClusterId, search.Evaluate(now).MayVote));
        }

        Assert.Equal(_ring.ClusterId, search.Evaluate(ClusterSearch.PatienceMilliseconds).ClusterId);
    }

    [Fact]
    public void Seed_at_a_reused_address_should_lose_against_the_cluster_that_lists_the_node()
    {
        var search = Search(N1, N3);
        var foreign = N3 with { Name = "other", Replica = 13 };
        search.Responded(AddressOf(N3), foreign, RingOf(foreign, Elsewhere, Rings.CardOf(9)), isTrusted: false, 0);
        Assert.Null(search.Evaluate(0).ClusterId);

        Call(search, N2, 1);
        Assert.Equal(_ring.ClusterId, search.Evaluate(1).ClusterId);
    }

    [Fact]
    public void New_node_should_not_choose_between_the_clusters_of_two_seeds()
    {
        var search = Search(Rings.CardOf(4), N2, Elsewhere);
        search.Responded(AddressOf(N2), N2, _ring, isTrusted: false, 0);
        search.Responded(AddressOf(Elsewhere), Elsewhere, RingOf(Elsewhere, Rings.CardOf(8), Rings.CardOf(9)), isTrusted: false, 0);

        var outcome = search.Evaluate(Delay);
        Assert.Null(outcome.ClusterId);
        Assert.Contains("akkakv.cluster.seed-nodes", outcome.WaitingFor, StringComparison.Ordinal);
    }

    private static ClusterSearch Search(MemberCard self, params MemberCard[] seeds) =>
        new(self with { Replica = 99 }, [.. seeds.Select(AddressOf)], Delay);

    private static NodeAddress AddressOf(MemberCard card) => new(card.Host, card.Port);

    private static RingDocument RingOf(params MemberCard[] cards) =>
        RingFounding.Found(cards, NodeSettings.FromHocon("akkakv { node.name = n1, cluster.partitions = 16 }").Cluster);

    private void Call(ClusterSearch search, MemberCard member, long now)
    {
        search.Called(AddressOf(member), now);
        search.Responded(AddressOf(member), member, _ring, isTrusted: false, now);
    }
}
