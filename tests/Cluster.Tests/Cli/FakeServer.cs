using System.Collections.Concurrent;
using System.Net;
using System.Text;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace AkkaKv.Cli.Tests;

/// <summary>
/// A fake node that serves a dictionary over HTTP on a free loopback port. Several instances can share one dictionary. Tests can script its
/// responses and inspect the requests that it received.
/// </summary>
internal sealed class FakeServer : IAsyncDisposable
{
    public const string ClusterHeader = "X-AkkaKv-Cluster-Id";

    private readonly WebApplication _app;
    private int _clusterQueries;

    private FakeServer(WebApplication app, FakeStore store)
    {
        _app = app;
        Store = store;
    }

    public FakeStore Store { get; }

    public Uri Address { get; private set; } = null!;

    /// <summary>The response to the CLI's question which cluster this is. That request is neither recorded nor scripted.</summary>
    public Guid ClusterId { get; set; } = new("11111111-1111-1111-1111-111111111111");

    /// <summary>How often the CLI has asked that question.</summary>
    public int ClusterQueries => _clusterQueries;

    /// <summary>False to respond like a release before 0.5.0.</summary>
    public bool SendsClusterHeader { get; set; } = true;

    public ConcurrentQueue<SeenRequest> Seen { get; } = new();

    /// <summary>Handles a request instead of the store by returning true.</summary>
    public Func<SeenRequest, HttpContext, Task<bool>> Script { get; set; } = (_, _) => Task.FromResult(false);

    public static async Task<FakeServer> OpenAsync(FakeStore? store = null, Action<ListenOptions>? listen = null)
    {
        var builder = WebApplication.CreateSlimBuilder();
        builder.Logging.ClearProviders();
        builder.WebHost.ConfigureKestrel(kestrel => kestrel.Listen(IPAddress.Loopback, 0, options => listen?.Invoke(options)));
        builder.Services.AddSingleton<IHostLifetime, NoLifetime>();
        var server = new FakeServer(builder.Build(), store ?? new FakeStore());
        server._app.Run(server.HandleAsync);
        await server._app.StartAsync();
        server.Address = new Uri(server._app.Urls.Single());
        return server;
    }

    /// <summary>An address with no listener.</summary>
    public static async Task<Uri> ClosedAsync()
    {
        await using var server = await OpenAsync();
        return server.Address;
    }

    /// <summary>Applies one scripted failure to each of the first requests. Later requests reach the store.</summary>
    public void FailFirst(params Func<HttpContext, Task>[] failures)
    {
        var left = new ConcurrentQueue<Func<HttpContext, Task>>(failures);
        Script = async (_, context) =>
        {
            if (!left.TryDequeue(out var fail))
                return false;
            await fail(context);
            return true;
        };
    }

    /// <summary>Without this header, the CLI takes a server for a release before 0.5.0.</summary>
    public static void EchoClusterHeader(HttpContext context) => context.Response.Headers[ClusterHeader] = context.Request.Headers[ClusterHeader];

    public static Task Drop(HttpContext context)
    {
        context.Abort();
        return Task.CompletedTask;
    }

    public static Func<HttpContext, Task> Answer(int status, string error, int? retryAfterSeconds = null) => async context =>
    {
        context.Response.StatusCode = status;
        if (retryAfterSeconds is { } seconds)
            context.Response.Headers.RetryAfter = seconds.ToString(System.Globalization.CultureInfo.InvariantCulture);
        await context.Response.WriteAsync($$"""{"error":"{{error}}","message":"{{error}} from the server."}""");
    };

    public async ValueTask DisposeAsync() => await _app.DisposeAsync();

    private async Task HandleAsync(HttpContext context)
    {
        if (SendsClusterHeader) EchoClusterHeader(context);
        if (context.Request.Path.Value!.EndsWith("/lanes", StringComparison.Ordinal) && context.Request.Headers[ClusterHeader] == "*")
        {
            Interlocked.Increment(ref _clusterQueries);
            await context.Response.WriteAsync($$"""{"clusterId":"{{ClusterId}}"}""");
            return;
        }

        using var body = new MemoryStream();
        await context.Request.Body.CopyToAsync(body);
        var request = context.Request;
        var headers = request.Headers.ToDictionary(each => each.Key, each => each.Value.ToString(), StringComparer.OrdinalIgnoreCase);
        var seen = new SeenRequest(request.Method, request.QueryString.Value ?? "", headers, body.ToArray());
        Seen.Enqueue(seen);
        if (!await Script(seen, context))
            await Store.AnswerAsync(seen, context.Response);
    }

    /// <summary>Keeps the host from handling the test process's signals.</summary>
    private sealed class NoLifetime : IHostLifetime
    {
        public Task WaitForStartAsync(CancellationToken cancellationToken) => Task.CompletedTask;

        public Task StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;
    }
}

internal sealed record SeenRequest(string Method, string Query, IReadOnlyDictionary<string, string> Headers, byte[] Body)
{
    public string WriteId => Headers["X-AkkaKv-Write-Id"];

    public string WriteIdWithoutRetry => WriteId.Split(';')[0];

    public string? Parameter(string name) => Query.TrimStart('?').Split('&')
        .Where(part => part.StartsWith(name + "=", StringComparison.Ordinal)).Select(part => part[(name.Length + 1)..]).FirstOrDefault();

    public byte[]? Key => Parameter("key") is { } encoded ? PercentDecode(encoded) : null;

    private static byte[] PercentDecode(string text)
    {
        var bytes = new List<byte>();
        for (var index = 0; index < text.Length; index++)
        {
            if (text[index] == '%')
            {
                bytes.Add(Convert.ToByte(text.Substring(index + 1, 2), 16));
                index += 2;
            }
            else
            {
                bytes.AddRange(Encoding.UTF8.GetBytes([text[index]]));
            }
        }

        return [.. bytes];
    }
}
