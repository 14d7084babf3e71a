using System.Net.Sockets;
using System.Text;

namespace AkkaKv.Node.Tests;

/// <summary>Invalid input for a listener: random bytes, truncated messages and incorrect lengths.</summary>
internal static class Garbage
{
    private const int Connections = 20;

    /// <summary>Sends the input to each port and waits until the listener has closed the connection or read everything.</summary>
    public static async Task SendAsync(Random random, IReadOnlyList<int> ports)
    {
        foreach (var port in ports)
        {
            for (var connection = 0; connection < Connections; connection++)
            {
                using var client = new TcpClient();
                await client.ConnectAsync("127.0.0.1", port);
                try
                {
                    await client.GetStream().WriteAsync(Some(random, connection));
                    client.Client.Shutdown(SocketShutdown.Send);
                    using var limit = new CancellationTokenSource(TimeSpan.FromSeconds(10));
                    var ignored = new byte[4096];
                    while (await client.GetStream().ReadAsync(ignored, limit.Token) > 0)
                    {
                        // The response is irrelevant.
                    }
                }
                catch (Exception e) when (e is IOException or SocketException or OperationCanceledException or InvalidOperationException)
                {
                    // The listener closed the connection or is waiting for more input. Both are acceptable.
                }
            }
        }
    }

    private static byte[] Some(Random random, int which)
    {
        var noise = new byte[random.Next(1, 8192)];
        random.NextBytes(noise);
        return (which % 5) switch
        {
            // Akka frames start with a little-endian length. Send a huge one and a negative one.
            0 => [0xff, 0xff, 0xff, 0x7f, .. noise],
            1 => [0xff, 0xff, 0xff, 0xff, .. noise],
            // A frame with a valid length and an invalid payload.
            2 => [.. BitConverter.GetBytes(noise.Length), .. noise],
            // The beginning of a TLS handshake, or of a request.
            3 => [0x16, 0x03, 0x01, 0x02, 0x00, .. noise],
            _ => [.. Encoding.ASCII.GetBytes("PUT /kv/a HTTP/1.1\r\nHost: x\r\nContent-Length: 99999999999999\r\n\r\n"), .. noise],
        };
    }
}
