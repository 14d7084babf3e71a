namespace AkkaKv.Protocol.Tests;

/// <summary>A client whose configured addresses may belong to different clusters, on a fake clock.</summary>
public sealed class ClusterChoiceTests
{
    private const string First = "http://first";
    private const string Second = "http://second";
    private const string Third = "http://third";

    private static readonly Guid Own = Guid.NewGuid();
    private static readonly Guid Other = Guid.NewGuid();

    /// <summary>The cluster at each endpoint. The others refuse connections.</summary>
    private readonly Dictionary<string, Guid> _clusters = [];

    private readonly HashSet<Guid> _development = [];

    /// <summary>The clusters that have executed a put.</summary>
    private readonly List<Guid> _written = [];
    private FakeNodes _nodes = null!;

    [Fact]
    public void Client_should_keep_its_cluster_while_it_restarts_beside_a_foreign_address()
    {
        Start(null, (First, Own), (Second, null));
        Assert.IsType<Written>(Put());

        _clusters[Second] = Other;
        _clusters.Remove(First);
        Assert.IsType<NotReady>(Put());

        _clusters[First] = Own;
        Assert.IsType<Written>(Put());
        Assert.Equal([Own, Own], _written);
    }

    [Theory]
    [InlineData(false, false)]
    [InlineData(false, true)]
    [InlineData(true, false)]
    public void Client_should_stay_with_its_cluster_unless_both_are_for_development(bool isOwnDevelopment, bool isOtherDevelopment)
    {
        if (isOwnDevelopment) _development.Add(Own);
        if (isOtherDevelopment) _development.Add(Other);
        Start(null, (First, Own));
        Assert.IsType<Written>(Put());

        _clusters[First] = Other;
        Assert.IsType<NotReady>(Put());
        Assert.Contains("restart the application", Assert.IsType<NotReady>(Put()).Message, StringComparison.Ordinal);

        _clusters[First] = Own;
        Assert.IsType<Written>(Put());
        Assert.Equal([Own, Own], _written);
    }

    [Fact]
    public void Client_should_follow_only_once_all_addresses_report_the_new_development_cluster()
    {
        _development.UnionWith([Own, Other]);
        Start(null, (First, Own), (Second, Own));
        Assert.IsType<Written>(Put());

        _clusters[First] = Other;
        _clusters.Remove(Second);
        Assert.IsType<NotReady>(Put());

        _clusters[Second] = Other;
        Assert.IsType<Written>(Put());
        Assert.Equal([Own, Other], _written);
    }

    [Fact]
    public void Client_should_never_use_another_cluster_than_the_expected_one()
    {
        _development.UnionWith([Own, Other]);
        Start(Own, (First, Other));
        Assert.Contains(
            $"another cluster ({Other}, but the client's ClusterId is set to {Own})", Assert.IsType<NotReady>(Put()).Message,
            StringComparison.Ordinal);

        _clusters[First] = Own;
        Assert.IsType<Written>(Put());
        _clusters[First] = Other;
        Assert.IsType<NotReady>(Put());
        Assert.Equal([Own], _written);
    }

    [Fact]
    public void New_client_should_use_the_cluster_of_most_addresses_although_another_responds_first()
    {
        Start(null, (First, Other), (Second, Own), (Third, Own));
        Assert.IsType<Written>(Put());
        Assert.Equal([Own], _written);
    }

    [Fact]
    public void New_client_should_not_guess_between_two_clusters()
    {
        Start(null, (First, Other), (Second, Own));
        Assert.Contains("set the client's ClusterId", Assert.IsType<NotReady>(Put()).Message, StringComparison.Ordinal);
        _clusters.Remove(Second);
        Assert.IsType<NotReady>(Put());
        Assert.Empty(_written);
    }

    [Fact]
    public void Foreign_contact_should_get_no_requests_while_the_clients_cluster_is_down()
    {
        const string own = "10.0.0.1:4053", stale = "10.0.0.2:4053";
        var nodes = new FakeNodes(own, stale) { ClusterId = Own };
        nodes.Welcome(own);
        nodes.Respond(nodes.Next<ClientRingQuery>(), FakeNodes.RingOf(1, own, stale));
        nodes.Lose(own);
        nodes.Advance(TimeSpan.FromSeconds(2));

        nodes.ClusterId = Other;
        nodes.Welcome(stale);
        _ = nodes.Put(0, 2);

        Assert.Empty(nodes.TakeSent());
        Assert.Equal(Own, nodes.Dispatcher.Links.ClusterId);
    }

    private void Start(Guid? expected, params (string Address, Guid? Cluster)[] endpoints)
    {
        foreach (var (address, cluster) in endpoints.Where(endpoint => endpoint.Cluster is not null)) _clusters[address] = cluster!.Value;
        _nodes = new FakeNodes(new AkkaKvClientOptions { ClusterId = expected }, [.. endpoints.Select(endpoint => endpoint.Address)]);
    }

    /// <summary>Runs a put to its end, while the endpoints respond as nodes do.</summary>
    private ClientReply Put()
    {
        var put = _nodes.Put(0, 2);
        while (!put.IsCompleted)
        {
            while (_nodes.Probes.TryPeek(out var link)) RespondToProbe(link);
            while (_nodes.Batches.TryPeek(out var batch)) RespondToBatch(batch.Link);
            _nodes.Advance(TimeSpan.FromMilliseconds(20));
        }

        return FakeNodes.ReplyOf(put);
    }

    private void RespondToProbe(HttpLink link)
    {
        if (_clusters.TryGetValue(link.Address, out var cluster))
        {
            var info = new EndpointInfo(cluster) { AllowsDirectConnections = false, IsDevelopment = _development.Contains(cluster) };
            _nodes.RespondToProbe(info);
        }
        else
        {
            _nodes.Dispatcher.Links.ProbeFailed(_nodes.Probes.Dequeue(), "connection refused", _nodes.Dispatcher.Now);
        }
    }

    private void RespondToBatch(HttpLink link)
    {
        var isUp = _clusters.TryGetValue(link.Address, out var cluster);
        if (!isUp || cluster != _nodes.Dispatcher.Links.ClusterId)
        {
            _nodes.EndBatch(new BatchResult.Failed("rejected", MayHaveExecuted: false) { IsFromOtherCluster = isUp });
            return;
        }

        _written.Add(cluster);
        _nodes.RespondToBatch(new Written(default, "e", "v"));
    }
}
