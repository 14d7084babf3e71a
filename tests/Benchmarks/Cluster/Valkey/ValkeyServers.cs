using System.Globalization;
using System.Net;
using AkkaKv.Testing;

namespace AkkaKv.Benchmarks;

/// <summary>One primary with two replicas. Each process fsyncs its append-only file after every batch of writes.</summary>
internal sealed class ValkeyServers : ServerGroup
{
    public const string Program = "valkey-server";
    public const int Replicas = 2;

    private readonly int _firstPort = LoopbackPorts.Reserve(1 + Replicas);

    private ValkeyServers()
    {
    }

    public IPEndPoint Primary => new(IPAddress.Loopback, _firstPort);

    public static Task<ServerGroup> StartAsync(string folder, CancellationToken stop)
    {
        var group = new ValkeyServers();
        return StartedAsync(group, () => group.StartProcessesAsync(folder, stop));
    }

    private async Task StartProcessesAsync(string folder, CancellationToken stop)
    {
        await Start(folder, _firstPort, []).WaitForLineAsync("Ready to accept connections", StartLimit, stop);
        for (var replica = 1; replica <= Replicas; replica++)
            Start(folder, _firstPort + replica, ["--replicaof", "127.0.0.1", Text(_firstPort)]);

        using var connection = new PlainConnection(Primary);
        await WaitAsync(IsReplicatedAsync, "both replicas to sync a write", stop);

        async Task<bool> IsReplicatedAsync()
        {
            ValkeyCommands.WriteSet(connection.Request, "ready"u8, "1"u8);
            ValkeyCommands.WriteWait(connection.Request, Replicas, timeoutMilliseconds: 200);
            return (await connection.ExchangeAsync(received => ValkeyCommands.Parse(received, sets: 1, Replicas))).Failure is null;
        }
    }

    private ServerProcess Start(string folder, int port, string[] role)
    {
        var process = ServerProcess.Start(
            $"{Program} {Text(port)}",
            Program,
            Path.Combine(folder, Text(port)),
            [
                "--port", Text(port), "--bind", "127.0.0.1", "--appendonly", "yes", "--appendfsync", "always", "--save", "",
                "--repl-diskless-sync-delay", "0", .. role,
            ]);
        Add(process);
        return process;
    }

    private static string Text(int number) => number.ToString(CultureInfo.InvariantCulture);
}
