using AkkaKv.Testing;

namespace AkkaKv.Benchmarks;

/// <summary>One Garnet process that writes its append-only file before it replies. It uses direct I/O, and does not sync.</summary>
internal sealed class GarnetServer : ServerGroup
{
    private const string Program = "garnet-server";

    public int Port { get; } = LoopbackPorts.Reserve();

    /// <summary>Returns null if Garnet is not installed.</summary>
    public static async Task<GarnetServer?> TryStartAsync(string folder, CancellationToken stop)
    {
        if (ExternalPrograms.Find(Program) is null) return null;
        var server = new GarnetServer();
        return (GarnetServer)await StartedAsync(server, () => server.StartAsync(Path.Combine(folder, "garnet"), stop));
    }

    private Task StartAsync(string folder, CancellationToken stop)
    {
        // The default device needs glibc 2.38, which Debian 12 does not have.
        var process = ServerProcess.Start(
            Program, Program, folder, "--port", $"{Port}", "--bind", "127.0.0.1", "--checkpointdir", folder, "--aof", "--aof-commit-wait",
            "--device-type", "RandomAccess");
        Add(process);
        return process.WaitForLineAsync("Ready to accept connections", StartLimit, stop);
    }
}
