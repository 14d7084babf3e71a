namespace AkkaKv.Protocol.Tests;

/// <summary>A, B and C own the key, in that order. Time advances in steps of 20 ms, so a verdict takes four steps.</summary>
public sealed class StalledNodeTests
{
    private const string A = "10.0.0.1:4053";
    private const string B = "10.0.0.2:4053";
    private const string C = "10.0.0.3:4053";
    private const int VerdictMilliseconds = 80;

    private static readonly Written Done = new(default, "e", "v");

    private readonly FakeNodes _nodes = new(A);
    private readonly WriteIdSource _ids = new(Guid.Empty);

    public StalledNodeTests()
    {
        _nodes.Welcome(A);
        _nodes.Respond(_nodes.Next<ClientRingQuery>(), RingWith(writeQuorum: 2));
        _nodes.Welcome(B, C);
        for (var write = 0; write < 100; write++)
        {
            _ = Send(new Put("k", "v"));
            _nodes.Respond(_nodes.Next<Put>(), Done);
            _nodes.AcknowledgeFrames(A);
        }
    }

    [Fact]
    public void Write_should_be_hedged_early_and_wait_for_the_hedge()
    {
        var put = Send(new Put("k", "v"));
        var first = _nodes.Next<Put>();

        _nodes.AdvanceWith(VerdictMilliseconds, B, C);

        var hedge = _nodes.Next<Put>();
        Assert.Equal((B, FakeNodes.IdOf(first).AsRetry()), (hedge.Node, FakeNodes.IdOf(hedge)));
        _nodes.Respond(first, Done);
        Assert.False(put.IsCompleted);
        _nodes.Respond(hedge, Done);
        Assert.IsType<Written>(FakeNodes.ReplyOf(put));
    }

    [Fact]
    public void New_writes_should_bypass_the_node_until_it_responds()
    {
        _ = Send(new Put("k", "v"));
        _nodes.AdvanceWith(VerdictMilliseconds, B, C);
        _nodes.TakeSent();

        _ = Send(new Put("k", "v"));
        var bypassing = _nodes.Next<Put>();
        Assert.Equal((B, false), (bypassing.Node, FakeNodes.IdOf(bypassing).IsRetry));
        _ = Send(new Put("k", "v") { W = Consistency.One });
        Assert.Equal(A, _nodes.Next<Put>().Node);

        _nodes.AdvanceWith(40, A, B, C);
        _ = Send(new Put("k", "v"));
        Assert.Equal(A, _nodes.Next<Put>().Node);
    }

    [Theory]
    [InlineData(A, B, C)]
    [InlineData]
    public void Slow_write_should_not_be_hedged_if_all_nodes_or_none_respond(params string[] responsive)
    {
        _ = Send(new Put("k", "v"));

        _nodes.AdvanceWith(1_000, responsive);

        Assert.Single(_nodes.TakeSent());
    }

    [Theory]
    [InlineData("one replica")]
    [InlineData("condition")]
    [InlineData("owner starting")]
    [InlineData("unknown quorum")]
    public void Other_writes_should_wait_until_the_node_is_silent(string reason)
    {
        if (reason == "unknown quorum") _nodes.Dispatcher.Links.RingReceived(RingWith(writeQuorum: 0), _nodes.Dispatcher.Now);
        if (reason == "owner starting") _nodes.AcknowledgeFrames(C, prefersOthers: true);
        _ = Send(new Put("k", "v")
        {
            W = reason == "one replica" ? Consistency.One : Consistency.Default,
            Condition = reason == "condition" ? new WriteCondition(WriteConditionKind.Exists) : default,
        });
        _nodes.TakeSent();

        _nodes.AdvanceWith(200, B, C);
        Assert.Empty(_nodes.TakeSent());
        _nodes.AdvanceWith(60, B, C);
        Assert.Equal(B, _nodes.Next<Put>().Node);
    }

    private static ClientRing RingWith(int writeQuorum) =>
        FakeNodes.RingOf(1, A, B, C) with { Partitions = [new ClientPartition([0, 1, 2])], WriteQuorum = writeQuorum };

    private Task<ClientReply> Send(Put put) => _nodes.Begin(put with { WriteId = _ids.Next() }, timeout: null);
}
