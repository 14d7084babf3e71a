namespace AkkaKv.Protocol.Tests;

public sealed class DataCenterSelectorTests
{
    private const string East = "east:1";
    private const string West = "west:1";

    [Theory]
    [InlineData(null, West)]
    [InlineData("east", East)]
    public void Home_should_be_that_of_the_contact_unless_an_option_names_it(string? option, string expected)
    {
        var nodes = ConnectToWest(new AkkaKvClientOptions { DataCenter = option });

        _ = nodes.Get(0, 2);
        _ = nodes.Put(1, 2);

        Assert.Equal([expected, expected], nodes.TakeSent().Select(sent => sent.Node));
    }

    [Fact]
    public void First_endpoint_should_decide_even_if_another_responds_sooner()
    {
        var nodes = new FakeNodes("http://west", "http://east");
        nodes.Probes.Enqueue(nodes.Probes.Dequeue());
        _ = nodes.Get(0, 2);

        nodes.RespondToProbe(EndpointIn("east", nodes));
        Assert.Empty(nodes.TakeSent());
        nodes.RespondToProbe(EndpointIn("west", nodes));

        Assert.Equal("http://west", nodes.Next<Get>().Node);
    }

    [Fact]
    public void Silent_first_endpoint_should_become_the_home_when_it_responds()
    {
        var nodes = new FakeNodes("http://west", "http://east");
        nodes.Probes.Enqueue(nodes.Probes.Dequeue());
        nodes.RespondToProbe(EndpointIn("east", nodes));
        nodes.Advance(TimeSpan.FromSeconds(1.1));
        Assert.Equal(new AkkaKvDataCenter("east", "east"), SelectionOf(nodes));

        nodes.RespondToProbe(EndpointIn("west", nodes));

        Assert.Equal(new AkkaKvDataCenter("west", "east"), SelectionOf(nodes));
    }

    [Fact]
    public void Single_data_center_should_ignore_the_option_and_get_no_queries()
    {
        var nodes = new FakeNodes(new AkkaKvClientOptions { DataCenter = "north" }, East);
        nodes.Welcome(East);
        nodes.Respond(nodes.Next<ClientRingQuery>(), FakeNodes.RingOf(1, East));
        nodes.Advance(TimeSpan.FromSeconds(1.5));

        _ = nodes.Get(0, 2);

        nodes.Next<Get>();
        Assert.Null(SelectionOf(nodes));
    }

    [Fact]
    public void Unknown_data_center_should_be_reported_with_the_known_ones()
    {
        var nodes = ConnectToWest(new AkkaKvClientOptions { DataCenter = "wset", DisableDataCenterFailover = true });

        Assert.Equal("the option DataCenter is 'wset', but the usable data centers are east and west", nodes.Dispatcher.Links.OutageReason);
    }

    [Fact]
    public void Reason_to_stay_should_not_affect_equality()
    {
        var nodes = ConnectToWest(new AkkaKvClientOptions());
        nodes.Lose(West);

        nodes.AdvanceWith(2_100, East);

        Assert.Equal("west is unavailable", SelectionOf(nodes)!.StayReason);
        Assert.Equal(new AkkaKvDataCenter("west", "east"), SelectionOf(nodes));
    }

    [Fact]
    public void Pause_should_end_and_not_be_repeated_soon_if_the_home_does_not_catch_up()
    {
        var failback = new Failback(new AkkaKvClientOptions().ToSettings(), hasWritesInFlight: () => false);
        var home = new HttpLink("http://west").Poll;
        List<long> pausedAt = [];
        for (var now = 0L; now <= 33_000; now += 1_000)
        {
            home.Received(new DataCenterStatus("west", IsServing: true, CaughtUpThrough: now - 1_500));
            Assert.False(failback.Advance(home, now));
            if (failback.IsPausing) pausedAt.Add(now);
        }

        Assert.Equal([10_000, 11_000, 33_000], pausedAt);
    }

    [Fact]
    public void Watch_should_end_its_attempt_when_the_client_leaves_its_data_center()
    {
        var nodes = ConnectToWest(new AkkaKvClientOptions());
        nodes.Lose(West);
        nodes.AdvanceWith(2_100, East);
        nodes.TakeSent();
        var watch = new PendingWatch([], default, previous: null);
        nodes.Dispatcher.Watches.Start(watch, nodes.Dispatcher.Now);
        nodes.Welcome(West);
        Assert.Equal(East, nodes.Next<WatchKeys>().Node);

        var sent = Assert.Single(AdvanceWhileCaughtUp(nodes, milliseconds: 12_000));

        Assert.Equal("west", SelectionOf(nodes)!.Current);
        Assert.IsType<CancelWatch>(sent.Message);
        Assert.Equal(East, sent.Node);
        Assert.True(watch.Replies.TryRead(out var reply) && reply is RequestFailure { IsTransient: true });
    }

    private static FakeNodes ConnectToWest(AkkaKvClientOptions options)
    {
        var nodes = new FakeNodes(options, West);
        var ring = FakeNodes.RingOf(1, East, West);
        nodes.Welcome(West);
        nodes.Respond(nodes.Next<ClientRingQuery>(), ring with { Members = [.. ring.Members.Select(member => member with { DataCenter = member.Host })] });
        nodes.Welcome(East);
        return nodes;
    }

    /// <summary>Responds to the client's polls for both data centers, and returns the other messages that it has sent.</summary>
    private static List<SentRequest> AdvanceWhileCaughtUp(FakeNodes nodes, int milliseconds)
    {
        List<SentRequest> others = [];
        for (var elapsed = 0; elapsed < milliseconds; elapsed += 20)
        {
            nodes.AdvanceWith(20, East, West);
            foreach (var sent in nodes.TakeSent())
            {
                if (sent.Message is DataCenterQuery query)
                    nodes.Respond(sent, new DataCenterStatus(sent.Node.Split(':')[0], IsServing: true, query.SentAt));
                else others.Add(sent);
            }
        }

        return others;
    }

    private static EndpointInfo EndpointIn(string dataCenter, FakeNodes nodes) =>
        new(nodes.ClusterId) { DataCenter = dataCenter, AllowsDirectConnections = false };

    private static AkkaKvDataCenter? SelectionOf(FakeNodes nodes) => nodes.Dispatcher.Links.DataCenters.Selection;
}
