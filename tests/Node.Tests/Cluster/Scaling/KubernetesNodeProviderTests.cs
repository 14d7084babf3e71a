using System.Net;
using System.Text.Json;
using System.Text.Json.Nodes;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Logging;

namespace AkkaKv.Node.Tests;

/// <summary>Scales a StatefulSet on a mock API server.</summary>
public sealed class KubernetesNodeProviderTests
{
    [Fact]
    public async Task Provider_should_read_and_write_the_scale_of_its_statefulset()
    {
        await using var server = await ApiServer.StartAsync(replicas: 3);
        using var provider = server.Provider();
        Assert.Equal("akkakv-3", provider.Names.Of(3));
        Assert.Equal(3, await provider.CountAsync(CancellationToken.None));
        await provider.ChangeAsync(3, 4, "load", CancellationToken.None);
        Assert.Equal(4, await provider.CountAsync(CancellationToken.None));
        Assert.Equal(["GET", "GET", "PUT", "GET"], server.Seen.Select(seen => seen.Method));
        Assert.All(server.Seen, seen => Assert.Equal("/apis/apps/v1/namespaces/data/statefulsets/akkakv/scale", seen.Path));
    }

    [Fact]
    public async Task Provider_should_yield_to_a_concurrent_change()
    {
        await using var server = await ApiServer.StartAsync(replicas: 5);
        using var provider = server.Provider();
        var stale = await Assert.ThrowsAsync<NodeProviderException>(() => provider.ChangeAsync(3, 4, "load", CancellationToken.None));
        Assert.Contains("now has 5 replicas instead of 3", stale.Message, StringComparison.Ordinal);
        server.ChangesBehindReads = true;
        var conflict = await Assert.ThrowsAsync<NodeProviderException>(() => provider.ChangeAsync(5, 6, "load", CancellationToken.None));
        Assert.Contains("at the same time", conflict.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Bootstrap_should_scale_under_its_own_name_and_yield_to_a_concurrent_change()
    {
        await using var server = await ApiServer.StartAsync(replicas: 1);
        using var provider = server.Provider();
        server.ChangesBehindReads = true;
        Assert.False(await provider.BootstrapAsync(5, hasRing: true, CancellationToken.None));
        server.ChangesBehindReads = false;
        Assert.True(await provider.BootstrapAsync(5, hasRing: true, CancellationToken.None));
        Assert.Equal((5, Bootstrap.FieldManager), (await provider.CountAsync(CancellationToken.None), server.FieldManager));
    }

    [Fact]
    public async Task Bootstrap_should_neither_lower_the_count_nor_undo_a_scale_down()
    {
        await using var server = await ApiServer.StartAsync(replicas: 2);
        using var provider = server.Provider();
        Assert.False(await provider.BootstrapAsync(1, hasRing: true, CancellationToken.None));
        var kept = await Assert.ThrowsAsync<NodeProviderException>(() => provider.BootstrapAsync(3, hasRing: true, CancellationToken.None));
        Assert.Contains("kubectl -n data scale statefulset/akkakv --replicas=3", kept.Message, StringComparison.Ordinal);
        Assert.Equal(2, await provider.CountAsync(CancellationToken.None));
    }

    [Theory]
    [InlineData(HttpStatusCode.NotFound, "no StatefulSet 'akkakv' in namespace 'data'")]
    [InlineData(HttpStatusCode.Forbidden, "denied access")]
    [InlineData(HttpStatusCode.InternalServerError, "returned 500")]
    public async Task Provider_should_report_api_server_errors(HttpStatusCode status, string text)
    {
        await using var server = await ApiServer.StartAsync(replicas: 3);
        server.Refusal = status;
        using var provider = server.Provider();
        var refused = await Assert.ThrowsAsync<NodeProviderException>(() => provider.CountAsync(CancellationToken.None));
        Assert.Contains(text, refused.Message, StringComparison.Ordinal);
    }

    /// <summary>A mock Kubernetes API server with a single StatefulSet.</summary>
    private sealed class ApiServer : IAsyncDisposable
    {
        private readonly WebApplication _app;
        private int _replicas;
        private int _version = 1;

        private ApiServer(WebApplication app, int replicas) => (_app, _replicas) = (app, replicas);

        public List<(string Method, string Path)> Seen { get; } = [];

        public HttpStatusCode? Refusal { get; set; }

        /// <summary>The name that the latest update has given for its client.</summary>
        public string FieldManager { get; private set; } = "";

        /// <summary>True to simulate a concurrent update after every read.</summary>
        public bool ChangesBehindReads { get; set; }

        public static async Task<ApiServer> StartAsync(int replicas)
        {
            var builder = WebApplication.CreateSlimBuilder();
            builder.Logging.ClearProviders();
            builder.WebHost.ConfigureKestrel(kestrel => kestrel.Listen(IPAddress.Loopback, 0));
            var server = new ApiServer(builder.Build(), replicas);
            server._app.Run(server.HandleAsync);
            await server._app.StartAsync();
            return server;
        }

        public KubernetesNodeProvider Provider() => new(new KubernetesProviderSettings("data", "akkakv", _app.Urls.Single()));

        public ValueTask DisposeAsync() => _app.DisposeAsync();

        private async Task HandleAsync(HttpContext http)
        {
            Seen.Add((http.Request.Method, http.Request.Path));
            if (Refusal is { } refusal)
            {
                http.Response.StatusCode = (int)refusal;
                return;
            }

            if (HttpMethods.IsPut(http.Request.Method))
            {
                var wished = (await JsonNode.ParseAsync(http.Request.Body))!;
                if (wished["metadata"]!["resourceVersion"]!.GetValue<string>() != $"{_version}")
                {
                    http.Response.StatusCode = StatusCodes.Status409Conflict;
                    return;
                }

                _replicas = wished["spec"]!["replicas"]!.GetValue<int>();
                FieldManager = http.Request.Query["fieldManager"].ToString();
                _version++;
            }

            http.Response.ContentType = "application/json";
            await http.Response.WriteAsync(JsonSerializer.Serialize(new
            {
                kind = "Scale",
                apiVersion = "autoscaling/v1",
                metadata = new { name = "akkakv", @namespace = "data", resourceVersion = $"{_version}" },
                spec = new { replicas = _replicas },
                status = new { replicas = _replicas },
            }));
            if (ChangesBehindReads) _version++;
        }
    }
}
