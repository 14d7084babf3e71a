using System.Net;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Routing;
using Microsoft.Extensions.DependencyInjection;

namespace AkkaKv.Node.Tests;

public sealed class RouteTableTests
{
    [Fact]
    public async Task Every_mapped_route_should_have_a_rule_and_enforce_it()
    {
        await using var cluster = new TestCluster(1, OneNode.Hocon + "akkakv.trials.cut-links = on");
        EndpointDataSource? mapped = null;
        cluster[0].Configure = services => services.AddSingleton(provider =>
        {
            mapped = provider.GetRequiredService<EndpointDataSource>();
            return TimeProvider.System;
        });
        await cluster[0].StartAndServeAsync();
        await cluster[0].Running.Parts.RingChanges.ChangeAccessAsync(_ => TestPolicy.Enforced.User("viewer").Grant("viewer", Protocol.AccessRight.Admin, "v/"));
        using var client = new HttpClient { BaseAddress = cluster.Http.Address };

        var rules = RouteTable.All.ToDictionary(route => route.MethodAndPattern, route => route.Rule);
        var open = new SortedSet<string>(StringComparer.Ordinal);
        foreach (var route in mapped!.Endpoints.Cast<RouteEndpoint>())
        {
            var pattern = route.RoutePattern.RawText!;
            foreach (var method in route.Metadata.GetMetadata<IHttpMethodMetadata>()?.HttpMethods ?? ["GET"])
            {
                var declared = $"{(method == "HEAD" ? "GET" : method)} {pattern}";
                Assert.True(rules.TryGetValue(declared, out var rule), $"{declared} is mapped, but is not in RouteTable.");
                if (rule is RouteRule.Open or RouteRule.Identity)
                {
                    open.Add(pattern);
                    continue;
                }

                var path = pattern.Replace("{**key}", "key", StringComparison.Ordinal);
                Assert.Equal((path, HttpStatusCode.Unauthorized), (path, await SendAsync(method, path, null)));
                if (rule != RouteRule.Keys) Assert.Equal((path, HttpStatusCode.Forbidden), (path, await SendAsync(method, path, "app")));
                if (rule == RouteRule.Admin) Assert.Equal((path, HttpStatusCode.Forbidden), (path, await SendAsync(method, path, "viewer")));
            }
        }

        Assert.Equal(["/", "/console", "/console/{file}", "/health/live", "/health/ready", "/lanes", "/metrics", "/openapi.json", "/whoami"], open);

        async Task<HttpStatusCode> SendAsync(string method, string path, string? user)
        {
            using var request = new HttpRequestMessage(new HttpMethod(method), path);
            if (user is not null) request.Headers.Add("Authorization", TestPolicy.Basic(user).Item2);
            using var response = await client.SendAsync(request);
            return response.StatusCode;
        }
    }

    [Fact]
    public void Cluster_routes_should_need_an_administrator_for_changes_backups_and_key_lists_and_a_viewer_otherwise() =>
        Assert.All(RouteTable.All.Where(route => route.Pattern.StartsWith("/cluster", StringComparison.Ordinal)), route =>
        {
            var coversAllKeys = route.Pattern.Split('/', ':')[2] is "backup" or "restore" or "affected-keys";
            Assert.Equal(coversAllKeys || route.Method != "GET" ? RouteRule.Admin : RouteRule.Viewer, route.Rule);
        });

    [Fact]
    public void Only_routes_that_a_salvage_backup_or_restore_repeats_should_be_audited_as_transfers() => Assert.Equal(
        [
            "/cluster/salvage:compare", "/cluster/salvage:merge",
            "/cluster/backup:export", "/cluster/backup:changes", "/cluster/backup:partial", "/cluster/backup:hashes",
            "/cluster/restore:compare", "/cluster/restore:digest",
            "/cluster/restore:confirm", "/cluster/restore:chunk", "/cluster/restore:checkpoint", "/cluster/restore:report",
        ],
        RouteTable.All.Where(route => route.IsTransfer).Select(route => route.Pattern));

    [Theory]
    [InlineData("localhost", StatusCodes.Status403Forbidden)]
    [InlineData("other.example", StatusCodes.Status421MisdirectedRequest)]
    public async Task Routes_under_a_path_prefix_should_be_denied_after_the_host_check_and_before_filters(string host, int status)
    {
        var builder = WebApplication.CreateSlimBuilder();
        builder.Services.AddSingleton(NodeSettings.FromHocon("akkakv.node.name = n1"));
        await using var app = builder.Build();
        app.MapGroup("/store").AddEndpointFilter((_, _) => throw new InvalidOperationException("The filter ran.")).MapAkkaKv();
        var endpoints = ((IEndpointRouteBuilder)app).DataSources.Single().Endpoints;

        Assert.NotEmpty(endpoints);
        foreach (var endpoint in endpoints)
        {
            var http = new DefaultHttpContext
            {
                Request = { Method = endpoint.Metadata.GetRequiredMetadata<HttpRoute>().Method, Host = new HostString(host) },
                Connection = { RemoteIpAddress = IPAddress.Loopback },
                RequestServices = app.Services,
            };
            await endpoint.RequestDelegate!(http);
            Assert.Equal(status, http.Response.StatusCode);
        }
    }
}
