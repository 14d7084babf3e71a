using System.Net;
using System.Net.Sockets;
using System.Text;

namespace AkkaKv.Node.Tests;

/// <summary>One node with low limits, so that a few clients reach them. Each check releases what it holds.</summary>
[Trait("Category", "Slow")]
public sealed class HttpLimitTests : IAsyncLifetime
{
    private const int Connections = 24;
    private const int ValueBytes = 1_000_000;

    private readonly List<TcpClient> _clients = [];
    private TestCluster? _cluster;

    private KvHttp Http => _cluster!.Http;

    public async Task InitializeAsync() => _cluster = await OneNode.StartAsync(
        $$"""
        akkakv.http { max-connections = {{Connections}}, untaken-bytes = 8388608 }
        akkakv.limits.bytes-in-flight = 1048576
        """);

    public async Task DisposeAsync()
    {
        _clients.ForEach(client => client.Dispose());
        await _cluster!.DisposeAsync();
    }

    [Fact]
    public async Task Limits_should_reject_excess_requests_and_serve_the_others()
    {
        await LargeValuesAsync();
        await ClientsThatDoNotReadAsync();
        await ConnectionsAsync();
    }

    /// <summary>One large upload in flight reaches the limit. The next is rejected before it is read, but small ones succeed.</summary>
    private async Task LargeValuesAsync()
    {
        var slow = await ConnectAsync($"PUT /kv/slow HTTP/1.1\r\nHost: localhost\r\nContent-Length: {ValueBytes}\r\n\r\n");
        await Eventually.HoldsAsync(() => _cluster![0].Running.Parts.Traffic.Admission.Bytes == ValueBytes, "the first value counts");
        var late = await Http.PutAsync("/kv/late", new byte[ValueBytes]);
        Assert.Equal((HttpStatusCode.ServiceUnavailable, "Overloaded", "1"), (late.Status, late.Error, late.Header("Retry-After")));
        Assert.Equal(HttpStatusCode.NoContent, (await Http.PutAsync("/kv/small", "x")).Status);

        await slow.GetStream().WriteAsync(new byte[ValueBytes]);
        Assert.StartsWith("HTTP/1.1 204", await FirstLineAsync(slow), StringComparison.Ordinal);
        await Eventually.HoldsAsync(() => _cluster![0].Running.Parts.Traffic.Admission.Bytes == 0, "nothing counts any more");
        Assert.Equal(HttpStatusCode.NoContent, (await Http.PutAsync("/kv/late", new byte[ValueBytes])).Status);
    }

    /// <summary>Each client requests more data than the socket buffers can hold.</summary>
    private async Task ClientsThatDoNotReadAsync()
    {
        var request = string.Concat(Enumerable.Repeat("GET /kv/late HTTP/1.1\r\nHost: localhost\r\nAccept: application/octet-stream\r\n\r\n", 12));
        for (var client = 0; client < 12; client++)
            await ConnectAsync(request, receiveBytes: 4096);
        await Eventually.HoldsAsync(() => _cluster![0].Running.Parts.Traffic.Unread.Bytes > 7 * ValueBytes, "their answers wait");
        await Eventually.HoldsAsync(
            async () => (await Http.GetAsync("/kv/late", ("Accept", "application/octet-stream"))).Body.Length == ValueBytes, "somebody who reads is answered");
        await CloseAllAsync();
        await Eventually.HoldsAsync(() => _cluster![0].Running.Parts.Traffic.Unread.Bytes == 0, "nothing waits for who is gone");
    }

    private async Task ConnectionsAsync()
    {
        var address = Http.Address;
        for (var client = 0; client < Connections; client++) await ConnectAsync("");
        await Eventually.HoldsAsync(
            async () => (await RawHttp.SendAsync(address, "GET", "/kv/small")).Text.Contains("TooManyConnections", StringComparison.Ordinal), "a new one is refused in words");
        Assert.Equal(200, (await RawHttp.SendAsync(address, "GET", "/health/live")).Status);
        await CloseAllAsync();
        await Eventually.HoldsAsync(async () => (await RawHttp.SendAsync(address, "GET", "/kv/small")).Status == 200, "there is room again");
    }

    private async Task<TcpClient> ConnectAsync(string request, int receiveBytes = 65536)
    {
        var client = new TcpClient { ReceiveBufferSize = receiveBytes };
        _clients.Add(client);
        await client.ConnectAsync(IPAddress.Loopback, Http.Address.Port);
        await client.GetStream().WriteAsync(Encoding.ASCII.GetBytes(request));
        return client;
    }

    private Task CloseAllAsync()
    {
        _clients.ForEach(client => client.Dispose());
        _clients.Clear();
        return Task.CompletedTask;
    }

    private static async Task<string> FirstLineAsync(TcpClient client)
    {
        using var reader = new StreamReader(client.GetStream(), leaveOpen: true);
        return (await Eventually.CompletesAsync(reader.ReadLineAsync(), "a response"))!;
    }
}
