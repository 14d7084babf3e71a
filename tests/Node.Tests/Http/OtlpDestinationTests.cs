using System.Collections.Concurrent;
using System.Net;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Time.Testing;
using OpenTelemetry;
using OpenTelemetry.Metrics;

namespace AkkaKv.Node.Tests;

public sealed class OtlpDestinationTests
{
    private readonly Dictionary<string, string?> _variables = new() { ["OTEL_EXPORTER_OTLP_PROTOCOL"] = "http/protobuf" };
    private readonly LogLines _log = new();
    private readonly FakeTimeProvider _time = new();

    [Theory]
    [InlineData("http://collector:4318", "http://collector:4318/v1/traces")]
    [InlineData("https://collector/otlp/?tenant=a", "https://collector/otlp/v1/traces?tenant=a")]
    [InlineData("http://collector/v1/traces", "http://collector/v1/traces")]
    [InlineData("http://collector/otlp/v1/metrics", "http://collector/otlp/v1/traces")]
    public void Http_endpoint_should_end_with_the_path_of_its_signal(string setting, string expected) =>
        Assert.Equal(expected, Create("traces", setting).Options.Endpoint.AbsoluteUri);

    [Fact]
    public void Protocol_of_one_signal_should_override_the_general_one()
    {
        _variables["OTEL_EXPORTER_OTLP_METRICS_PROTOCOL"] = "grpc";

        Assert.Equal("/", Create("metrics", "http://collector").Options.Endpoint.AbsolutePath);
        Assert.Equal("/v1/traces", Create("traces", "http://collector").Options.Endpoint.AbsolutePath);
    }

    [Theory]
    [InlineData(null, MetricReaderTemporalityPreference.Cumulative, 0)]
    [InlineData("delta", MetricReaderTemporalityPreference.Delta, 0)]
    [InlineData("LowMemory", MetricReaderTemporalityPreference.LowMemory, 0)]
    [InlineData("deltas", MetricReaderTemporalityPreference.Cumulative, 1)]
    public void Temporality_should_follow_its_variable(string? value, MetricReaderTemporalityPreference expected, int warnings)
    {
        _variables["OTEL_EXPORTER_OTLP_METRICS_TEMPORALITY_PREFERENCE"] = value;

        Assert.Equal(expected, Create("metrics", "http://collector").Temporality);
        Assert.Equal(warnings, _log.Lines.Count(line => line.Contains("temporality", StringComparison.Ordinal)));
    }

    [Fact]
    public void Failures_should_be_logged_at_intervals_and_without_credentials()
    {
        var destination = Create("metrics", "http://ann:hush@collector?key=hush");

        destination.Report(ExportResult.Failure);
        destination.Report(ExportResult.Failure);
        Assert.DoesNotContain("hush", Assert.Single(_log.Lines), StringComparison.Ordinal);

        _time.Advance(TimeSpan.FromMinutes(5));
        destination.Report(ExportResult.Failure);
        destination.Report(ExportResult.Success);
        destination.Report(ExportResult.Success);
        Assert.Equal([_log.Lines.First(), "The OTLP export of metrics has recovered"], _log.Lines.Skip(1));
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task Node_should_export_over_http_and_log_a_rejection()
    {
        var paths = new ConcurrentQueue<string>();
        var builder = WebApplication.CreateSlimBuilder();
        builder.Logging.ClearProviders();
        builder.Services.AddSingleton<IHostLifetime, NoLifetime>();
        builder.WebHost.ConfigureKestrel(kestrel => kestrel.Listen(IPAddress.Loopback, 0));
        await using var collector = builder.Build();
        collector.Run(http =>
        {
            paths.Enqueue(http.Request.Path);
            http.Response.StatusCode = http.Request.Path == "/v1/traces" ? 200 : 401;
            return Task.CompletedTask;
        });
        await collector.StartAsync();
        await using var cluster = new TestCluster(1, OneNode.Hocon
            + $"akkakv {{ log-level = warning, metrics {{ otlp-endpoint = \"{collector.Urls.Single()}\", otlp-interval = 100ms }} }}");
        cluster[0].Configure = services => services.AddSingleton(_log.AsProvider())
            .AddSingleton<IConfiguration>(new ConfigurationBuilder().AddInMemoryCollection(_variables).Build());
        await cluster.StartAllAsync();

        await cluster.Http.PutAsync("/kv/a", "1", ("traceparent", $"00-{Guid.NewGuid():N}-00000000000000a1-01"));
        var warnings = _log.Lines.Where(line => line.Contains("OTLP", StringComparison.Ordinal));
        await Eventually.HoldsAsync(warnings.Any, "the node logs the rejection");
        // Stopping flushes the spans.
        await cluster.StopAllAsync();

        Assert.Equal(["/v1/metrics", "/v1/traces"], paths.Distinct().Order());
        Assert.Matches("export of metrics .* HTTP status 401", Assert.Single(warnings));
    }

    private OtlpDestination Create(string signal, string url) => new(signal, new Uri(url), _variables.GetValueOrDefault, _log, _time);
}
