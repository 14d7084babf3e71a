namespace AkkaKv.Protocol.Tests;

/// <summary>A client with one HTTP endpoint, on a fake clock.</summary>
public sealed class ClusterLinksTests
{
    private const string Endpoint = "http://proxy/store";
    private const string A = "10.0.0.1:4063";
    private const string B = "10.0.0.2:4063";

    private static readonly Written Done = new(default, "e", "v");
    private static readonly TimeSpan Moment = TimeSpan.FromMilliseconds(100);

    private readonly FakeNodes _nodes = new(new AkkaKvClientOptions { Timeout = TimeSpan.FromSeconds(5) }, Endpoint);

    [Fact]
    public void Requests_should_use_http_until_a_lane_is_open_and_after_it_is_lost()
    {
        Connect();
        Assert.Equal(Endpoint, Put().Node);
        _nodes.RespondToBatch(Done);
        _nodes.Welcome(A);
        var direct = Put();
        Assert.Equal(A, direct.Node);

        _nodes.Lose(A);
        _nodes.Advance(Moment);
        _nodes.RespondToProbe();
        var retry = _nodes.TakeSent().Single(sent => sent.Message is Put);
        Assert.Equal((Endpoint, FakeNodes.IdOf(direct).AsRetry()), (retry.Node, FakeNodes.IdOf(retry)));
    }

    [Fact]
    public void Advertised_address_of_another_cluster_should_get_no_requests()
    {
        Connect();
        _nodes.ClusterId = Guid.NewGuid();
        _nodes.Welcome(A, B);
        Assert.Equal(Endpoint, Put().Node);
    }

    [Fact]
    public void Recreated_cluster_should_replace_a_ring_with_a_higher_epoch()
    {
        _nodes.IsDevelopment = true;
        _nodes.Epoch = 9;
        Connect();
        (_nodes.ClusterId, _nodes.Epoch) = (Guid.NewGuid(), 1);
        _nodes.Dispatcher.Links.ReachedOtherCluster((HttpLink)_nodes.Dispatcher.Links.All[^1]);
        _nodes.Advance(TimeSpan.FromMilliseconds(ClusterChoice.FollowAfterMilliseconds) + Moment);
        _nodes.RespondToProbe();
        _nodes.Next<ClientRingQuery>();
        _nodes.RespondToBatch(FakeNodes.RingOf(1, B));
        _nodes.Welcome(B);
        Assert.Equal(B, Put().Node);
    }

    [Fact]
    public void New_lane_port_should_be_learned_from_any_connected_node()
    {
        const string moved = "10.0.0.1:5000";
        Connect();
        _nodes.Welcome(A, B);
        _nodes.Lose(A);
        _nodes.Advance(TimeSpan.FromSeconds(1) + Moment);
        _nodes.Respond(_nodes.Next<ClientRingQuery>(), FakeNodes.RingOf(1, moved, B));
        _nodes.Welcome(moved);
        Assert.Equal(moved, Put().Node);
    }

    [Fact]
    public void Node_of_an_unsupported_release_should_get_no_requests_and_be_named_in_the_error()
    {
        var nodes = new FakeNodes(A) { Features = [(NodeFeature)(ClusterVersions.Minimum - 1)] };
        var put = nodes.Put(0, 2);

        nodes.Welcome(A);
        nodes.Advance(nodes.Options.Timeout + Moment);

        var message = Assert.IsType<NotReady>(FakeNodes.ReplyOf(put)).Message;
        Assert.Contains($"{A} runs a release before {ClusterVersions.NameOf(ClusterVersions.Minimum)}", message, StringComparison.Ordinal);
        Assert.Contains("upgrade the nodes", message, StringComparison.Ordinal);
        Assert.Empty(nodes.TakeSent());
    }

    [Fact]
    public void Node_of_the_previous_release_should_get_requests()
    {
        _nodes.Features = [(NodeFeature)ClusterVersions.Minimum];
        Connect();
        _nodes.Welcome(A);
        Assert.Equal(A, Put().Node);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Failed_batch_should_be_resent_and_marked_only_if_it_may_have_executed(bool mayHaveExecuted)
    {
        Connect();
        var id = FakeNodes.IdOf(Put());
        var other = _nodes.Put(0, 2);
        _nodes.TakeSent();
        _nodes.EndBatch(new BatchResult.Failed("bad gateway", mayHaveExecuted));
        _nodes.Advance(Moment);
        Assert.Equal(mayHaveExecuted ? id.AsRetry() : id, FakeNodes.IdOf(_nodes.Next<Put>()));
        _nodes.RespondToBatch(Done);
        Assert.IsType<Written>(FakeNodes.ReplyOf(other));
    }

    [Fact]
    public void Batches_that_a_node_has_no_room_for_should_be_retried_and_end_as_overload()
    {
        Connect();
        var rejection = new Overloaded(TimeSpan.FromSeconds(1));
        var put = _nodes.Put(0, 2);

        for (var step = 0; step < 10_000 && !put.IsCompleted; step++)
        {
            if (_nodes.Batches.Count > 0) _nodes.EndBatch(new BatchResult.Busy(rejection));
            _nodes.Advance(TimeSpan.FromMilliseconds(10));
        }

        Assert.Equal(rejection.RetryAfter, Assert.IsType<Overloaded>(FakeNodes.ReplyOf(put)).RetryAfter);
        Assert.InRange(_nodes.TakeSent().Count, 4, 100);
        Assert.True(_nodes.Dispatcher.Links.IsConnected);
    }

    [Fact]
    public void Batches_should_be_bounded_and_shrink_when_a_proxy_rejects_their_size()
    {
        Connect();
        for (var count = 0; count < HttpLink.MaximumBatches + 100; count++) _ = _nodes.Put(0, 2);
        Assert.Equal(HttpLink.MaximumBatches, _nodes.Batches.Count);
        for (var count = 0; count < HttpLink.MaximumBatches; count++) _nodes.RespondToBatch(Done);
        Assert.Equal([64, 36], _nodes.Batches.Select(batch => batch.Items.Count));

        _nodes.EndBatch(new BatchResult.TooLarge());
        Assert.Equal(100, _nodes.Batches.Sum(batch => batch.Items.Count));
        Assert.All(_nodes.Batches.Skip(1), batch => Assert.InRange(batch.Items.Count, 1, 32));
    }

    [Fact]
    public void Burst_should_wait_in_the_client_and_slow_down_on_overload()
    {
        Connect();
        for (var count = 0; count < 2000; count++) _ = _nodes.Put(0, 2);
        for (var count = 0; count < HttpLink.MaximumBatches; count++) _nodes.RespondToBatch(Done);
        Assert.InRange(_nodes.Batches.Sum(batch => batch.Items.Count), 256, 270);
        for (var count = _nodes.Batches.Count; count > 0; count--) _nodes.RespondToBatch(new Overloaded(TimeSpan.Zero));
        Assert.Equal(128, _nodes.Batches.Sum(batch => batch.Items.Count));
    }

    [Fact]
    public void Outage_shorter_than_the_timeout_should_fail_no_request()
    {
        _nodes.RefusesProbes = true;
        var put = _nodes.Put(0, 2);
        _nodes.Advance(TimeSpan.FromSeconds(4.5));
        Recover();
        Assert.IsType<Written>(FakeNodes.ReplyOf(put));
    }

    [Fact]
    public void Long_outage_should_fail_requests_fast_until_the_cluster_is_back()
    {
        _nodes.RefusesProbes = true;
        _nodes.Advance(TimeSpan.FromSeconds(20));
        var (refused, patient) = (_nodes.Put(0, 2), _nodes.Put(0, 2, TimeSpan.FromMinutes(1)));
        _nodes.Advance(Moment);
        Assert.Equal("connection refused", Assert.IsType<NotReady>(FakeNodes.ReplyOf(refused)).Reason);

        var first = _nodes.Put(0, 2);
        Recover();
        Assert.All([first, patient], put => Assert.IsType<Written>(FakeNodes.ReplyOf(put)));
    }

    [Fact]
    public void Health_check_should_not_wait_for_a_restart()
    {
        _nodes.RefusesProbes = true;
        var check = new PendingRequest(
            MessageKind.Get, [], default, _nodes.Dispatcher.Now + 2000)
        {
            FailsFast = true,
        };
        _nodes.Dispatcher.Accept(check, _nodes.Dispatcher.Now);
        _nodes.Advance(2 * Moment);
        Assert.IsType<NotReady>(FakeNodes.ReplyOf(check.Task));
    }

    [Fact]
    public void Write_with_an_unknown_outcome_should_never_be_reported_as_not_written()
    {
        Connect();
        _nodes.Welcome(A);
        var put = _nodes.Put(0, 2);
        _nodes.RefusesProbes = true;
        _nodes.Lose(A);
        _nodes.Advance(TimeSpan.FromSeconds(6));
        Assert.IsType<RequestTimeout>(FakeNodes.ReplyOf(put));
    }

    private void Connect()
    {
        _nodes.RespondToProbe();
        _nodes.Next<ClientRingQuery>();
        _nodes.RespondToBatch(FakeNodes.RingOf(_nodes.Epoch, A, B));
    }

    private void Recover()
    {
        _nodes.RefusesProbes = false;
        _nodes.Advance(Moment);
        _nodes.RespondToProbe();
        _nodes.RespondToBatch(Done);
    }

    private SentRequest Put()
    {
        _ = _nodes.Put(0, 2);
        return _nodes.Next<Put>();
    }
}
