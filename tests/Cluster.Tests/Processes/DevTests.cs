using System.Globalization;
using System.Net;
using System.Net.Sockets;
using AkkaKv.Cli;
using AkkaKv.Cli.Tests;
using AkkaKv.Testing;

namespace AkkaKv.Cluster.Tests;

/// <summary>The README's first command.</summary>
[Soak("tools")]
public class DevTests
{
    private static readonly TimeSpan Limit = TimeSpan.FromSeconds(90);

    [Fact]
    public Task Dev_should_start_three_processes_and_stop_on_ctrl_c() => StartAndInterruptAsync(inProcesses: true);

    [Fact]
    public Task Dev_should_start_three_nodes_in_one_process_and_stop_on_ctrl_c() => StartAndInterruptAsync(inProcesses: false);

    [Fact]
    public async Task Dev_should_resume_a_cluster_that_has_grown_and_shrunk()
    {
        var folder = Directory.CreateTempSubdirectory("akkakv-dev-");
        var (http, akka) = DevPorts.Find(2);
        var server = http.ToString(CultureInfo.InvariantCulture);
        string[] arguments =
        [
            "dev", "--data", folder.FullName, "--http-port", server, "--remote-port", akka.ToString(CultureInfo.InvariantCulture),
            "--redis-port", "off", "--set", "akkakv.cluster.partitions=16",
        ];
        await RunAsync([.. arguments, "--nodes", "1"], _ => Task.CompletedTask);
        await RunAsync([.. arguments, "--nodes", "2"], async dev =>
        {
            Assert.Contains("n2: serving", dev.Log, StringComparison.Ordinal);
            await OrderAsync("leave", "n2");
            await dev.WaitForLineAsync("has left the cluster", Limit);
        });
        await RunAsync(arguments, async dev =>
        {
            await dev.WaitForLineAsync("n2 is no longer a member of the cluster", Limit);
            Assert.Equal(ExitCode.Success, (await CliRun.Of("put", "name", "john", "-s", server)).ExitCode);
        });
        folder.Delete(recursive: true);

        async Task OrderAsync(params string[] change)
        {
            Assert.Equal(ExitCode.Success, (await CliRun.Of(["cluster", .. change, "-s", server])).ExitCode);
            Assert.Equal(ExitCode.Success, (await CliRun.Of("cluster", "commit", "-s", server)).ExitCode);
        }
    }

    [Theory]
    [InlineData(true, "is in use")]
    [InlineData(false, "akkakv.memory")]
    public async Task Temporary_directory_should_be_deleted_if_the_cluster_cannot_start(bool isPortBusy, string error)
    {
        using var folder = new TemporaryFolder();
        var (http, akka) = DevPorts.Find(1);
        using var busy = new TcpListener(IPAddress.Loopback, http);
        if (isPortBusy) busy.Start();

        await using var dev = AkkaKvProcess.StartWithTemporaryFolder(
            folder.Path, "dev", "--temporary", "--nodes", "1", "--http-port", $"{http}", "--remote-port", $"{akka}", "--redis-port", "off",
            "--set", "akkakv.memory=much");

        await dev.WaitForLineAsync(error, Limit);
        Assert.Equal((int)(isPortBusy ? ExitCode.Failed : ExitCode.Usage), await dev.WaitForExitAsync(Limit));
        Assert.Empty(Directory.GetDirectories(folder.Path, "akkakv-dev-*"));
    }

    [ProgramFact("env")]
    public async Task Temporary_directory_should_be_deleted_after_a_hangup_or_ctrl_break()
    {
        foreach (var signal in new[] { "-HUP", "-QUIT" })
        {
            using var folder = new TemporaryFolder();
            var (http, akka) = DevPorts.Find(1);
            // A test that runs in the background or under nohup inherits ignored signals.
            await using var dev = new ChildProcess(
            [
                "env", "--default-signal", $"TMPDIR={folder.Path}", "dotnet", Path.Combine(AppContext.BaseDirectory, "akkakv.dll"),
                "dev", "--temporary", "--nodes", "1", "--http-port", $"{http}", "--remote-port", $"{akka}", "--redis-port", "off",
            ]);
            await dev.WaitForLineAsync("Ctrl-C stops the cluster", Limit);

            dev.Signal(signal);

            Assert.Equal(0, await dev.WaitForExitAsync(Limit));
            Assert.Empty(Directory.GetDirectories(folder.Path, "akkakv-dev-*"));
        }
    }

    private static async Task RunAsync(string[] arguments, Func<ChildProcess, Task> meanwhile)
    {
        await using var dev = AkkaKvProcess.Start(arguments);
        await dev.WaitForLineAsync("Ctrl-C stops the cluster", Limit);
        await meanwhile(dev);
        dev.Interrupt();
        Assert.Equal(0, await dev.WaitForExitAsync(Limit));
    }

    private static async Task StartAndInterruptAsync(bool inProcesses)
    {
        var folder = Directory.CreateTempSubdirectory("akkakv-dev-");
        var (http, akka) = DevPorts.Find(3);
        var redis = LoopbackPorts.Reserve(4);
        using var busy = new TcpListener(IPAddress.Loopback, redis);
        busy.Start();
        string[] arguments =
        [
            "dev", "--data", folder.FullName, "--http-port", http.ToString(CultureInfo.InvariantCulture),
            "--remote-port", akka.ToString(CultureInfo.InvariantCulture), "--redis-port", redis.ToString(CultureInfo.InvariantCulture),
        ];
        await using (var dev = AkkaKvProcess.Start(inProcesses ? [.. arguments, "--processes"] : arguments))
        {
            await dev.WaitForLineAsync("curl -X PUT", Limit);
            using var client = new HttpClient();
            using var put = await client.PutAsync(new Uri($"http://127.0.0.1:{http}/kv/name?value=john&timeout=60000"), null);
            Assert.Equal(HttpStatusCode.NoContent, put.StatusCode);
            Assert.Equal(
                """{"key":"name","value":"john","version":"[n1,1]"}""".Split("\"version\"")[0],
                (await client.GetStringAsync(new Uri($"http://127.0.0.1:{http + 2}/kv/name"))).Split("\"version\"")[0]);
            using var missing = await client.GetAsync(new Uri($"http://127.0.0.1:{http + 1}/kv/missing"));
            Assert.Equal(HttpStatusCode.NotFound, missing.StatusCode);
            await dev.WaitForLineAsync($"redis-cli -p {redis + 1}", Limit);
            await using var connection = await RedisNodes.ConnectAsync(redis + 3);
            Assert.Equal(1, await connection.GetDatabase().StringIncrementAsync("visits"));

            dev.Interrupt();
            Assert.Equal(0, await dev.WaitForExitAsync(Limit));
        }

        folder.Delete(recursive: true);
    }
}
