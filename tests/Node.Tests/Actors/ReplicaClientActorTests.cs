using Akka.Actor;
using Akka.TestKit.Xunit2;
using AkkaKv.Protocol;

namespace AkkaKv.Node.Tests;

public sealed class ReplicaClientActorTests() : TestKit(ActorTests.Hocon)
{
    [Fact]
    public async Task Restarted_actor_should_ignore_a_late_response_to_its_previous_incarnation()
    {
        using var node = new LoneNode();
        var lane = CreateTestProbe();
        node.Path.AddLane(LoneNode.Second, lane);
        var actor = Sys.ActorOf(ReplicaClientActor.Props(node.Parts.Context, node.Parts.Traffic, node.Path));
        var first = NewRead();
        actor.Tell(first);
        var firstNumber = lane.ExpectMsg<LaneWork>(Eventually.Limit).Number;

        // The node has no such store, so the actor throws and restarts.
        actor.Tell(NewRead() with { Store = 99 });
        var second = NewRead();
        actor.Tell(second);
        var secondNumber = lane.ExpectMsg<LaneWork>(Eventually.Limit).Number;
        actor.Tell(new WorkResponse(firstNumber, new ReplicaRefusal(RefusalReason.Overloaded, "the late response")));
        actor.Tell(new WorkResponse(secondNumber, new ReplicaStored()));

        var failure = Assert.IsType<ReplicaRefusal>(await first.Reply.Task.WaitAsync(Eventually.Limit));
        Assert.Equal(RefusalReason.Unreachable, failure.Reason);
        Assert.IsType<ReplicaStored>(await second.Reply.Task.WaitAsync(Eventually.Limit));
        Assert.Equal(actor, node.Path.Senders.SenderOf(secondNumber));
    }

    private static ReplicaClientRequest NewRead() => new(LoneNode.Second, new ReplicaRead("key"u8.ToArray()), TimeSpan.FromMinutes(1));
}
