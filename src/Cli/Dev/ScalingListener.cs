using System.Globalization;
using System.Net;
using System.Security.Cryptography;
using System.Text;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace AkkaKv.Cli;

/// <summary>
/// The HTTP server through which the autoscaler of a local cluster adds and removes nodes: <c>GET /nodes</c> and
/// <c>PUT /nodes?from=3&amp;to=4&amp;reason=...</c>. It listens on the loopback interface, and requires a token.
/// </summary>
internal sealed class ScalingListener : IAsyncDisposable
{
    private const int TokenBytes = 24;

    private readonly WebApplication _app;
    private readonly byte[] _expected;

    private ScalingListener(WebApplication app)
    {
        _app = app;
        Token = Convert.ToHexStringLower(RandomNumberGenerator.GetBytes(TokenBytes));
        _expected = Encoding.UTF8.GetBytes($"Bearer {Token}");
    }

    public Uri Address { get; private set; } = null!;

    public string Token { get; }

    /// <summary>The cluster to change; null until it has started.</summary>
    public DevCluster? Cluster { get; set; }

    public static async Task<ScalingListener> OpenAsync()
    {
        var builder = WebApplication.CreateSlimBuilder(new WebApplicationOptions { Args = [], ContentRootPath = AppContext.BaseDirectory });
        builder.Logging.ClearProviders();
        builder.WebHost.ConfigureKestrel(kestrel => kestrel.Listen(IPAddress.Loopback, 0));
        builder.Services.AddSingleton<IHostLifetime, ManualLifetime>();
        var listener = new ScalingListener(builder.Build());
        listener._app.Run(listener.HandleAsync);
        await listener._app.StartAsync();
        listener.Address = new Uri(listener._app.Urls.Single());
        return listener;
    }

    public ValueTask DisposeAsync() => _app.DisposeAsync();

    private async Task HandleAsync(HttpContext http)
    {
        var shown = Encoding.UTF8.GetBytes(http.Request.Headers.Authorization.ToString());
        if (!CryptographicOperations.FixedTimeEquals(shown, _expected))
        {
            http.Response.StatusCode = StatusCodes.Status401Unauthorized;
            return;
        }

        if (http.Request.Path != "/nodes" || Cluster is not { } cluster)
        {
            http.Response.StatusCode = StatusCodes.Status404NotFound;
            return;
        }

        if (HttpMethods.IsPut(http.Request.Method))
        {
            var query = http.Request.Query;
            if (!int.TryParse(query["from"], NumberStyles.None, CultureInfo.InvariantCulture, out var from)
                || !int.TryParse(query["to"], NumberStyles.None, CultureInfo.InvariantCulture, out var to))
            {
                http.Response.StatusCode = StatusCodes.Status400BadRequest;
                return;
            }

            try
            {
                await cluster.ChangeAsync(from, to, query["reason"].ToString());
            }
            catch (CliException refused)
            {
                http.Response.StatusCode = StatusCodes.Status409Conflict;
                await http.Response.WriteAsync(refused.Message);
                return;
            }
        }

        http.Response.ContentType = "application/json";
        await http.Response.WriteAsync(string.Create(CultureInfo.InvariantCulture, $$"""{"nodes":{{cluster.Count}}}"""));
    }

    /// <summary>Leaves Ctrl-C to the command; by default, the web host would handle it too.</summary>
    private sealed class ManualLifetime : IHostLifetime
    {
        public Task WaitForStartAsync(CancellationToken cancellationToken) => Task.CompletedTask;

        public Task StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;
    }
}
