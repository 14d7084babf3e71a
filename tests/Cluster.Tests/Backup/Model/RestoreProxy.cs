using System.Net;
using System.Text;
using AkkaKv.Node;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;

namespace AkkaKv.Cli.Tests;

/// <summary>Passes one restore command's requests to a node, and injects a fault. No request outlives the proxy.</summary>
/// <param name="node">The node's URL.</param>
/// <param name="fault">Counts only the requests that store chunks or the state, and not those that the node asks to retry.</param>
internal sealed class RestoreProxy(string node, Fault fault) : IAsyncDisposable
{
    private static readonly HttpClient Client = new(new SocketsHttpHandler { UseProxy = false });

    /// <summary>Requests are passed on one at a time.</summary>
    private readonly SemaphoreSlim _turn = new(1);

    private WebApplication? _application;
    private RestoreResponse _before = new();
    private int _retries;
    private bool _isClosed;

    public BackupBug Bug { get; init; }

    /// <summary>The number of requests that the node has asked to retry.</summary>
    public int Retried { get; private set; }

    /// <summary>Returns the proxy's URL.</summary>
    public async Task<string> StartAsync()
    {
        _before = ApiJson.Deserialize<RestoreResponse>(await Client.GetByteArrayAsync($"{node}/cluster/restore"));
        var builder = WebApplication.CreateEmptyBuilder(new WebApplicationOptions());
        builder.WebHost.UseKestrelCore().ConfigureKestrel(kestrel => kestrel.Listen(IPAddress.Loopback, 0));
        _application = builder.Build();
        _application.Run(HandleAsync);
        await _application.StartAsync();
        return _application.Urls.Single();
    }

    public async ValueTask DisposeAsync()
    {
        await _turn.WaitAsync();
        _isClosed = true;
        _turn.Release();
        if (_application is not null) await _application.DisposeAsync();
    }

    private async Task HandleAsync(HttpContext http)
    {
        FakeServer.EchoClusterHeader(http);
        using var body = new MemoryStream();
        await http.Request.Body.CopyToAsync(body);
        await _turn.WaitAsync();
        try
        {
            var step = http.Request.Path.Value!.Split(':')[^1];
            var isCounted = step is "begin" or "chunk" or "checkpoint" or "finish" && (_retries == 0 || _retries-- == 0);
            var (runs, fails) = _isClosed ? (false, true) : isCounted ? fault.Next() : (true, false);
            var (status, response) = runs ? await RespondAsync(http.Request, step, body.ToArray()) : default;
            if (fails) (status, response) = (HttpStatusCode.Conflict, """{"error":"Injected","message":"Injected failure."}"""u8.ToArray());
            if (status == HttpStatusCode.ServiceUnavailable) (_retries, Retried) = (_retries + 1, Retried + 1);
            http.Response.StatusCode = (int)status;
            await http.Response.Body.WriteAsync(response);
        }
        finally
        {
            _turn.Release();
        }
    }

    private async Task<(HttpStatusCode, byte[])> RespondAsync(HttpRequest request, string step, byte[] body)
    {
        if (step is "check" or "begin" or "finish" && ApiJson.Deserialize<RestoreBody>(body) is var restore
            && _before.State == RestoreResponse.Running && _before.BackupId == restore.BackupId && _before.Overwrite == restore.Overwrite
            && _before.Prefix == Encoding.UTF8.GetString(Convert.FromBase64String(restore.Prefix64)))
        {
            if (step != "finish" && Bug == BackupBug.ResumesRestore)
                return (HttpStatusCode.OK, ApiJson.Serialize(_before with { IsRepeat = true }));
            if (Bug == BackupBug.RepeatOverwrites) body = ApiJson.Serialize(restore with { Overwrite = true, SkipExisting = false });
        }

        using var message = new HttpRequestMessage(new HttpMethod(request.Method), $"{node}{request.Path.Value}{request.QueryString}");
        message.Content = new ByteArrayContent(body);
        using var response = await Client.SendAsync(message);
        return (response.StatusCode, await response.Content.ReadAsByteArrayAsync());
    }
}
