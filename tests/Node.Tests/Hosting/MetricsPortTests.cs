using System.Net;
using System.Net.Sockets;

namespace AkkaKv.Node.Tests;

/// <summary>The dedicated Prometheus port (<c>akkakv.metrics.port</c>).</summary>
[Trait("Category", "Slow")]
public sealed class MetricsPortTests
{
    [Fact]
    public async Task Port_should_serve_only_metrics()
    {
        var port = LoopbackPorts.Reserve();
        await using var cluster = await OneNode.StartAsync($"akkakv.metrics.port = {port}");
        await cluster.Http.PutAsync("/kv/secret", "value");
        using var client = new HttpClient();
        var metrics = new KvHttp(client, new Uri($"http://127.0.0.1:{port}"));

        var scrape = PrometheusText.Parse((await metrics.GetAsync("/metrics")).Text);

        Assert.Equal(1, scrape.Total("akkakv_request_duration_seconds_count", ("kind", "put")));
        Assert.Equal(HttpStatusCode.OK, (await cluster.Http.GetAsync("/metrics")).Status);
        foreach (var target in new[] { "/kv/secret", "/kv", "/cluster/status", "/health/ready", "/" })
            Assert.Equal(HttpStatusCode.NotFound, (await metrics.GetAsync(target)).Status);
        Assert.Equal(HttpStatusCode.NotFound, (await metrics.PutAsync("/kv/secret", "other")).Status);
        Assert.Equal("value", (await cluster.Http.GetAsync("/kv/secret", ("Accept", "application/octet-stream"))).Text);
    }

    [Fact]
    public async Task Node_should_serve_although_the_port_is_taken()
    {
        using var other = new TcpListener(IPAddress.Loopback, 0);
        other.Start();

        await using var cluster = await OneNode.StartAsync($"akkakv.metrics.port = {((IPEndPoint)other.LocalEndpoint).Port}");

        Assert.Equal(HttpStatusCode.OK, (await cluster.Http.GetAsync("/metrics")).Status);
    }
}
