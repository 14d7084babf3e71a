using System.Globalization;
using AkkaKv.Cli;
using AkkaKv.Cli.Tests;
using AkkaKv.Testing;

namespace AkkaKv.Cluster.Tests;

/// <summary>Runs every command on a terminal, where it draws tables, progress bars and live displays.</summary>
[Soak("tools")]
public sealed class TerminalTests : IDisposable
{
    private static readonly TimeSpan Limit = TimeSpan.FromSeconds(90);

    private readonly TemporaryFolder _folder = new();

    public void Dispose() => _folder.Dispose();

    [ProgramFact("script")]
    public async Task Every_command_should_work_on_a_terminal()
    {
        var (http, akka) = DevPorts.Find(1);
        var server = $"http://127.0.0.1:{http.ToString(CultureInfo.InvariantCulture)}";
        await using var dev = AkkaKvProcess.StartOnTerminal(
            "dev", "--nodes", "1", "--redis-port", "off", "--data", _folder["dev"], "--http-port", http.ToString(CultureInfo.InvariantCulture),
            "--remote-port", akka.ToString(CultureInfo.InvariantCulture));
        await dev.WaitForLineAsync("curl -X PUT", Limit);
        await ShouldWorkAsync(server, "put", "name", "john");
        var imported = await ShouldWorkAsync(server, "import", _folder.Write("people.tsv", "user:1\tAnn\nuser:2\tBob\n"));
        // The count is printed in color at the end of the bar.
        Assert.Matches("100%.*2 acknowledged, 0 failed", imported);

        // Limit concurrency, because the commands compete for CPU.
        string[][] commands =
        [
            ["export", _folder["all.json"]], ["export"], ["get", "name"], ["delete", "nobody"], ["status"], ["ring", "--partitions"], ["explain", "name"],
            ["hints"], ["events"], ["ready"], ["config", "--all"], ["cluster", "show"], ["cluster", "plan"], ["cluster", "moves"],
        ];
        await Parallel.ForEachAsync(commands, new ParallelOptions { MaxDegreeOfParallelism = 4 }, async (command, _) => await ShouldWorkAsync(server, command));

        dev.Input.WriteByte(3); // Ctrl-C.
        await dev.Input.FlushAsync();
        await dev.WaitForLineAsync("Stopped. The data is kept.", Limit);
        Assert.Equal(0, await dev.WaitForExitAsync(Limit));
        await ShouldWorkAsync(null, "verify", Path.Combine(_folder["dev"], "n1", "data"));
        await ShouldWorkAsync(null, "inspect", Path.Combine(_folder["dev"], "n1", "data", "store-0", "CURRENT"));
    }

    private static async Task<string> ShouldWorkAsync(string? server, params string[] command)
    {
        await using var run = AkkaKvProcess.StartOnTerminal(server is null ? command : [.. command, "--server", server]);
        var exitCode = (ExitCode)await run.WaitForExitAsync(Limit);
        Assert.True(exitCode == ExitCode.Success, $"akkakv {string.Join(' ', command)} ended with {exitCode}:\n{run.Log}");
        return run.Log;
    }
}
