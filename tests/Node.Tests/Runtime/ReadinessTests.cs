using AkkaKv.Protocol;

namespace AkkaKv.Node.Tests;

/// <summary>When a node that serves says that the next one may be stopped; the test plays n2 and n3.</summary>
public sealed class ReadinessTests : IDisposable
{
    private readonly LoneNode _node = new();

    private string? Missing => _node.Parts.Life.MissingToBeReady();

    private Liveness Liveness => _node.Parts.Peers.Liveness;

    private long Now => Monotonic.Milliseconds(_node.Time);

    [Fact]
    public void Node_should_be_ready_when_it_and_every_other_one_ask_each_other()
    {
        Hear(LoneNode.Second);
        Hear(LoneNode.Third);
        Tick();
        Assert.Equal("it has not reached n2 yet", Missing);
        Lane(LoneNode.Second, isOpenFromThere: true);
        Lane(LoneNode.Third, isOpenFromThere: false);
        Assert.Equal("n3 has not reached it yet", Missing);
        Lane(LoneNode.Third, isOpenFromThere: true);
        Assert.Null(Missing);

        // From then on it is no business of the others.
        _node.Parts.Peers.States[LoneNode.Second] = _node.Parts.Peers.States[LoneNode.Third] = new PeerState(false, "lost");
        Assert.Null(Missing);
    }

    [Fact]
    public void Node_should_wait_for_those_who_still_doubt_it()
    {
        Lane(LoneNode.Second, isOpenFromThere: true);
        Lane(LoneNode.Third, isOpenFromThere: true);
        Assert.Equal("n2 has not reached it yet", Missing);
        Hear(LoneNode.Second);
        Hear(LoneNode.Third, new Suspicion(_node.Parts.Context.Self, default));
        Assert.Equal("n3 has not reached it yet", Missing);
        Hear(LoneNode.Third);
        Assert.Null(Missing);
    }

    [Fact]
    public void Node_should_wait_for_what_was_kept_for_it_but_not_for_ever()
    {
        Reach(LoneNode.Second);
        Reach(LoneNode.Third);
        _node.Parts.Peers.CatchUp.Opened(LoneNode.Second);
        Assert.Equal("it is being handed what was written while it was away", Missing);
        _node.Parts.Peers.CatchUp.Reported(LoneNode.Second, CatchUp.ReportOf([3], 16));
        Assert.NotNull(Missing);
        _node.Time.Advance(TimeSpan.FromSeconds(29));
        Reach(LoneNode.Second);
        Reach(LoneNode.Third);
        Assert.NotNull(Missing);
        _node.Time.Advance(TimeSpan.FromSeconds(2));
        Assert.Null(Missing);
    }

    [Fact]
    public void Node_should_not_wait_for_who_is_down()
    {
        Reach(LoneNode.Second);
        for (var interval = 0; interval < 16; interval++)
        {
            Assert.NotNull(Missing);
            Reach(LoneNode.Second, new Suspicion(LoneNode.Third, default));
            _node.Time.Advance(TimeSpan.FromMilliseconds(250));
            Tick();
            if (Liveness.StandingOf(LoneNode.Third)!.Kind == StandingKind.Down) break;
        }

        Assert.Null(Missing);
    }

    [Fact]
    public void Node_should_give_up_to_reach_others_after_a_while()
    {
        Reach(LoneNode.Third);
        Assert.NotNull(Missing);
        _node.Time.Advance(TimeSpan.FromSeconds(9));
        Assert.NotNull(Missing);
        _node.Time.Advance(TimeSpan.FromSeconds(2));
        Assert.Null(Missing);
    }

    public void Dispose() => _node.Dispose();

    private void Reach(ReplicaId peer, params Suspicion[] suspicions)
    {
        Lane(peer, isOpenFromThere: true);
        Hear(peer, suspicions);
    }

    private void Lane(ReplicaId peer, bool isOpenFromThere)
    {
        _node.Parts.Peers.States[peer] = new PeerState(true, "", isOpenFromThere);
        Liveness.Lane(peer, true, Now);
    }

    private void Hear(ReplicaId peer, params Suspicion[] suspicions) => Liveness.Take(
        new SignOfLife(_node.Document.ClusterId, peer, new Incarnation(1, 0), Now, Now) { Suspicions = [.. suspicions] }, Now);

    private void Tick() => Liveness.Tick(Now);
}
