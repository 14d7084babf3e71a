namespace AkkaKv.Protocol.Tests;

public sealed class ReadHedgingTests
{
    private const string A = "10.0.0.1:4053";
    private const string B = "10.0.0.2:4053";
    private const int EarlierReads = 100;

    private static readonly NotFound Missing = new(default);

    private readonly FakeNodes _nodes = FakeNodes.Linked(new AkkaKvClientOptions(), A, B);

    public ReadHedgingTests()
    {
        for (var read = 0; read < EarlierReads; read++)
        {
            _ = _nodes.Get(0, 2);
            _nodes.Respond(_nodes.Next<Get>(), Missing);
            _nodes.AcknowledgeFrames(A);
        }
    }

    [Theory]
    [InlineData(A)]
    [InlineData(B)]
    public void First_result_should_win_and_its_node_should_get_the_next_read(string winner)
    {
        var (read, first, hedge) = StartHedgedRead();

        _nodes.Respond(winner == A ? first : hedge, Missing);

        Assert.IsType<NotFound>(FakeNodes.ReplyOf(read));
        _ = _nodes.Get(0, 2);
        Assert.Equal(winner, _nodes.Next<Get>().Node);
        _ = _nodes.Put(0, 2);
        Assert.Equal(A, _nodes.Next<Put>().Node);
    }

    [Fact]
    public void Reads_should_return_to_a_node_as_soon_as_it_responds()
    {
        var (_, first, hedge) = StartHedgedRead();
        _nodes.Respond(hedge, Missing);
        _nodes.Respond(first, Missing);

        _ = _nodes.Get(0, 2);

        Assert.Equal(A, _nodes.Next<Get>().Node);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Failed_or_sloppy_hedge_should_not_decide_the_read(bool isSloppy)
    {
        var (read, first, hedge) = StartHedgedRead();

        _nodes.Respond(hedge, isSloppy ? Missing with { IsSloppy = true } : new RequestTimeout(0, 0));
        Assert.False(read.IsCompleted);
        _nodes.Respond(first, Missing);

        Assert.False(Assert.IsType<NotFound>(FakeNodes.ReplyOf(read)).IsSloppy);
    }

    [Theory]
    [InlineData(false, EarlierReads / HedgePolicy.RequestsPerHedge)]
    [InlineData(true, 0)]
    public void Hedges_should_stay_within_the_budget_and_stop_under_overload(bool isOverloaded, int hedges)
    {
        _ = _nodes.Put(1, 2, timeout: TimeSpan.FromMilliseconds(1));
        var put = _nodes.Next<Put>();
        for (var read = 0; read < 50; read++) _ = _nodes.Get(0, 2);
        _nodes.AcknowledgeFrames(A);
        Assert.Equal(50, _nodes.TakeSent().Count);
        if (isOverloaded) _nodes.Respond(put, Overloaded.Of(OverloadReason.Requests));

        _nodes.AdvanceWith(40, A, B);

        Assert.Equal(hedges, _nodes.TakeSent().Count);
    }

    [Fact]
    public void Slow_read_should_not_go_to_another_data_center()
    {
        var ring = FakeNodes.RingOf(2, A, B);
        _nodes.Dispatcher.Links.RingReceived(
            ring with { Members = [ring.Members[0], ring.Members[1] with { DataCenter = "dc2" }] }, _nodes.Dispatcher.Now);
        _nodes.AcknowledgeFrames(A, prefersOthers: true);

        _ = _nodes.Get(0, 2);
        _nodes.AdvanceWith(40);

        Assert.Equal(A, Assert.Single(_nodes.TakeSent(), sent => sent.Message is Get).Node);
    }

    [Fact]
    public void Delay_should_follow_the_p99()
    {
        var hedging = new HedgePolicy(floorMilliseconds: 5);
        for (var read = 0; read < 1_024; read++) hedging.RecordLatency(read % 20 == 0 ? 80 : 1);

        Assert.False(hedging.TryHedge(ageMilliseconds: 80));
        Assert.True(hedging.TryHedge(ageMilliseconds: 81));
    }

    [Fact]
    public void Client_with_one_endpoint_should_hedge_through_it()
    {
        var nodes = new FakeNodes("http://balancer");
        nodes.RespondToProbe(new EndpointInfo(nodes.ClusterId) { AllowsDirectConnections = false });
        for (var count = 0; count < EarlierReads; count++)
        {
            _ = nodes.Get(0, 2);
            nodes.RespondToBatch(Missing);
        }

        var read = nodes.Get(0, 2);
        nodes.Batches.Clear();
        nodes.AdvanceWith(20);
        nodes.RespondToBatch(Missing);

        Assert.IsType<NotFound>(FakeNodes.ReplyOf(read));
    }

    private (Task<ClientReply> Read, SentRequest First, SentRequest Hedge) StartHedgedRead()
    {
        var read = _nodes.Get(0, 2);
        var first = _nodes.Next<Get>();
        _nodes.AdvanceWith(20);
        var hedge = _nodes.Next<Get>();
        Assert.Equal((A, B), (first.Node, hedge.Node));
        return (read, first, hedge);
    }
}
