using System.Net;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Routing;

namespace AkkaKv.Node.Tests;

[Trait("Category", "Slow")]
public sealed class AdminGateTests
{
    private const string Token = "a-token-of-a-test";
    private const string ViewerToken = "a-token-to-look-with";
    private const string Lone = "akkakv.cluster { expect = 1, replicas = 1, write-quorum = 1, read-quorum = 1 }\n";

    [Fact]
    public async Task Admin_endpoints_should_require_the_token_but_keys_health_and_metrics_should_not()
    {
        await using var cluster = await TestCluster1Async($"akkakv.http.admin-token = {Token}");
        var http = cluster.Http;
        foreach (var path in new[] { "/cluster/config", "/cluster/ring", "/cluster/akka", "/cluster/repair", "/cluster/explain?key=a", "/CLUSTER/status", "/cluster/exchanges" })
        {
            Assert.Equal(HttpStatusCode.Unauthorized, (await http.GetAsync(path)).Status);
            Assert.Equal(HttpStatusCode.Unauthorized, (await http.GetAsync(path, ("Authorization", "Bearer a-token-of-a-tesT"))).Status);
            Assert.Equal(HttpStatusCode.Unauthorized, (await http.GetAsync(path, ("Authorization", $"Basic {Token}"))).Status);
            Assert.NotEqual(HttpStatusCode.Unauthorized, (await http.GetAsync(path, ("Authorization", $"Bearer {Token}"))).Status);
        }

        Assert.Equal(HttpStatusCode.Unauthorized, (await http.PostAsync("/cluster/akka:down-unreachable", "")).Status);
        Assert.Equal(HttpStatusCode.OK, (await http.GetAsync("/cluster/status", ("Authorization", $"Bearer {Token}"))).Status);
        Assert.Equal(HttpStatusCode.OK, (await http.GetAsync("/cluster/status", ("Authorization", $"Bearer \"{Token}\""))).Status);
        Assert.Equal(HttpStatusCode.NoContent, (await http.PutAsync("/kv/a", "1")).Status);
        Assert.Equal(HttpStatusCode.OK, (await http.GetAsync("/kv/a")).Status);
        Assert.Equal(HttpStatusCode.OK, (await http.GetAsync("/health/live")).Status);
        Assert.Equal(HttpStatusCode.OK, (await http.GetAsync("/health/ready")).Status);
        Assert.Equal(HttpStatusCode.OK, (await http.GetAsync("/metrics")).Status);
    }

    [Fact]
    public async Task Viewer_token_should_open_every_route_that_reads_and_none_that_changes()
    {
        await using var cluster = await TestCluster1Async($"akkakv.http {{ admin-token = {Token}, viewer-token = {ViewerToken} }}");
        var (http, viewer, admin) = (cluster.Http, ("Authorization", $"Bearer {ViewerToken}"), ("Authorization", $"Bearer {Token}"));
        var (reads, changes) = Routes(cluster[0].Running.Settings);
        Assert.All([reads.Count, changes.Count], count => Assert.NotEqual(0, count));
        foreach (var path in reads)
        {
            Assert.Equal(HttpStatusCode.Unauthorized, (await http.HeadAsync(path)).Status);
            var status = (await http.HeadAsync(path, viewer)).Status;
            Assert.NotEqual(HttpStatusCode.Unauthorized, status);
            // Backups, restores and lists of keys need an administrator for every method.
            var needsAdmin = path.StartsWith("/cluster/backup", StringComparison.Ordinal) || path is "/cluster/restore" or "/cluster/affected-keys";
            Assert.Equal((path, needsAdmin), (path, status == HttpStatusCode.Forbidden));
        }

        foreach (var path in changes)
        {
            Assert.Equal(HttpStatusCode.Unauthorized, (await http.PostAsync(path, "")).Status);
            var refused = await http.PostAsync(path, "", viewer);
            Assert.Equal((HttpStatusCode.Forbidden, "Forbidden"), (refused.Status, refused.Error));
            Assert.EndsWith("the viewer token is read-only. Send the admin token.", refused.Message, StringComparison.Ordinal);
            Assert.True(refused.Json.GetProperty("needsToken").GetBoolean());
        }

        Assert.Equal("viewer", (await http.GetAsync("/cluster/status", viewer)).Json.GetProperty("access").GetString());
        Assert.Equal("admin", (await http.GetAsync("/cluster/status", admin)).Json.GetProperty("access").GetString());
        Assert.Equal(HttpStatusCode.OK, (await http.PostAsync("/cluster/moves:pause", "", admin)).Status);
    }

    [Fact]
    public async Task Without_an_admin_token_local_callers_should_make_changes_unless_they_send_the_viewer_token()
    {
        await using var cluster = await TestCluster1Async($"akkakv.http.viewer-token = {ViewerToken}");
        var http = cluster.Http;
        Assert.Equal("admin", (await http.GetAsync("/cluster/status")).Json.GetProperty("access").GetString());
        Assert.Equal(HttpStatusCode.OK, (await http.PostAsync("/cluster/moves:pause", "")).Status);
        var refused = await http.PostAsync("/cluster/moves:pause", "", ("Authorization", $"Bearer {ViewerToken}"));
        Assert.Equal(HttpStatusCode.Forbidden, refused.Status);
        Assert.Contains("set akkakv.http.admin-token on the nodes", refused.Message, StringComparison.Ordinal);
        Assert.False(refused.Json.GetProperty("needsToken").GetBoolean());
    }

    /// <summary>The read-only and the mutating routes under /cluster.</summary>
    private static (List<string> Reads, List<string> Changes) Routes(NodeSettings settings)
    {
        var builder = WebApplication.CreateSlimBuilder();
        builder.Services.AddAkkaKv(settings);
        var app = builder.Build();
        app.MapAkkaKv();
        var routes = ((IEndpointRouteBuilder)app).DataSources.SelectMany(source => source.Endpoints).OfType<RouteEndpoint>()
            .Where(route => route.RoutePattern.RawText!.Contains("cluster", StringComparison.OrdinalIgnoreCase))
            .ToLookup(
                route => route.Metadata.GetMetadata<IHttpMethodMetadata>()!.HttpMethods.Contains(HttpMethods.Get), route => route.RoutePattern.RawText!);
        return ([.. routes[true]], [.. routes[false]]);
    }

    private static async Task<TestCluster> TestCluster1Async(string hocon)
    {
        var cluster = new TestCluster(1, Lone + hocon);
        await cluster[0].StartAndServeAsync();
        return cluster;
    }
}
