using System.Net;
using System.Net.Sockets;

namespace AkkaKv.Cluster.Tests;

/// <summary>Forwards each TCP connection to the next of some loopback ports, like <c>docker -p</c> or a Kubernetes service.</summary>
internal sealed class PortForward : IDisposable
{
    private readonly TcpListener _listener = new(IPAddress.Loopback, 0);

    public PortForward(params int[] targets)
    {
        _listener.Start();
        Address = $"http://{_listener.LocalEndpoint}";
        _ = AcceptAsync(targets);
    }

    public string Address { get; }

    public void Dispose() => _listener.Dispose();

    private async Task AcceptAsync(int[] targets)
    {
        for (var turn = 0; ; turn++) _ = ForwardAsync(await _listener.AcceptTcpClientAsync(), targets[turn % targets.Length]);
    }

    private static async Task ForwardAsync(TcpClient accepted, int port)
    {
        using var source = accepted;
        using var target = new TcpClient { NoDelay = true };
        source.NoDelay = true;
        await target.ConnectAsync(IPAddress.Loopback, port);
        await Task.WhenAny(source.GetStream().CopyToAsync(target.GetStream()), target.GetStream().CopyToAsync(source.GetStream()));
    }
}
