using System.Net;
using System.Net.Sockets;
using System.Text;
using AkkaKv.Testing;

namespace AkkaKv.Protocol.Tests;

public sealed class HttpTransportTests
{
    private static readonly Guid ClusterId = Guid.NewGuid();

    [Fact]
    public async Task Probe_should_accept_a_node_that_names_its_cluster_in_a_header()
    {
        var info = await ProbeAsync($"{BatchFormat.ClusterIdHeader}: {ClusterId}\r\n");

        Assert.Equal(ClusterId, info.ClusterId);
    }

    [Fact]
    public async Task Probe_should_reject_a_node_of_an_unsupported_release()
    {
        var error = await Assert.ThrowsAsync<IOException>(() => ProbeAsync(headers: ""));

        Assert.Contains("runs a release before 0.5.0", error.Message, StringComparison.Ordinal);
        Assert.Contains("upgrade the nodes", error.Message, StringComparison.Ordinal);
    }

    /// <summary>Probes a server that describes a cluster, with these additional headers.</summary>
    private static async Task<EndpointInfo> ProbeAsync(string headers)
    {
        using var listener = new TcpListener(IPAddress.Loopback, 0);
        listener.Start();
        using var transport = new HttpTransport(new AkkaKvOptions { Endpoints = [$"http://{listener.LocalEndpoint}"] });
        var probe = transport.ProbeAsync(transport.Addresses[0]);

        using var connection = await listener.AcceptTcpClientAsync().WaitAsync(Eventually.Limit);
        var stream = connection.GetStream();
        using var reader = new StreamReader(stream);
        List<string> request = [];
        while (await reader.ReadLineAsync() is { Length: > 0 } line) request.Add(line);
        Assert.Contains($"{BatchFormat.ClusterIdHeader}: *", request);

        var body = $$"""{"clusterId":"{{ClusterId}}","tls":false}""";
        await stream.WriteAsync(Encoding.ASCII.GetBytes($"HTTP/1.1 200 OK\r\n{headers}Content-Length: {body.Length}\r\n\r\n{body}"));
        return await probe;
    }
}
