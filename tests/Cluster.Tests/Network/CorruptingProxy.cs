using System.Net;
using System.Net.Sockets;

namespace AkkaKv.Cluster.Tests;

/// <summary>Forwards connections to a lane port on loopback, and flips one bit in the first row stream that gets far enough.</summary>
internal sealed class CorruptingProxy : IDisposable
{
    private const int Offset = 50_000;

    private readonly TcpListener _listener = new(IPAddress.Loopback, 0);
    private int _hasCorrupted;

    public CorruptingProxy(int target)
    {
        Target = target;
        _listener.Start();
        _ = AcceptAsync();
    }

    public int Target { get; }

    public int Port => ((IPEndPoint)_listener.LocalEndpoint).Port;

    public void Dispose() => _listener.Dispose();

    private async Task AcceptAsync()
    {
        while (true) _ = ForwardAsync(await _listener.AcceptTcpClientAsync());
    }

    private async Task ForwardAsync(TcpClient accepted)
    {
        using var client = accepted;
        using var node = new TcpClient { NoDelay = true };
        client.NoDelay = true;
        await node.ConnectAsync(IPAddress.Loopback, Target);
        await Task.WhenAny(client.GetStream().CopyToAsync(node.GetStream()), RespondAsync(node.GetStream(), client.GetStream()));
    }

    private async Task RespondAsync(NetworkStream node, NetworkStream client)
    {
        var buffer = new byte[64 * 1024];
        var (position, isLane) = (0L, false);
        while (await node.ReadAsync(buffer) is > 0 and var count)
        {
            // A node starts a lane connection with "AKL1", and a stream connection with a frame.
            if (position == 0) isLane = buffer[0] == 'A';
            if (!isLane && position <= Offset && Offset < position + count && Interlocked.Exchange(ref _hasCorrupted, 1) == 0)
                buffer[Offset - position] ^= 1;
            position += count;
            await client.WriteAsync(buffer.AsMemory(0, count));
        }
    }
}
