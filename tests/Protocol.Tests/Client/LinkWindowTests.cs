namespace AkkaKv.Protocol.Tests;

public sealed class LinkWindowTests
{
    private const string A = "10.0.0.1:4053";
    private const int NodeLimit = 256;

    private static readonly Written Done = new(default, "e", "v");
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(10);

    private readonly FakeNodes _nodes = FakeNodes.Linked(new AkkaKvClientOptions(), A);

    [Fact]
    public void More_callers_than_a_slow_node_admits_should_wait_instead_of_failing()
    {
        const int Callers = 2_000;
        var puts = Enumerable.Range(0, Callers).Select(_ => _nodes.Put(0, 2, Patience)).ToList();
        for (var round = 0; round < 50; round++)
        {
            Serve(milliseconds: 200);
            var callers = puts.Count(put => !put.IsCompleted);
            for (; callers < Callers; callers++) puts.Add(_nodes.Put(0, 2, Patience));
        }

        var replies = puts.Where(put => put.IsCompleted).Select(FakeNodes.ReplyOf).ToList();
        Assert.All(replies, reply => Assert.IsType<Written>(reply));
        Assert.InRange(replies.Count, 50 * LinkWindow.Smallest, 50 * NodeLimit);
    }

    [Fact]
    public void Lasting_overload_should_reject_requests_before_they_time_out()
    {
        List<Task<ClientReply>> puts = [];
        for (var round = 0; round < 50; round++)
        {
            puts.AddRange(Enumerable.Range(0, 3 * NodeLimit).Select(_ => _nodes.Put(0, 2)));
            Serve(milliseconds: 200);
        }

        var replies = puts.Where(put => put.IsCompleted).Select(FakeNodes.ReplyOf).ToList();
        Assert.All(replies, reply => Assert.True(reply is Written or Overloaded, $"{reply}"));
        Assert.InRange(replies.Count(reply => reply is Written), 50 * LinkWindow.Smallest, 50 * NodeLimit);
    }

    [Fact]
    public void Window_should_be_restored_after_an_overload()
    {
        var window = new LinkWindow(initial: 10_000, largest: 10_000);
        window.Adapt(Overloaded.Of(OverloadReason.Requests), requestsInFlight: 1, now: 0);

        window.Adapt(Done, requestsInFlight: 1, now: 9_000);
        Assert.False(window.Allows(NodeLimit));
        window.Adapt(Done, requestsInFlight: 1, now: 10_000);
        Assert.True(window.Allows(9_999));
    }

    [Fact]
    public void Rejection_of_a_hot_key_should_not_limit_other_requests()
    {
        _ = _nodes.Get(0, 2);
        _nodes.Respond(_nodes.Next<Get>(), Overloaded.Of(OverloadReason.HotKey));

        for (var put = 0; put < NodeLimit; put++) _ = _nodes.Put(1, 2);

        Assert.Equal(NodeLimit, _nodes.TakeSent().Count);
    }

    [Fact]
    public void Request_for_a_hot_key_should_be_retried_at_the_same_owner()
    {
        var nodes = FakeNodes.Linked(new AkkaKvClientOptions(), A, "10.0.0.2:4053");
        _ = nodes.Get(0, 2);
        nodes.Respond(nodes.Next<Get>(), Overloaded.Of(OverloadReason.HotKey));

        nodes.Advance(TimeSpan.FromMilliseconds(60));

        Assert.Equal(A, nodes.Next<Get>().Node);
    }

    /// <summary>The node rejects the requests beyond its limit at once, and completes the others after some time.</summary>
    private void Serve(int milliseconds)
    {
        List<SentRequest> admitted = [];
        for (var elapsed = 0; elapsed < milliseconds; elapsed += 20)
        {
            foreach (var request in _nodes.TakeSent())
            {
                if (admitted.Count < NodeLimit) admitted.Add(request);
                else _nodes.Respond(request, Overloaded.Of(OverloadReason.Requests));
            }

            _nodes.AdvanceWith(20, A);
        }

        foreach (var request in admitted) _nodes.Respond(request, Done);
    }
}
