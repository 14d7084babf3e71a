namespace AkkaKv.Protocol.Tests;

public sealed class SlowStartTests
{
    private const string A = "10.0.0.1:4053";
    private const string B = "10.0.0.2:4053";

    private readonly FakeNodes _nodes = FakeNodes.Linked(new AkkaKvClientOptions(), A, B);

    [Fact]
    public void Write_that_a_stopping_node_returns_should_go_to_the_next_without_a_backoff()
    {
        _ = _nodes.Put(0, 2);
        var first = _nodes.Next<Put>();

        _nodes.AcknowledgeFrames(A, prefersOthers: true);
        _nodes.Respond(first, new NotReady("it is stopping"));

        var second = _nodes.Next<Put>();
        Assert.Equal((B, FakeNodes.IdOf(first)), (second.Node, FakeNodes.IdOf(second)));
    }

    [Fact]
    public void Node_that_prefers_others_should_be_used_only_if_all_do()
    {
        _nodes.AcknowledgeFrames(A, prefersOthers: true);
        _ = _nodes.Get(0, 2);
        Assert.Equal(B, _nodes.Next<Get>().Node);

        _nodes.AcknowledgeFrames(B, prefersOthers: true);
        _ = _nodes.Get(0, 2);
        Assert.Equal(A, _nodes.Next<Get>().Node);
    }

    [Theory]
    [InlineData(true, 0, 0, 0)]
    [InlineData(true, SlowStart.RampMilliseconds / 2, 450, 550)]
    [InlineData(true, SlowStart.RampMilliseconds, 1_000, 1_000)]
    [InlineData(false, SlowStart.WriteDelayMilliseconds, 0, 0)]
    [InlineData(false, SlowStart.WriteDelayMilliseconds + SlowStart.RampMilliseconds, 1_000, 1_000)]
    public void Keys_should_return_gradually(bool isRead, long now, int least, int most)
    {
        var start = new SlowStart();
        start.Update(prefersOthers: true, now: 0);
        start.Update(prefersOthers: false, now: 0);

        var admitted = Enumerable.Range(0, 1_000).Count(key => start.Admits(Token.Of(BitConverter.GetBytes(key)), isRead, now));
        Assert.InRange(admitted, least, most);
    }
}
