namespace AkkaKv.Protocol.Tests;

/// <summary>A client without direct connections has two endpoints.</summary>
public sealed class EarlyHedgesTests
{
    private const int EarlierWrites = 100;

    private static readonly Written Done = new(default, "e", "v");

    private readonly FakeNodes _nodes = new("http://a", "http://b");

    public EarlyHedgesTests()
    {
        var info = new EndpointInfo(_nodes.ClusterId) { AllowsDirectConnections = false, HasMajorityWrites = true };
        while (_nodes.Probes.Count > 0) _nodes.RespondToProbe(info);
        for (var write = 0; write < EarlierWrites; write++)
        {
            _ = _nodes.Put(0, 2);
            _nodes.RespondToBatch(Done);
        }

        _nodes.TakeSent();
    }

    [Fact]
    public void Unanswered_write_should_be_retried_at_the_other_endpoint_which_then_gets_the_next_one()
    {
        var put = _nodes.Put(0, 2);
        var first = _nodes.Next<Put>();
        _nodes.Batches.Clear();
        _nodes.AdvanceWith(180);
        Assert.Empty(_nodes.TakeSent());

        _nodes.AdvanceWith(40);
        var hedge = _nodes.Next<Put>();
        _nodes.RespondToBatch(Done);

        Assert.NotEqual(first.Node, hedge.Node);
        Assert.Equal(FakeNodes.IdOf(first).AsRetry(), FakeNodes.IdOf(hedge));
        Assert.IsType<Written>(FakeNodes.ReplyOf(put));
        _ = _nodes.Put(0, 2);
        Assert.Equal(hedge.Node, _nodes.Next<Put>().Node);
    }

    [Fact]
    public void Write_at_a_quiet_endpoint_should_be_hedged_early_if_another_endpoint_responds()
    {
        _ = _nodes.Put(0, 2);
        var first = _nodes.Next<Put>();
        _nodes.Batches.Clear();
        var other = _nodes.Dispatcher.Links.All.Single(link => link.Address != first.Node);

        other.OnReceived(_nodes.Dispatcher.Now + 15);
        _nodes.AdvanceWith(20);

        Assert.Equal(other.Address, _nodes.Next<Put>().Node);
    }

    [Fact]
    public void Hedged_write_should_wait_for_its_hedge()
    {
        var put = _nodes.Put(0, 2);
        _nodes.AdvanceWith(220);

        _nodes.RespondToBatch(Done);
        Assert.False(put.IsCompleted);
        _nodes.RespondToBatch(Done);

        Assert.IsType<Written>(FakeNodes.ReplyOf(put));
    }

    [Fact]
    public void Write_should_stay_certain_if_a_hot_key_rejects_it_and_its_hedge()
    {
        _ = _nodes.Put(0, 2);
        var id = FakeNodes.IdOf(_nodes.Next<Put>());
        _nodes.AdvanceWith(220);
        Assert.Equal(id.AsRetry(), FakeNodes.IdOf(_nodes.Next<Put>()));

        _nodes.RespondToBatch(Overloaded.Of(OverloadReason.HotKey));
        _nodes.RespondToBatch(Overloaded.Of(OverloadReason.HotKey));
        _nodes.AdvanceWith(150);

        Assert.Equal(id, FakeNodes.IdOf(_nodes.Next<Put>()));
    }

    [Fact]
    public void Hedges_should_stay_within_the_budget()
    {
        for (var write = 0; write < 50; write++) _ = _nodes.Put(0, 2);
        Assert.Equal(50, _nodes.TakeSent().Count);

        _nodes.AdvanceWith(1_000);

        Assert.Equal(EarlierWrites / HedgePolicy.RequestsPerHedge, _nodes.TakeSent().Count);
    }

    [Fact]
    public void Write_should_not_be_hedged_if_the_default_quorum_is_no_majority()
    {
        foreach (var link in _nodes.Dispatcher.Links.All.OfType<HttpLink>()) link.HasMajorityWrites = false;
        _ = _nodes.Put(0, 2);

        _nodes.AdvanceWith(1_000);

        Assert.Single(_nodes.TakeSent());
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Retry_or_write_to_one_replica_should_not_be_hedged(bool isRetry)
    {
        var put = new Put("k", "v") { WriteId = new WriteId(Guid.Empty, 1, isRetry), W = isRetry ? Consistency.Default : Consistency.One };
        _ = _nodes.Begin(put, null);

        _nodes.AdvanceWith(1_000);

        Assert.Single(_nodes.TakeSent());
    }
}
