using AkkaKv.Testing;

namespace AkkaKv.Benchmarks;

/// <summary>One Kvrocks process that syncs every write.</summary>
internal sealed class KvrocksServer : ServerGroup
{
    public int Port { get; } = LoopbackPorts.Reserve();

    public Task StartAsync(string folder, CancellationToken stop)
    {
        var process = ServerProcess.Start(
            "kvrocks", "kvrocks", folder,
            "--port", $"{Port}", "--bind", "127.0.0.1", "--dir", folder, "--log-dir", "stdout", "--rocksdb.write_options.sync", "yes");
        Add(process);
        return process.WaitForLineAsync("Ready to accept connections", StartLimit, stop);
    }
}
