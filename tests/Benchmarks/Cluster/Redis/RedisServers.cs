using System.Diagnostics;
using System.Globalization;
using System.Net;
using AkkaKv.Testing;

namespace AkkaKv.Benchmarks;

/// <summary>
/// Three masters with two replicas each, for three copies of every row. Each process fsyncs its log before responding, but replication is
/// asynchronous, so a write is acknowledged with one durable copy.
/// </summary>
internal sealed class RedisServers : ServerGroup
{
    public const string Server = "redis-server";
    public const string Cli = "redis-cli";

    private const int Masters = 3;
    private const int ReplicasOfMaster = 2;
    private const int Processes = Masters * (1 + ReplicasOfMaster);

    /// <summary>The client ports. Each is followed by the port of the cluster bus.</summary>
    private readonly int[] _ports = [.. Enumerable.Range(0, Processes).Select(_ => LoopbackPorts.Reserve(2))];

    private RedisServers()
    {
    }

    public IReadOnlyList<IPEndPoint> Addresses => [.. _ports.Select(port => new IPEndPoint(IPAddress.Loopback, port))];

    public static Task<ServerGroup> StartAsync(string folder, CancellationToken stop)
    {
        var group = new RedisServers();
        return StartedAsync(group, () => group.StartClusterAsync(folder, stop));
    }

    private async Task StartClusterAsync(string folder, CancellationToken stop)
    {
        foreach (var port in _ports)
            StartServer(folder, Text(port), busPort: Text(port + 1));
        foreach (var port in _ports)
            await WaitAsync(() => SaysAsync(port, "PONG", "ping"), $"redis-server on port {Text(port)} to respond", stop);

        var created = await RunCliAsync(
            ["--cluster", "create", .. _ports.Select(port => $"127.0.0.1:{Text(port)}"), "--cluster-replicas", Text(ReplicasOfMaster), "--cluster-yes"]);
        if (!created.Contains("All 16384 slots covered", StringComparison.Ordinal))
            throw new InvalidOperationException($"redis-cli --cluster create failed: {created}");

        foreach (var port in _ports)
            await WaitAsync(() => SaysAsync(port, "cluster_state:ok", "cluster", "info"), $"port {Text(port)} to report a healthy cluster", stop);
        foreach (var port in _ports)
            await WaitAsync(() => IsCopyingAsync(port), $"port {Text(port)} to report all replicas in sync", stop);
    }

    private void StartServer(string folder, string port, string busPort) => Add(ServerProcess.Start(
        $"{Server} {port}",
        Server,
        Path.Combine(folder, port),
        [
            "--port", port, "--bind", "127.0.0.1", "--cluster-enabled", "yes", "--appendonly", "yes", "--appendfsync", "always",
            "--cluster-port", busPort, "--save", "", "--repl-diskless-sync-delay", "0",
        ]));

    /// <summary>True for a master with two synchronized replicas, or a replica synchronized with its master.</summary>
    private static async Task<bool> IsCopyingAsync(int port)
    {
        var state = await RunCliAsync(["-p", Text(port), "info", "replication"]);
        return state.Contains("role:slave", StringComparison.Ordinal)
            ? state.Contains("master_link_status:up", StringComparison.Ordinal)
            : state.Split("state=online").Length == 1 + ReplicasOfMaster;
    }

    private static async Task<bool> SaysAsync(int port, string answer, params string[] command) =>
        (await RunCliAsync(["-p", Text(port), .. command])).Contains(answer, StringComparison.Ordinal);

    private static async Task<string> RunCliAsync(IEnumerable<string> arguments)
    {
        using var cli = Process.Start(new ProcessStartInfo(Cli, arguments) { RedirectStandardOutput = true, RedirectStandardError = true })!;
        var error = cli.StandardError.ReadToEndAsync();
        var output = await cli.StandardOutput.ReadToEndAsync();
        await cli.WaitForExitAsync();
        return output + await error;
    }

    private static string Text(int number) => number.ToString(CultureInfo.InvariantCulture);
}
