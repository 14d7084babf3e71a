using System.Diagnostics;
using System.Diagnostics.Metrics;
using AkkaKv.Protocol;
using Microsoft.Extensions.Caching.Distributed;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;

namespace AkkaKv.Node.Tests;

/// <summary>Registering the client with dependency injection.</summary>
[Collection(SharedCluster.Name)]
public sealed class ClientInjectionTests(SharedCluster shared)
{
    /// <summary>An address with no listener.</summary>
    private static readonly string Nobody = FormattableString.Invariant($"http://127.0.0.1:{LoopbackPorts.Reserve()}");

    [Fact]
    public async Task Application_should_get_client_cache_and_health_check_from_its_configuration()
    {
        await using var services = Services(
            new()
            {
                ["ConnectionStrings:kv"] = $"{Nobody}, {shared.Http.Address}",
                ["AkkaKv:Client:Timeout"] = "00:00:59",
                ["AkkaKv:Client:RequestsInFlight"] = "7",
            },
            services => services.AddAkkaKvClient("kv", options => options.RequestsWaiting = 8).AddAkkaKvDistributedCache("injected/"));

        var kv = services.GetRequiredService<IAkkaKvClient>();
        Assert.Equal((TimeSpan.FromSeconds(59), 7, 8), (kv.Options.Timeout, kv.Options.RequestsInFlight, kv.Options.RequestsWaiting));
        await services.GetRequiredService<IDistributedCache>().SetAsync("session", [1, 2]);
        Assert.True((await kv.GetEntryAsync<byte[]>("injected/session")).Exists);
        Assert.Equal([1, 2], await services.GetRequiredService<IDistributedCache>().GetAsync("session"));
        Assert.Equal(HealthStatus.Healthy, (await HealthAsync(services)).Entries["akkakv"].Status);
    }

    [Fact]
    public async Task Application_with_two_clusters_should_get_each_by_its_key()
    {
        await using var services = Services(
            new()
            {
                ["ConnectionStrings:orders"] = shared.Http.Address.ToString(),
                ["ConnectionStrings:away"] = Nobody,
                ["AkkaKv:Client:away:Timeout"] = "00:00:00.1",
            },
            services => services.AddKeyedAkkaKvClient("orders").AddKeyedAkkaKvClient("away"));

        Assert.Null(await services.GetRequiredKeyedService<IAkkaKvClient>("orders").GetValueAsync<string>("injected/none"));
        var health = await HealthAsync(services);
        // Degraded, not unhealthy: a cluster outage must not restart the application.
        Assert.Equal((HealthStatus.Healthy, HealthStatus.Degraded), (health.Entries["akkakv-orders"].Status, health.Entries["akkakv-away"].Status));
        Assert.NotEmpty(health.Entries["akkakv-away"].Description!);
    }

    [Fact]
    public async Task Health_check_should_need_no_grant()
    {
        await using var cluster = await OneNode.StartAsync();
        await cluster[0].UseAsync(TestUsers.Policy(AccessMode.Enforced));
        var connection = $"{cluster.Http.Address};User=ann;Password={TestUsers.Ann.Split(':', 2)[1]}";
        await using var services = Services(new() { ["ConnectionStrings:akkakv"] = connection }, services => services.AddAkkaKvClient());

        await Eventually.HoldsAsync(async () => (await HealthAsync(services)).Status == HealthStatus.Healthy, "the check succeeds");
        Assert.IsType<Forbidden>(await services.GetRequiredService<IAkkaKvClient>().SendAsync(new Get("akkakv/health")));
    }

    [Fact]
    public async Task Health_check_should_be_omitted_when_disabled()
    {
        await using var services = Services(
            new() { ["ConnectionStrings:akkakv"] = Nobody, ["AkkaKv:Client:DisableHealthChecks"] = "true" },
            services => services.AddAkkaKvClient());
        Assert.Empty((await HealthAsync(services)).Entries);
    }

    [Fact]
    public async Task Missing_endpoint_or_client_should_be_reported_with_the_fix()
    {
        await using var nowhere = Services([], services => services.AddAkkaKvClient("kv"));
        var missing = Assert.Throws<InvalidOperationException>(() => nowhere.GetRequiredService<IAkkaKvClient>());
        Assert.Contains("Set ConnectionStrings:kv", missing.Message, StringComparison.Ordinal);
        await using var lone = Services([], services => services.AddAkkaKvDistributedCache());
        missing = Assert.Throws<InvalidOperationException>(() => lone.GetRequiredService<IDistributedCache>());
        Assert.Contains("AddAkkaKvClient", missing.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Request_should_be_traced_and_measured_without_its_key()
    {
        using var root = new Activity("test").Start();
        var spans = new List<Activity>();
        using var traces = new ActivityListener
        {
            ShouldListenTo = source => source.Name == "AkkaKv.Client",
            Sample = (ref ActivityCreationOptions<ActivityContext> _) => ActivitySamplingResult.AllData,
            ActivityStopped = span =>
            {
                // Other tests run at the same time.
                if (span.TraceId == root.TraceId) spans.Add(span);
            },
        };
        ActivitySource.AddActivityListener(traces);
        var failures = 0;
        using var meters = new MeterListener
        {
            InstrumentPublished = (instrument, listener) =>
            {
                if (instrument is { Meter.Name: "AkkaKv.Client", Name: "db.client.operation.duration" }) listener.EnableMeasurementEvents(instrument);
            },
        };
        meters.SetMeasurementEventCallback<double>((_, _, tags, _) =>
        {
            if (tags.Contains(new("error.type", "ValueTooLarge"))) Interlocked.Increment(ref failures);
        });
        meters.Start();

        await using var kv = AkkaKvCluster.Connect(new AkkaKvOptions { Endpoints = [shared.Http.Address.ToString()], Timeout = Eventually.Limit });
        await kv.PutAsync("injected/traced", "1");
        Assert.False(await kv.PutIfAbsentAsync("injected/traced", "2"));
        await kv.GetManyAsync<string>(["injected/traced", "injected/none"]);
        await Assert.ThrowsAnyAsync<Exception>(() => kv.PutAsync("injected/traced", new byte[1024 * 1024 + 1]));

        Assert.Equal(["put", "put", "BATCH get", "put"], spans.Select(span => span.OperationName));
        Assert.Matches(@"^127\.0\.0\.1$", (string)spans[0].GetTagItem("network.peer.address")!);
        Assert.Equal(
            [(null, null), ("PreconditionFailed", null), (null, null), ("ValueTooLarge", "ValueTooLarge")],
            spans.Select(span => (span.GetTagItem("db.response.status_code"), span.GetTagItem("error.type"))));
        Assert.Equal(2, spans[2].GetTagItem("db.operation.batch.size"));
        Assert.DoesNotContain(spans.SelectMany(span => span.TagObjects), tag => tag.Value is string text && text.Contains("injected", StringComparison.Ordinal));
        Assert.True(failures > 0);
    }

    private static ServiceProvider Services(Dictionary<string, string?> settings, Action<IServiceCollection> add)
    {
        var services = new ServiceCollection();
        services.AddLogging().AddSingleton<IConfiguration>(new ConfigurationBuilder().AddInMemoryCollection(settings).Build());
        add(services);
        return services.BuildServiceProvider();
    }

    private static Task<HealthReport> HealthAsync(IServiceProvider services) => services.GetRequiredService<HealthCheckService>().CheckHealthAsync();
}
