using System.Globalization;
using System.Net;

namespace AkkaKv.Benchmarks;

/// <summary>
/// A single Garnet node, accessed through the Redis protocol. Each write reaches the log file before the response, bypassing the page cache
/// but without an fsync. It survives a process crash but not a power loss.
/// </summary>
internal sealed class GarnetServers : ServerGroup
{
    public const string Program = "garnet-server";

    private readonly int _port = FreePorts(1)[0];

    private GarnetServers()
    {
    }

    public IReadOnlyList<IPEndPoint> Addresses => [new(IPAddress.Loopback, _port)];

    public static Task<ServerGroup> StartAsync(string folder, CancellationToken stop)
    {
        var group = new GarnetServers();
        return StartedAsync(group, () => group.StartNodeAsync(folder, stop));
    }

    private async Task StartNodeAsync(string folder, CancellationToken stop)
    {
        var node = ServerProcess.Start(
            Program, Program, folder,
            [
                "--port", _port.ToString(CultureInfo.InvariantCulture), "--bind", "127.0.0.1", "--device-type", "RandomAccess", "--checkpointdir", folder,
                "--aof", "--aof-commit-freq", "0", "--aof-commit-wait",
            ]);
        Add(node);
        await node.WaitForLineAsync("Ready to accept connections", StartLimit, stop);
    }
}
