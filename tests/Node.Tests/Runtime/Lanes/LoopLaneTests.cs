using System.Net;
using AkkaKv.Protocol;

namespace AkkaKv.Node.Tests;

/// <summary>Tests the lanes from the event loops of n1 to n2. Their connections pass through a proxy, and every write needs both nodes.</summary>
[Trait("Category", "Slow")]
public sealed class LoopLaneTests : IAsyncLifetime, IDisposable
{
    private const string TwoNodes = """
        akkakv.cluster { expect = 2, replicas = 2, write-quorum = 2, read-quorum = 2 }
        akkakv { request.timeout = 50s, lanes.silence-limit = 60s, liveness.suspect-after = 60s }

        """;

    private readonly TestCluster _cluster = new(2, TwoNodes);
    private readonly LaneProxy _proxy = new();

    private PeerTable Peers => _cluster[0].Running.Parts.Peers;

    private ulong Session => Peers.Outboxes.Single().Value.Session;

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync() => await _cluster.DisposeAsync();

    public void Dispose() => _proxy.Dispose();

    [Fact]
    public async Task Loops_should_connect_as_many_lanes_as_the_smaller_node_has_and_again_after_one_is_lost()
    {
        await StartAsync(firstLoops: 4, secondLoops: 2);
        await UseLaneAsync(loop: 1);
        var sent = OutboxOf(1).SentMessages;

        await WriteAsync(loop: 3);
        Assert.True(OutboxOf(1).SentMessages > sent, "The fourth loop relays through the second.");
        await WriteAsync(loop: 2);
        Assert.Equal((0, 0, 2), (OutboxOf(2).SentMessages, OutboxOf(3).SentMessages, _proxy.AcceptedCount));

        var session = Session;
        _proxy.Break(connection: 1);
        await WaitForSessionAfterAsync(session);
        await UseLaneAsync(loop: 1);
        Assert.Equal(Session, OutboxOf(1).Session);
    }

    [Fact]
    public async Task Loop_whose_connection_is_rejected_should_relay_through_the_first_lane()
    {
        _proxy.ConnectionLimit = 1;
        await StartAsync(firstLoops: 2, secondLoops: 2);
        var session = Session;

        await WriteAsync(loop: 1);
        await Eventually.HoldsAsync(() => _proxy.AcceptedCount > 1 && !OutboxOf(1).IsOpen, "the second connection is rejected");
        await WriteAsync(loop: 1);

        Assert.Equal((session, 0), (Session, OutboxOf(1).SentMessages));
    }

    [Fact]
    [Soak("nodes")]
    public async Task Silent_connection_of_one_loop_should_end_the_session_and_fail_its_requests()
    {
        _cluster[0].Hocon += "\nakkakv.lanes.silence-limit = 5s\n";
        await StartAsync(firstLoops: 2, secondLoops: 2);
        await UseLaneAsync(loop: 1);
        var session = Session;

        _proxy.Silence(connection: 1);
        var stalled = _cluster.Http.PutAsync(PathOf(loop: 1), "stalled");

        await WaitForSessionAfterAsync(session);
        await Eventually.CompletesAsync(stalled, "the write gets a response");
        await UseLaneAsync(loop: 1);
        Assert.Equal(Session, OutboxOf(1).Session);
    }

    private async Task StartAsync(int firstLoops, int secondLoops)
    {
        _cluster[0].Hocon += $"\nakkakv.loops = {firstLoops}";
        _cluster[1].Hocon += $"\nakkakv.loops = {secondLoops}\nakkakv.lanes {{ port = {_proxy.TargetPort}, public-port = {_proxy.Port} }}";
        await _cluster.StartAllAsync();
        await Eventually.HoldsAsync(() => !Peers.Sessions.Outbound.IsEmpty, "n1 connects to the lane port of n2");
    }

    private LaneOutbox OutboxOf(int loop) => Peers.LoopOutboxes.Single(lane => lane.Key.Loop == loop).Value;

    private async Task WaitForSessionAfterAsync(ulong session)
    {
        await Eventually.HoldsAsync(() => Session is not 0 and var current && current != session, "n1 opens a new session");
        await _cluster.ConnectedAsync();
    }

    /// <summary>Writes until a message has left on the loop's own connection.</summary>
    private Task UseLaneAsync(int loop)
    {
        var sent = OutboxOf(loop).SentMessages;
        return Eventually.HoldsAsync(
            async () => (await _cluster.Http.PutAsync(PathOf(loop), "value")).Status == HttpStatusCode.NoContent
                && OutboxOf(loop).SentMessages > sent,
            $"loop {loop} sends on its own connection");
    }

    private async Task WriteAsync(int loop)
    {
        var put = await _cluster.Http.PutAsync(PathOf(loop), "value");
        Assert.True(put.Status == HttpStatusCode.NoContent, put.Text);
    }

    private string PathOf(int loop) => $"/kv/{LoopKeys.Of(_cluster[0].Running.Parts, loop).First()}";
}
