using Akka.Actor;
using Akka.TestKit;
using Akka.TestKit.Xunit2;
using AkkaKv.Protocol;

namespace AkkaKv.Node.Tests;

public sealed class MultiRequestTests : TestKit
{
    private readonly LoneNode _node = new("akkakv.limits.requests-in-flight = 3");
    private readonly TestProbe _own;
    private readonly TestProbe _second;
    private readonly IActorRef _router;

    public MultiRequestTests()
        : base(ActorTests.Hocon)
    {
        (_own, _second) = (CreateTestProbe(), CreateTestProbe());
        _node.Path.Coordinators = [_own];
        _node.Path.AddLane(LoneNode.Second, _second);
        _node.Reaches(LoneNode.Second);
        _router = Sys.ActorOf(_node.Router());
    }

    [Fact]
    public void Each_key_should_go_to_its_own_coordinator_and_be_answered_in_the_order_of_the_request()
    {
        _router.Tell(new MultiPut([new Put(Here, "x"u8.ToArray()), new Delete(There)]), TestActor);
        var (put, delete) = (_own.ExpectMsg<CoordinatorWork>(), _second.ExpectMsg<LaneWork>());
        Assert.IsType<Put>(put.Request);
        Assert.IsType<Delete>(delete.Request);

        _second.Reply(new WorkResponse(delete.Number, new TooManySiblings(100)));
        ExpectNoMsg(TimeSpan.FromMilliseconds(50));
        _own.Reply(new WorkResponse(put.Number, new Written(default, "e", "v")));
        var replies = ExpectMsg<MultiReply>().Replies;
        Assert.IsType<Written>(replies[0]);
        Assert.IsType<TooManySiblings>(replies[1]);
    }

    [Fact]
    public void Router_request_should_get_one_response_with_its_number()
    {
        _router.Tell(new RouterRequest(17, new MultiGet([new Get(Here), new Get(Here)]), null), TestActor);
        AnswerTogether(2);
        ExpectMsg<WorkResponse>(response => Assert.Equal((17ul, 2), (response.Number, ((MultiReply)response.Message).Replies.Length)));
    }

    [Fact]
    public void Key_without_a_response_should_time_out_alone()
    {
        _router.Tell(new MultiGet([new Get(Here), new Get(Here)]) { Timeout = TimeSpan.FromMilliseconds(200) }, TestActor);
        var works = _own.ExpectMsg<Batch<CoordinatorWork>>().Items;
        Assert.All(works, work => Assert.Equal(Monotonic.Milliseconds(_node.Time) + 200, work.Deadline));
        _own.Reply(new WorkResponse(works[0].Number, new NotFound(default)));
        _node.Time.Advance(TimeSpan.FromMilliseconds(301));
        var replies = ExpectMsg<MultiReply>().Replies;
        Assert.IsType<NotFound>(replies[0]);
        Assert.IsType<RequestTimeout>(replies[1]);
    }

    [Fact]
    public void Keys_beyond_the_nodes_bound_should_wait_for_the_others()
    {
        _router.Tell(new MultiGet([.. Enumerable.Range(0, 5).Select(_ => new Get(Here))]), TestActor);
        AnswerTogether(3);
        AnswerTogether(2);
        Assert.All(ExpectMsg<MultiReply>().Replies, reply => Assert.IsType<NotFound>(reply));
    }

    [Fact]
    public void Large_request_should_leave_room_for_another_active_tenant()
    {
        var traffic = _node.Parts.Traffic;
        traffic.Monitor.Fairness.MayEnter(new FairShare(), _node.Time.GetTimestamp());

        _router.Tell(new MultiGet([.. Enumerable.Repeat(new Get(Here), 20)]), TestActor);

        for (var answered = 0; answered < 20; answered += 2) AnswerTogether(2);
        Assert.All(ExpectMsg<MultiReply>().Replies, reply => Assert.IsType<NotFound>(reply));
    }

    [Fact]
    public void Request_should_be_rejected_as_a_whole_while_the_node_is_at_its_bound()
    {
        while (_node.Parts.Traffic.Admission.TryEnter())
        {
        }

        _router.Tell(new MultiGet([new Get(Here), new Get(Here)]), TestActor);
        ExpectMsg<Overloaded>();
        _own.ExpectNoMsg(TimeSpan.Zero);
    }

    [Fact]
    public void Keys_that_waited_past_their_deadline_should_be_reported_as_not_applied()
    {
        _router.Tell(
            new MultiGet([.. Enumerable.Range(0, 4).Select(_ => new Get(Here))]) { Timeout = TimeSpan.FromMilliseconds(200) }, TestActor);
        _own.ExpectMsg<Batch<CoordinatorWork>>();
        _node.Time.Advance(TimeSpan.FromMilliseconds(301));
        Assert.Equal([false, false, false, true], ExpectMsg<MultiReply>().Replies.Select(reply => reply is Overloaded));
    }

    [Fact]
    public void Single_keys_that_break_a_limit_should_fail_alone()
    {
        _router.Tell(new MultiGet([new Get(new byte[1025]), new Get(Here)]), TestActor);
        _own.ExpectMsg<CoordinatorWork>(work => _own.Reply(new WorkResponse(work.Number, new NotFound(default))));
        var replies = ExpectMsg<MultiReply>().Replies;
        Assert.IsType<KeyTooLarge>(replies[0]);
        Assert.IsType<NotFound>(replies[1]);
    }

    [Fact]
    public void Request_that_breaks_a_bound_should_be_rejected_as_a_whole()
    {
        _router.Tell(new MultiGet([.. Enumerable.Repeat(new Get(Here), 1001)]), TestActor);
        ExpectMsg<TooManyEntries>(failure => Assert.Equal((1001, 1000), (failure.Entries, failure.Limit)));
        var value = new byte[1024 * 1024];
        _router.Tell(new MultiPut([.. Enumerable.Range(0, 4).Select(i => new Put(BitConverter.GetBytes(i), value))]), TestActor);
        ExpectMsg<RequestTooLarge>();
        _router.Tell(new MultiPut([new Put(Here, value), new Delete(Here)]), TestActor);
        ExpectMsg<BadRequest>();
        _own.ExpectNoMsg(TimeSpan.Zero);
        _router.Tell(new MultiGet([]), TestActor);
        Assert.Empty(ExpectMsg<MultiReply>().Replies);
    }

    /// <summary>A request's keys reach their coordinator in one message, and their responses may return in one.</summary>
    private void AnswerTogether(int count)
    {
        var works = _own.ExpectMsg<Batch<CoordinatorWork>>().Items;
        Assert.Equal(count, works.Count);
        _own.Reply(new Batch<WorkResponse>([.. works.Select(work => new WorkResponse(work.Number, new NotFound(default)))]));
    }

    [Fact]
    public void Value_that_does_not_fit_should_be_reported_and_later_smaller_values_sent()
    {
        var gathering = new MultiResponses(new MultiGet([.. Enumerable.Repeat(new Get("k"), 6)]));
        for (var place = 0; place < 6; place++)
            gathering.Add(place, FoundOf(place == 5 ? 10 : 1024 * 1024));
        var reply = gathering.Reply();
        Assert.Equal([false, false, false, true, true, false], reply.Replies.Select(one => one is AnswerTooLarge));
        Assert.True(ProtocolCodec.Encode(reply).Length < LaneInbox.MaximumMessageBytes);
    }

    [Fact]
    public void Node_without_a_ring_should_answer_once()
    {
        using var forming = new LoneNode(hasRing: false);
        var router = Sys.ActorOf(forming.Router());
        router.Tell(new MultiGet([new Get("a"), new Get("b")]), TestActor);
        ExpectMsg<NotReady>();
    }

    private byte[] Here => _node.KeyOf(_node.Parts.Context.Self);

    private byte[] There => _node.KeyOf(LoneNode.Second);

    private static Found FoundOf(int bytes) =>
        new([new VersionedValue(new byte[bytes], "", false, "[n1,1]")], new byte[50], "e", "[n1,1]", false);

    protected override void AfterAll()
    {
        base.AfterAll();
        _node.Dispose();
    }
}
