using AkkaKv.Cli.Tests;
using AkkaKv.Testing;

namespace AkkaKv.Cluster.Tests;

/// <summary>File permissions and locks, which depend on the umask and the environment of the process.</summary>
[Trait("Category", "Slow")]
public sealed class FileProtectionTests : IDisposable
{
    private static readonly TimeSpan Limit = TimeSpan.FromMinutes(2);

    private readonly TemporaryFolder _folder = new();

    public void Dispose() => _folder.Dispose();

    [LinuxFact("file modes", "setsid")]
    public async Task Dev_cluster_export_and_salvage_should_create_only_private_files()
    {
        var (http, akka) = DevPorts.Find(1);
        await using var dev = AkkaKvProcess.Start(
            "dev", "--data", _folder["new/dev"], "--nodes", "1",
            "--http-port", $"{http}", "--remote-port", $"{akka}", "--redis-port", "off");
        await dev.WaitForLineAsync("Ctrl-C stops the cluster", Limit);
        await RunAsync($"""
            export AKKAKV_SERVERS=http://127.0.0.1:{http}
            "$@" export named.jsonl
            "$@" export > redirected.jsonl
            """);
        dev.Interrupt();
        Assert.Equal(0, await dev.WaitForExitAsync(Limit));
        await RunAsync("\"$@\" cluster salvage new/dev/n1/data --all > salvaged.jsonl");

        Assert.Equal(3, Directory.GetFiles(_folder.Path, "*.jsonl").Length);
        Assert.Empty(FileModes.NotPrivateIn(_folder.Path));
    }

    [LinuxFact("the runtime's switch for file locks", "setsid")]
    public async Task Node_should_not_start_without_working_file_locks()
    {
        var port = LoopbackPorts.Reserve();
        _folder.Write("node.conf", $$"""
            akkakv { node { name = n1, data-directory = "{{_folder["data"]}}" }, http.port = 0, remote.port = {{port}} }
            akkakv.cluster.seed-nodes = ["127.0.0.1:{{port}}"]
            """);

        await using var node = AkkaKvProcess.StartInService(
            "DOTNET_SYSTEM_IO_DISABLEFILELOCKING=1 exec \"$@\"", "node", "--config", _folder["node.conf"]);

        Assert.NotEqual(0, await node.WaitForExitAsync(Limit));
        Assert.Contains("File locks do not work", node.Log, StringComparison.Ordinal);
        Assert.Equal([_folder["data/LOCK"]], Directory.GetFileSystemEntries(_folder["data"]));
    }

    private async Task RunAsync(string script)
    {
        await using var shell = AkkaKvProcess.StartInService($"set -e; umask 022; cd '{_folder.Path}'\n{script}");
        Assert.True(await shell.WaitForExitAsync(Limit) == 0, shell.Log);
    }
}
