using System.Runtime.InteropServices;
using AkkaKv.Testing;

namespace AkkaKv.Deployment.Tests;

/// <summary>Takes each archive of a release through the life of a cluster.</summary>
[Soak("release")]
public sealed class SmokeTests(BuiltRelease release) : IClassFixture<BuiltRelease>, IDisposable
{
    private readonly Node.Tests.TempDirectory _folder = new();

    private static string NativeRuntime =>
        (OperatingSystem.IsWindows() ? "win-" : OperatingSystem.IsMacOS() ? "osx-" : "linux-")
        + RuntimeInformation.OSArchitecture.ToString().ToLowerInvariant();

    [Fact]
    public async Task Native_archive_should_keep_its_data() => await RunLifeAsync(new Platform(await ExtractAsync(NativeRuntime)));

    [ProgramFact("run-arm64")]
    public async Task Arm64_archive_should_keep_its_data_under_qemu() =>
        await RunLifeAsync(new Platform("run-arm64", await ExtractAsync("linux-arm64")) { Nodes = 1 });

    [ProgramFact("bwrap", "kustomize")]
    public async Task Archive_should_keep_its_data_with_the_restrictions_of_a_pod()
    {
        using var manifests = new ManifestFolder();
        var overlay = manifests.Overlay("ours", $"resources: [../../base]\ncomponents: [{ManifestFolder.Open}]\n");
        var pod = new PodPlatform(await ExtractAsync(NativeRuntime), await manifests.BuildAsync(overlay));
        var probe = pod.InSandbox(_folder["probe"], "/bin/sh", "-c", "id -u; find / -maxdepth 1 -writable | sort");
        Assert.Equal("1654\n/data\n/tmp\n", await Command.RunAsync(_folder.Path, probe[0], probe[1..]));

        await RunLifeAsync(pod);
    }

    [ProgramFact(WinePlatform.Loader)]
    public async Task Windows_archive_should_keep_its_data_under_wine()
    {
        await using var wine = await WinePlatform.StartAsync(await ExtractAsync("win-x64"), _folder["wine"]);

        await RunLifeAsync(wine, CheckWindowsCliAsync);
    }

    [ProgramFact(WinePlatform.Loader)]
    public async Task Windows_archive_should_run_a_development_cluster_under_wine()
    {
        await using var wine = await WinePlatform.StartAsync(await ExtractAsync("win-x64"), _folder["wine"]);
        var port = LoopbackPorts.Reserve(2);
        string[] arguments = ["dev", "--json", "--nodes", "1", "--http-port", $"{port}", "--remote-port", $"{port + 1}", "--redis-port", "off"];

        await using var dev = new ChildProcess(wine.CommandLine(_folder.Path, arguments), _folder.Path);
        await dev.WaitForLineAsync("\"event\":\"ready\"", SmokeCluster.Limit);

        Assert.NotEqual(0, new FileInfo(_folder["akkakv-data/dev.log"]).Length);
    }

    public void Dispose() => _folder.Dispose();

    private static async Task CheckWindowsCliAsync(SmokeCluster cluster)
    {
        await cluster.RunAsync("export", "NUL");

        await File.WriteAllTextAsync(Path.Combine(cluster.CliFolder, "job.cmd"), "@echo %1 %2\r\n");
        Assert.Equal("\"a&b\" \"c d\"", await cluster.RunAsync("lock", "redis/lock", "--", "job", "a&b", "c d"));

        string[] pipeline = ["-c", "\"$@\" | head -1 >/dev/null; echo -n ${PIPESTATUS[0]}", "bash", .. cluster.CliCommand("export")];
        Assert.Equal("141", await Command.RunAsync(cluster.CliFolder, "bash", pipeline));
    }

    private Task<string> ExtractAsync(string runtime) => release.ExtractAsync(runtime, _folder.Path);

    private async Task RunLifeAsync(Platform platform, Func<SmokeCluster, Task>? finish = null)
    {
        var data = new SmokeData();
        await using (var original = new SmokeCluster(platform, _folder.Path, "original"))
        {
            await original.StartAsync();
            await data.WriteAsync(original, "compacted");
            await original.RunAsync("compact");
            await data.WriteAsync(original, "logged");
            await original.KillAsync();

            await original.StartAsync();
            await data.CompareAsync(original);
            await original.RunAsync("backup", "create", "./backups", "--strict");
        }

        await using var restored = new SmokeCluster(platform, _folder.Path, "restored");
        await restored.StartAsync();
        await restored.RunAsync("backup", "restore", "./backups");
        await data.WriteAsync(restored, "continued");
        await data.CompareAsync(restored);
        if (finish is not null) await finish(restored);
    }
}
