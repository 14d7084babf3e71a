using System.Net;
using AkkaKv.Protocol;
using Microsoft.Extensions.Time.Testing;

namespace AkkaKv.Node.Tests;

public sealed class ClientRegistryTests
{
    private readonly FakeTimeProvider _time = new();

    [Fact]
    public void Addresses_should_be_bounded_and_forgotten_without_lowering_the_metrics()
    {
        var registry = new ClientRegistry(_time);
        using var proxy = registry.Open("http", "proxy", disconnect: null);
        for (var client = 0; client < 10_000; client++) proxy.SourceOf(Caller.Anonymous, new IPAddress(client)).Count(new Usage(1, 2, 0, 0));
        Assert.Equal(ClientRegistry.TenantLimit + 1, registry.ActiveTenants().Count);

        for (var sample = 0; sample < 3; sample++) registry.Sample();
        _time.Advance(TimeSpan.FromSeconds(5));
        proxy.SourceOf(Caller.Anonymous, new IPAddress(9_999)).Count(new Usage(50, 0, 0, 0));

        Assert.Equal("15.39.0.0", Assert.Single(registry.ActiveTenants()).Address);
        Assert.Equal(10, Assert.Single(registry.ActiveConnections("n1")).PerSecond.Requests);
        Assert.Equal(("(anonymous)", new Usage(10_050, 20_000, 0, 0)), Assert.Single(registry.TotalsByUser()));
    }

    [Fact]
    public void Requests_in_flight_should_be_their_total_duration_per_second()
    {
        var registry = new ClientRegistry(_time);
        var source = registry.Local.SourceOf(Caller.Anonymous, null);

        _time.Advance(TimeSpan.FromSeconds(5));
        source.Count(new Usage(Requests: 30, 0, 0, 0, Microseconds: 30 * 2_000_000));

        Assert.Equal(12, Assert.Single(registry.ActiveTenants()).PerSecond.InFlight);
    }

    [Fact]
    public void Metric_series_should_be_bounded_and_cover_all_users()
    {
        var registry = new ClientRegistry(_time);
        var template = TestUsers.Policy(AccessMode.Enforced).Users[0];
        for (var user = 0; user < 1_000; user++)
            registry.Local.SourceOf(new Caller(template with { Name = $"user{user}" }), null).Count(new Usage(1, 0, 0, 0));

        Assert.Equal(ClientRegistry.SeriesLimit + 2, registry.TotalsByUser().Count);
        Assert.Equal(1_000, registry.TotalsByUser().Sum(series => series.Total.Requests));
    }
}
