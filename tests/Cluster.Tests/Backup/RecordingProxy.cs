using System.Collections.Concurrent;
using System.Globalization;
using System.Net;
using AkkaKv.Node;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;

namespace AkkaKv.Cli.Tests;

/// <summary>Passes a command's requests to a node, and counts their bytes.</summary>
/// <param name="node">The node's URL.</param>
internal sealed class RecordingProxy(string node) : IAsyncDisposable
{
    private static readonly HttpClient Client = new(new SocketsHttpHandler { UseProxy = false });

    private readonly ConcurrentQueue<(string Step, int Sent, int Received)> _requests = new();
    private WebApplication? _application;

    /// <summary>Runs before a request is passed on.</summary>
    public Func<HttpRequest, Task> Before { get; set; } = _ => Task.CompletedTask;

    /// <summary>Selects the requests that fail without reaching the node.</summary>
    public Func<HttpRequest, bool> Rejects { get; init; } = _ => false;

    /// <summary>The ranges that the node has exported.</summary>
    public ConcurrentQueue<(ulong First, ulong Last)> ExportedRanges { get; } = new();

    /// <summary>The size of the request bodies of a step, such as <c>chunk</c>.</summary>
    public long BytesSent(string step) => _requests.Where(request => request.Step == step).Sum(request => (long)request.Sent);

    public long BytesReceived(string step) => _requests.Where(request => request.Step == step).Sum(request => (long)request.Received);

    /// <summary>Returns the proxy's URL.</summary>
    public async Task<string> StartAsync()
    {
        var builder = WebApplication.CreateEmptyBuilder(new WebApplicationOptions());
        builder.WebHost.UseKestrelCore().ConfigureKestrel(kestrel => kestrel.Listen(IPAddress.Loopback, 0));
        _application = builder.Build();
        _application.Run(HandleAsync);
        await _application.StartAsync();
        return _application.Urls.Single();
    }

    public ValueTask DisposeAsync() => _application?.DisposeAsync() ?? ValueTask.CompletedTask;

    private async Task HandleAsync(HttpContext http)
    {
        FakeServer.EchoClusterHeader(http);
        var request = http.Request;
        using var body = new MemoryStream();
        await request.Body.CopyToAsync(body);
        await Before(request);
        if (Rejects(request))
        {
            http.Response.StatusCode = StatusCodes.Status409Conflict;
            await http.Response.WriteAsync("""{"error":"Injected","message":"Injected failure."}""");
            return;
        }

        using var message = new HttpRequestMessage(new HttpMethod(request.Method), $"{node}{request.Path.Value}{request.QueryString}");
        message.Content = new ByteArrayContent(body.ToArray());
        using var response = await Client.SendAsync(message);
        var content = await response.Content.ReadAsByteArrayAsync();
        var step = request.Path.Value!.Split(':')[^1];
        _requests.Enqueue((step, (int)body.Length, content.Length));
        if (step == "changes" && response.IsSuccessStatusCode)
        {
            var first = ulong.Parse(request.Query["first"]!, CultureInfo.InvariantCulture);
            ExportedRanges.Enqueue((first, ExportedRange.Read(content).Last));
        }

        http.Response.StatusCode = (int)response.StatusCode;
        await http.Response.Body.WriteAsync(content);
    }
}
