using Xunit.Abstractions;

namespace AkkaKv.Protocol.Tests;

/// <summary>A client of a large cluster that sends few or no requests, on a fake clock.</summary>
public sealed class IdleClientTests(ITestOutputHelper output)
{
    private const int Nodes = 300;
    private const int StepMilliseconds = 100;

    // Upper bounds for an acknowledgment, and for the frame around a response, with their length prefixes.
    private const int AckBytes = 24;
    private const int FrameBytes = 64;

    private readonly HashSet<string> _hung = [];
    private readonly HashSet<string> _notServing = [];
    private readonly HashSet<string> _askedForRing = [];
    private readonly Dictionary<ReplicaId, int> _lanePorts = [];
    private FakeNodes _nodes = null!;
    private RingDocument _ring = null!;
    private long _receivedBytes;

    [Theory]
    [InlineData(1, 0)]
    [InlineData(1, 1)]
    [InlineData(3, 1)]
    [InlineData(3, 30)]
    public void Idle_client_should_receive_less_than_2_KB_per_second(int dataCenters, int down)
    {
        Connect(dataCenters);
        _hung.UnionWith(Enumerable.Range(1, down).Select(AddressOf));
        Run(seconds: 25);

        var rate = Run(seconds: 40);

        output.WriteLine($"{Nodes} nodes in {dataCenters} data centers, {down} down: {rate} bytes per second");
        Assert.InRange(rate, 1, 2000);
        Assert.Equal(Nodes - down, _nodes.Dispatcher.Links.OpenLanes.Count());
        Assert.InRange(_askedForRing.Count, down == 0 ? 0 : 4, Nodes);
    }

    [Fact]
    public void Idle_client_should_not_download_every_ring_of_a_move()
    {
        Connect(dataCenters: 3);
        var total = 0L;
        for (var step = 0; step < 60; step++)
        {
            _ring = _ring with { Epoch = ++_nodes.Epoch };
            total += Run(seconds: 2);
        }

        output.WriteLine($"{Nodes} nodes, a new ring every 2 seconds: {total / 60} bytes per second");
        Assert.InRange(total / 60, 1, 2000);
        Assert.True(_nodes.Dispatcher.Links.RingEpoch > 1);
    }

    [Fact]
    public void Client_should_learn_a_new_lane_port_without_downloading_the_ring()
    {
        Connect(dataCenters: 1);
        _lanePorts[_ring.Members[7].ReplicaId] = 5000;
        _nodes.Lose(AddressOf(7));

        var rate = Run(seconds: 2);

        Assert.Equal(5000, _nodes.Dispatcher.Links.Owners!.Ring.Members[7].LanePort);
        Assert.InRange(rate, 1, 200);
    }

    [Fact]
    public void Idle_lane_should_close_when_a_request_gets_no_response()
    {
        Connect(dataCenters: 1);
        Run(seconds: 5);
        _ = _nodes.Get(0, 2);
        var node = _nodes.Next<Get>().Node;
        _hung.Add(node);

        Run(seconds: 3);

        Assert.DoesNotContain(node, _nodes.Dispatcher.Links.OpenLanes.Select(lane => lane.Address));
        Assert.Equal(Nodes - 1, _nodes.Dispatcher.Links.OpenLanes.Count());
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Idle_client_should_fail_over_only_when_its_whole_data_center_fails(bool isSilent)
    {
        Connect(dataCenters: 3);
        var home = Enumerable.Range(0, Nodes / 3).Select(node => AddressOf(3 * node)).ToList();
        var failed = isSilent ? _hung : _notServing;
        failed.UnionWith(home[..60]);
        Run(seconds: 10);
        Assert.Equal("dc0", _nodes.Dispatcher.Links.DataCenters.Selection!.Current);

        failed.UnionWith(home);
        Run(seconds: 8);

        Assert.NotEqual("dc0", _nodes.Dispatcher.Links.DataCenters.Selection!.Current);
    }

    [Fact]
    public void Nodes_that_grant_no_idle_lanes_should_keep_getting_heartbeats()
    {
        var nodes = FakeNodes.Linked(new AkkaKvClientOptions(), "a:1", "b:1");
        nodes.AckRequests.Clear();

        nodes.Advance(TimeSpan.FromMilliseconds(600));

        Assert.Equal(["a:1", "b:1"], nodes.AckRequests.Order());
    }

    private static string AddressOf(int node) => $"n{node}:1";

    private void Connect(int dataCenters)
    {
        _ring = new RingDocument
        {
            ClusterId = Guid.Empty,
            Epoch = 1,
            Members =
            [
                .. Enumerable.Range(0, Nodes).Select(node => new RingMember(
                    $"n{node}", new ReplicaId((ulong)node + 1), $"n{node}", 1, $"dc{node % dataCenters}", "r", 1, RingMemberState.Member)),
            ],
            Partitions = [.. Enumerable.Range(0, 4096).Select(at => new Partition([at % Nodes, (at + 1) % Nodes, (at + 2) % Nodes], 1))],
            DataCenters = [.. Enumerable.Range(0, dataCenters).Select(index => new DataCenterReplicas($"dc{index}", 3 / dataCenters))],
            Replicas = 3,
            WriteQuorum = 2,
            ReadQuorum = 2,
            ContextKey = [.. new byte[32]],
        };
        _nodes = new FakeNodes(new AkkaKvClientOptions { DataCenter = "dc0" }, "http://proxy")
        {
            Features = [.. ClusterVersions.ClientWelcome, NodeFeature.IdleClientLanes],
        };
        _nodes.RespondToProbe();
        _nodes.Next<ClientRingQuery>();
        _nodes.RespondToBatch(ClientRing.Of(_ring));
        _nodes.Welcome([.. Enumerable.Range(0, Nodes).Select(AddressOf)]);
    }

    /// <summary>Returns the bytes per second that the client has received.</summary>
    private long Run(int seconds)
    {
        _receivedBytes = 0;
        for (var step = 0; step < seconds * 1000 / StepMilliseconds; step++)
        {
            _nodes.Time.Advance(TimeSpan.FromMilliseconds(StepMilliseconds));
            _nodes.Dispatcher.Tick();
            _nodes.Dispatcher.Pump();
            var overLanes = _nodes.TakeSent().Where(sent => !sent.Node.StartsWith("http", StringComparison.Ordinal));
            foreach (var sent in overLanes.Where(sent => !_hung.Contains(sent.Node))) Respond(sent);
            var acknowledging = _nodes.AckRequests.Except(_hung).ToList();
            _nodes.AckRequests.Clear();
            acknowledging.ForEach(node => _nodes.AcknowledgeFrames(node));
            _receivedBytes += AckBytes * acknowledging.Count;
        }

        return _receivedBytes / seconds;
    }

    private void Respond(SentRequest sent)
    {
        ClientReply reply = sent.Message switch
        {
            ClientRingQuery query => query.ResponseFrom(_ring, _lanePorts.GetValueOrDefault),
            DataCenterQuery query => new DataCenterStatus("dc", !_notServing.Contains(sent.Node), query.SentAt) { Replicas = 3 },
            _ => new NotReady("it is a test"),
        };
        if (reply is ClientRing) _askedForRing.Add(sent.Node);
        _receivedBytes += FrameBytes + ProtocolCodec.Encode(reply).Length;
        _nodes.Respond(sent, reply);
    }
}
