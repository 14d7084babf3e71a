using AkkaKv.Protocol;

namespace AkkaKv.Node.Tests;

public sealed class DownMembersTests
{
    private readonly Ring _ring = new(Rings.Of([.. Enumerable.Range(1, 6).Select(number => new ReplicaId((ulong)number))]));

    private RingMember[] Owners => [.. _ring.OwnersOf(Token.Of("cart"u8)).OrderBy(owner => owner.Name, StringComparer.Ordinal)];

    private RingMember NonOwner => _ring.Members.Except(Owners).First();

    [Fact]
    public void Failed_read_should_name_only_the_owners_that_are_down()
    {
        var failure = ExplainRead(new NotEnoughReplicas(2, 1), Owners[2], NonOwner, Owners[0]);

        Assert.Equal(
            $"Not enough replicas: 2 required, 1 reachable. Of the key's owners, {Owners[0].Name} and {Owners[2].Name} are down or "
            + "unreachable. A lower consistency level (r) can succeed, but may return an older value. "
            + "Try again, or run `akkakv status` to check the nodes.",
            failure.Message);
    }

    [Fact]
    public void Failed_query_should_be_an_outage_unless_it_allows_incomplete_results()
    {
        var down = new DownMembers([Owners[0].ReplicaId, Owners[1].ReplicaId]);
        var query = new QueryIndex("by-user");

        Assert.True(down.Explain(new NotEnoughReplicas(2, 1), _ring, query).IsOutage);
        Assert.False(down.Explain(new NotEnoughReplicas(2, 1), _ring, query with { AllowIncomplete = true }).IsOutage);
    }

    [Fact]
    public void Failed_read_of_all_replicas_should_name_a_single_owner()
    {
        var failure = ExplainRead(new NotEnoughReplicas(3, 2), Owners[1]);

        Assert.StartsWith($"Of the key's owners, {Owners[1].Name} is down", failure.Cause, StringComparison.Ordinal);
    }

    [Fact]
    public void Failed_read_should_not_suggest_a_lower_level_if_no_owner_is_reachable()
    {
        var failure = ExplainRead(new NotEnoughReplicas(2, 0), Owners);

        Assert.EndsWith("are down or unreachable.", failure.Cause, StringComparison.Ordinal);
    }

    [Fact]
    public void Failed_read_of_an_ordinary_key_should_not_end_the_retries_of_nodes_or_clients()
    {
        var failure = ExplainRead(new NotEnoughReplicas(2, 1), Owners[0], Owners[1]);

        Assert.False(failure.IsOutage);
        Assert.DoesNotContain(NotEnoughReplicas.DownNodes, failure.Cause, StringComparison.Ordinal);
    }

    [Fact]
    public void Failed_read_should_be_unchanged_if_no_owner_is_known_to_be_down()
    {
        var failure = new NotEnoughReplicas(2, 1);

        Assert.Equal(failure, ExplainRead(failure, NonOwner));
    }

    [Fact]
    public void Failed_read_should_name_only_the_owners_in_the_data_center_that_has_too_few()
    {
        var ring = TwoDataCenters();
        var down = new DownMembers([new ReplicaId(1), new ReplicaId(5), new ReplicaId(6)]);

        var failure = down.Explain(new NotEnoughReplicas(2, 1) { DataCenter = "west" }, ring, new Get("cart"));

        Assert.StartsWith("Of the key's owners, n5 and n6 are down", failure.Cause, StringComparison.Ordinal);
    }

    [Fact]
    public void Failed_query_should_be_an_outage_if_only_its_data_center_lacks_a_quorum()
    {
        var failure = new NotEnoughReplicas(2, 1) { DataCenter = "west" };
        var query = new QueryIndex("by-user");

        Assert.True(new DownMembers([new ReplicaId(5), new ReplicaId(6)]).Explain(failure, TwoDataCenters(), query).IsOutage);
        Assert.False(new DownMembers([new ReplicaId(1), new ReplicaId(6)]).Explain(failure, TwoDataCenters(), query).IsOutage);
    }

    private static Ring TwoDataCenters()
    {
        var cards = Enumerable.Range(1, 6).Select(node => Rings.CardOf(node) with { DataCenter = node <= 3 ? "east" : "west" });
        return new Ring(RingFounding.Found(cards, NodeSettings.FromHocon("akkakv.node.name = n1").Cluster));
    }

    private NotEnoughReplicas ExplainRead(NotEnoughReplicas failure, params RingMember[] down) =>
        new DownMembers(down.Select(member => member.ReplicaId)).Explain(failure, _ring, new Get("cart"));
}
