using System.Net;
using System.Text;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace AkkaKv.Node.Tests;

public sealed class OtlpTests
{
    [Fact]
    public async Task Metrics_should_be_sent_to_an_otlp_collector()
    {
        var received = new TaskCompletionSource<(string Path, string Body)>(TaskCreationOptions.RunContinuationsAsynchronously);
        var builder = WebApplication.CreateSlimBuilder();
        builder.Logging.ClearProviders();
        builder.Services.AddSingleton<IHostLifetime, NoLifetime>();
        builder.WebHost.ConfigureKestrel(kestrel => kestrel.Listen(IPAddress.Loopback, 0, listener => listener.Protocols = HttpProtocols.Http2));
        await using var collector = builder.Build();
        collector.Run(async http =>
        {
            using var body = new MemoryStream();
            await http.Request.Body.CopyToAsync(body);
            // Runtime metrics arrive first. The node's metrics appear once its stores are open.
            var text = Encoding.Latin1.GetString(body.ToArray());
            if (text.Contains("akkakv.requests.active", StringComparison.Ordinal)) received.TrySetResult((http.Request.Path, text));
            http.Response.ContentType = "application/grpc";
            http.Response.AppendTrailer("grpc-status", "0");
        });
        await collector.StartAsync();

        await using var cluster = await TestCluster.StartAsync(
            1,
            $"""
            akkakv.cluster.expect = 1
            akkakv.cluster.replicas = 1
            akkakv.cluster.write-quorum = 1
            akkakv.cluster.read-quorum = 1
            akkakv.metrics.prometheus = off
            akkakv.metrics.otlp-endpoint = "{collector.Urls.Single()}"
            akkakv.metrics.otlp-interval = 100ms
            """);

        var export = await Eventually.CompletesAsync(received.Task, "the collector receives the node's metrics");
        Assert.Equal("/opentelemetry.proto.collector.metrics.v1.MetricsService/Export", export.Path);
        // Protobuf tags and lengths separate an attribute's name from its value.
        Assert.Matches(@"(?s)service\.name.{4,10}akkakv", export.Body);
        Assert.Matches(@"(?s)service\.instance\.id.{4,10}n1", export.Body);
        Assert.Equal(HttpStatusCode.NotFound, (await cluster.Http.GetAsync("/metrics")).Status);
    }
}
