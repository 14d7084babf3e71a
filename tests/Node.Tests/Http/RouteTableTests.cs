using System.Net;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Routing;
using Microsoft.Extensions.DependencyInjection;

namespace AkkaKv.Node.Tests;

public sealed class RouteRulesTests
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

        var open = new SortedSet<string>(StringComparer.Ordinal);
        foreach (var route in mapped!.Endpoints.Cast<RouteEndpoint>())
        {
            var pattern = route.RoutePattern.RawText!;
            foreach (var method in route.Metadata.GetMetadata<IHttpMethodMetadata>()?.HttpMethods ?? ["GET"])
            {
                var rule = RouteRules.Of(RouteRules.IsRead(method), pattern);
                Assert.True(rule is not null, $"{method} {pattern} has no rule. Add it to RouteRules.");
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

    [Theory]
    [InlineData("/cluster/new")]
    [InlineData("/kv:new")]
    public async Task Route_without_a_rule_should_be_denied(string path)
    {
        await using var app = WebApplication.CreateSlimBuilder().Build();
        AccessGate.Before(app).MapGet(path, _ => throw new InvalidOperationException("The handler ran."));
        var http = new DefaultHttpContext { Request = { Method = "GET" }, RequestServices = app.Services };

        await ((IEndpointRouteBuilder)app).DataSources.Single().Endpoints.Single().RequestDelegate!(http);

        Assert.Equal(StatusCodes.Status403Forbidden, http.Response.StatusCode);
    }

    [Fact]
    public void Reading_a_backup_should_need_an_administrator() => Assert.Equal(RouteRule.Admin, RouteRules.Of(isRead: true, "/cluster/backup/x"));
}
