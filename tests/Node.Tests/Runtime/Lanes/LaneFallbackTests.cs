using System.Net;
using System.Net.Sockets;

namespace AkkaKv.Node.Tests;

/// <summary>Tests a lane between nodes whose lane port is unreachable at first.</summary>
[Trait("Category", "Slow")]
public sealed class LaneFallbackTests
{
    /// <summary>With these limits, only a lost frame fails a write, however slowly Akka remoting runs on a busy machine.</summary>
    private const string TwoNodes = """
        akkakv.cluster { expect = 2, replicas = 2, write-quorum = 2, read-quorum = 2 }
        akkakv { request.timeout = 50s, lanes.silence-limit = 60s, liveness.suspect-after = 60s }
        """;

    [Fact]
    public async Task Lane_should_switch_from_Akka_messages_to_a_connection_without_failing_a_request()
    {
        using var directory = new TempDirectory();
        int[] ports = [LoopbackPorts.Reserve(), LoopbackPorts.Reserve()];
        var (lanePort, publicPort) = (LoopbackPorts.Reserve(), LoopbackPorts.Reserve());
        await using var first = new TestNode("n1", directory["n1"], ports[0], ports, TwoNodes);
        await using var second = new TestNode(
            "n2", directory["n2"], ports[1], ports, $"{TwoNodes}\nakkakv.lanes {{ port = {lanePort}, public-port = {publicPort} }}");
        await Task.WhenAll(first.StartAndServeAsync(), second.StartAndServeAsync());
        await Eventually.HoldsAsync(() => new[] { first, second }.All(node => node.Running.Parts.Lifecycle.NotReadyReason() is null), "both are ready");
        var connections = first.Running.Parts.Peers.Sessions.Outbound;
        var session = first.Running.Parts.Peers.Outboxes.Single().Value.Session;
        Assert.Empty(connections);

        using var stop = new CancellationTokenSource();
        var writers = Task.WhenAll(Enumerable.Range(0, 4).Select(writer => WriteAsync(first, $"/kv/{writer}", stop.Token)));
        using var forwarder = new TcpListener(IPAddress.Loopback, publicPort);
        forwarder.Start();
        _ = ForwardAsync(forwarder, lanePort);
        await Eventually.HoldsAsync(() => !connections.IsEmpty, "n1 connects to the lane port of n2");
        await stop.CancelAsync();
        await writers;

        Assert.Equal(HttpStatusCode.NoContent, (await first.Http.PutAsync("/kv/after", "value")).Status);
        Assert.Equal(session, first.Running.Parts.Peers.Outboxes.Single().Value.Session);
    }

    /// <summary>Writes values that span several frames, so that a frame which overtakes another loses a write.</summary>
    private static async Task WriteAsync(TestNode node, string path, CancellationToken stop)
    {
        await foreach (var _ in Workload.IterationsAsync(stop))
        {
            var put = await node.Http.PutAsync(path, new byte[70_000]);
            Assert.True(put.Status == HttpStatusCode.NoContent, put.Text);
        }
    }

    private static async Task ForwardAsync(TcpListener listener, int port)
    {
        using var source = await listener.AcceptTcpClientAsync();
        using var target = new TcpClient();
        await target.ConnectAsync(IPAddress.Loopback, port);
        await Task.WhenAny(source.GetStream().CopyToAsync(target.GetStream()), target.GetStream().CopyToAsync(source.GetStream()));
    }
}
