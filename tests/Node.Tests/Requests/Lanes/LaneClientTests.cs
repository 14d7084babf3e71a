using System.Text.Json;
using AkkaKv.Protocol;

namespace AkkaKv.Node.Tests;

/// <summary>Clients that send their hello on the lane connection, without Akka.</summary>
[Collection(SharedCluster.Name)]
public sealed class LaneClientTests(SharedCluster shared)
{
    private static readonly ClientSettings Settings = new AkkaKvClientOptions { Timeout = Eventually.Limit }.ToSettings();

    [Fact]
    public async Task Client_should_find_the_lanes_over_http_and_write_and_read_at_the_owners()
    {
        string?[] lanes = [];
        await Eventually.HoldsAsync(
            async () => (lanes = await LanesAsync()).All(lane => lane is not null), "every lane's address is known");
        Assert.Equal(3, lanes.Length);
        await using var client = new ClientLoop([lanes[0]!], Settings, new LaneDialer());
        for (var key = 0; key < 50; key++)
        {
            Assert.IsType<Written>(await SendAsync(client, new Put($"lane-{key}", "v") { WriteId = new WriteId(Guid.NewGuid(), 1) }));
            Assert.Equal("v"u8.ToArray(), Assert.IsType<Found>(await SendAsync(client, new Get($"lane-{key}"))).Value.ToArray());
        }
    }

    [Fact]
    public async Task Closed_client_should_fail_pending_and_new_requests()
    {
        var client = new ClientLoop([$"127.0.0.1:{LoopbackPorts.Reserve()}"], Settings, new LaneDialer());
        var waiting = SendAsync(client, new Get("name"));
        await client.DisposeAsync();
        Assert.IsType<NotReady>(await waiting.WaitAsync(Eventually.Limit));
        Assert.IsType<NotReady>(await SendAsync(client, new Get("name")).WaitAsync(Eventually.Limit));
        await client.DisposeAsync();
    }

    private static Task<ClientReply> SendAsync(ClientLoop client, ClientRequest request) => client.SendAsync(
        ProtocolCodec.KindOf(request), ProtocolCodec.Encode(request), Token.Of(request.Key.Span), null, CancellationToken.None);

    /// <summary>host:port of each node; null for one whose port is not known yet.</summary>
    private async Task<string?[]> LanesAsync()
    {
        var lanes = await shared.Http.GetAsync("/lanes");
        return [.. lanes.Json.GetProperty("nodes").EnumerateArray().Select(node =>
            node.GetProperty("port").ValueKind == JsonValueKind.Null ? null : $"{node.GetProperty("host")}:{node.GetProperty("port")}")];
    }
}
