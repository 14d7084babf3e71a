using System.Diagnostics;
using System.Net;
using System.Net.Sockets;

namespace AkkaKv.Cluster.Tests;

/// <summary>The machine's raw disk and network throughput, in MB/s.</summary>
internal static class PlainSpeed
{
    private const int BlockBytes = 1 << 20;

    /// <summary>Writes a file sequentially and waits until it is durable.</summary>
    public static async Task<double> OfDiskAsync(string path, long bytes)
    {
        var block = new byte[BlockBytes];
        Random.Shared.NextBytes(block);
        var begun = Stopwatch.GetTimestamp();
        await using (var file = new FileStream(path, FileMode.Create, FileAccess.Write, FileShare.None, bufferSize: 0))
        {
            for (var written = 0L; written < bytes; written += BlockBytes) await file.WriteAsync(block);
            file.Flush(flushToDisk: true);
        }

        var speed = Of(bytes, begun);
        File.Delete(path);
        return speed;
    }

    /// <summary>Sends data over one loopback connection.</summary>
    public static async Task<double> OfLoopbackAsync(long bytes)
    {
        using var listener = new TcpListener(IPAddress.Loopback, 0);
        listener.Start();
        using var sender = new TcpClient();
        await sender.ConnectAsync((IPEndPoint)listener.LocalEndpoint);
        using var receiver = await listener.AcceptTcpClientAsync();
        var begun = Stopwatch.GetTimestamp();
        var sending = Task.Run(async () =>
        {
            var block = new byte[BlockBytes];
            for (var sent = 0L; sent < bytes; sent += BlockBytes) await sender.GetStream().WriteAsync(block);
            sender.Client.Shutdown(SocketShutdown.Send);
        });
        var buffer = new byte[BlockBytes];
        while (await receiver.GetStream().ReadAsync(buffer) > 0)
        {
            // Only the time counts.
        }

        await sending;
        return Of(bytes, begun);
    }

    private static double Of(long bytes, long begun) => bytes / 1e6 / Stopwatch.GetElapsedTime(begun).TotalSeconds;
}
