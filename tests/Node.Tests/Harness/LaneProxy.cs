using System.Collections.Concurrent;
using System.Net;
using System.Net.Sockets;

namespace AkkaKv.Node.Tests;

/// <summary>Forwards loopback connections to a node's lane port, and can fail each one. They are numbered from 0 as they arrive.</summary>
internal sealed class LaneProxy : IDisposable
{
    private readonly TcpListener _listener;
    private readonly ConcurrentDictionary<int, TcpClient> _sources = new();
    private volatile int _silent = -1;
    private volatile bool _areAllSilent;

    public LaneProxy()
    {
        _listener = new TcpListener(IPAddress.Loopback, Port);
        _listener.Start();
        _ = AcceptAsync();
    }

    public int Port { get; } = LoopbackPorts.Reserve();

    public int TargetPort { get; } = LoopbackPorts.Reserve();

    /// <summary>Later connections are closed at once.</summary>
    public int ConnectionLimit { get; set; } = int.MaxValue;

    public int AcceptedCount => _sources.Count;

    public void Break(int connection) => _sources[connection].Dispose();

    /// <summary>Keeps a connection open, but drops its bytes in both directions.</summary>
    public void Silence(int connection) => _silent = connection;

    public void SilenceAll() => _areAllSilent = true;

    public void Dispose()
    {
        _listener.Dispose();
        foreach (var source in _sources.Values) source.Dispose();
    }

    private async Task AcceptAsync()
    {
        for (var connection = 0; ; connection++)
        {
            _sources[connection] = await _listener.AcceptTcpClientAsync();
            _ = ForwardAsync(connection);
        }
    }

    private async Task ForwardAsync(int connection)
    {
        using var source = _sources[connection];
        if (connection >= ConnectionLimit) return;
        using var target = new TcpClient();
        await target.ConnectAsync(IPAddress.Loopback, TargetPort);
        await Task.WhenAny(CopyAsync(connection, source.GetStream(), target.GetStream()), CopyAsync(connection, target.GetStream(), source.GetStream()));
    }

    private async Task CopyAsync(int connection, Stream source, Stream target)
    {
        var buffer = new byte[16 * 1024];
        while (await source.ReadAsync(buffer) is > 0 and var count)
        {
            if (connection != _silent && !_areAllSilent) await target.WriteAsync(buffer.AsMemory(0, count));
        }
    }
}
