using System.Net;
using System.Text;

namespace AkkaKv.Benchmarks;

/// <summary>Takes the place of <c>akkakv dev --autoscale</c>: tells the autoscaler the node count, and receives its request to grow.</summary>
internal sealed class ScaleProvider : IDisposable
{
    private readonly HttpListener _listener = new();
    private volatile int _nodes;
    private volatile bool _isNodeRequested;

    public ScaleProvider(int port)
    {
        _listener.Prefixes.Add($"http://127.0.0.1:{port}/");
        _listener.Start();
        _ = ServeAsync();
    }

    /// <summary>Settings under which a few seconds of load add one node.</summary>
    public string Settings => $$"""
        autoscale {
          mode = on, provider = local, most = 4, grow-after = 2s, cool-down = 1s
          requests-per-second { high = 100, low = 10 }
          local { url = "{{_listener.Prefixes.Single()}}", token = benchmark }
        }
        """;

    public bool IsNodeRequested => _isNodeRequested;

    /// <summary>Lets the autoscaler proceed. It is on hold at first, and again once it has requested a node.</summary>
    public void Report(int nodes) => _nodes = nodes;

    public void Dispose() => _listener.Close();

    private async Task ServeAsync()
    {
        while (_listener.IsListening)
        {
            var call = await _listener.GetContextAsync();
            var nodes = _nodes;
            if (call.Request.HttpMethod == "PUT")
                (_nodes, _isNodeRequested) = (0, true);
            call.Response.StatusCode = (int)(nodes == 0 ? HttpStatusCode.ServiceUnavailable : HttpStatusCode.OK);
            call.Response.Close(Encoding.UTF8.GetBytes($$"""{"nodes":{{nodes}}}"""), willBlock: false);
        }
    }
}
