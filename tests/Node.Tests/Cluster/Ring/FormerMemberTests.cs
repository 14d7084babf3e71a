using System.Net;
using Akka.Actor;
using AkkaKv.Protocol;

namespace AkkaKv.Node.Tests;

/// <summary>A former member stays listed in the ring, but has no actor and no state on the members.</summary>
public sealed class FormerMemberTests
{
    [Fact]
    [Soak("nodes")]
    public async Task Member_that_has_left_should_be_forgotten_and_its_hello_rejected()
    {
        await using var cluster = await TestCluster.StartAsync(hocon: "akkakv.cluster.partitions = 16\nakkakv.cluster.replicas = 2");
        var (member, former) = (cluster[0].Running, cluster[2].Running.Parts.Context.Self);
        var lanePath = $"/user/akkakv/{LanePeer.LaneNameOf(former)}";
        var lane = await member.ActorSystem.ActorSelection(lanePath).ResolveOne(Eventually.Limit);
        Assert.NotNull(member.Parts.Peers.Progress.Of(former));
        Assert.False(Pruning.IsFormerMember(member.Parts.Context.Ring, former));

        Assert.Equal(HttpStatusCode.OK, (await cluster.Http.PostAsync("/cluster/plan:leave?node=n3", "")).Status);
        Assert.Equal(HttpStatusCode.OK, (await cluster.Http.PostAsync("/cluster/commit", "")).Status);
        await Eventually.CompletesAsync(lane.WatchAsync(), "the lane to n3 stops");

        Assert.DoesNotContain(former, member.Parts.Peers.States.Keys);
        Assert.DoesNotContain(member.Parts.Peers.AllOutboxes, lanes => lanes.Key == former);
        Assert.Null(member.Parts.Peers.Progress.Of(former));
        var ring = member.Parts.Context.Ring!;
        Assert.True(Pruning.IsFormerMember(ring, former));

        // A lane addresses its peer by a resolved path, as here.
        var other = (ExtendedActorSystem)cluster[1].Running.ActorSystem;
        var address = ((ExtendedActorSystem)member.ActorSystem).Provider.DefaultAddress;
        var hello = new LaneHello(ring.Document.ClusterId, former, "n3", Session: 7, RingEpoch: 1, Starts: 1);
        var refusal = await other.Provider.ResolveActorRef($"{address}{lanePath}").Ask<LaneRefused>(hello, Eventually.Limit);
        Assert.Equal((7UL, LaneVerdict.Removed), (refusal.Session, refusal.Verdict));
    }

    [Fact]
    public void Ring_with_thousands_of_former_members_should_keep_their_names_and_contexts()
    {
        var young = new Ring(Rings.Of(new ReplicaId(1), new ReplicaId(2), new ReplicaId(3)));
        var formers = Enumerable.Range(100, 5_000).Select(id => young.Document.Members[0] with
        {
            Name = $"former-{id % 14}",
            ReplicaId = new ReplicaId((ulong)id << 40),
            State = RingMemberState.Removed,
        }).ToList();
        var old = new Ring(young.Document with { Members = young.Document.Members.AddRange(formers) });

        Assert.Equal(young.Members, old.Members);
        Assert.Equal(young.NameOf(new ReplicaId(1)), old.NameOf(new ReplicaId(1)));
        Assert.StartsWith($"{formers[^1].Name}~", old.NameOf(formers[^1].ReplicaId), StringComparison.Ordinal);
        AssertOpens(young, new ReplicaId(3));
        AssertOpens(old, formers[^1].ReplicaId);

        void AssertOpens(Ring issuer, ReplicaId replica)
        {
            var context = new CausalContext(VersionVector.Of(new VectorEntry(new VersionActor(replica, 1), 5)), new Token(9), 0);
            Assert.Equal(ContextVerdict.Genuine, old.ContextCodec.Open(issuer.ContextCodec.Seal(context), context.KeyToken, out var opened));
            Assert.Equal(context, opened);
        }
    }
}
