using System.Diagnostics;
using System.Globalization;
using System.Text.RegularExpressions;
using AkkaKv.Cli.Tests;
using AkkaKv.Testing;

namespace AkkaKv.Cluster.Tests;

/// <summary>Runs the <c>console</c> blocks of the quick start against a development cluster.</summary>
/// <remarks>
/// A line that starts with <c>$</c> is a command, and the lines after it are its expected output, in which <c>...</c> matches any text.
/// Each command runs in a new shell and must exit with 0.
/// </remarks>
[Soak("tools")]
public sealed partial class QuickStartTests
{
    private const string Page = "docs/guide/quickstart.md";
    private const string Prompt = "$ ";
    private const string Wildcard = "...";
    private const int Nodes = 3;
    private const int FirstDocumentedPort = 8081;

    private static readonly TimeSpan Limit = TimeSpan.FromSeconds(90);

    [ProgramFact("bash", "curl")]
    public async Task Commands_should_print_the_documented_output()
    {
        var (http, akka) = DevPorts.Find(Nodes);
        var page = await File.ReadAllTextAsync(Path.Combine(Command.Repository, Page));
        var steps = ParseSteps(ReplacePorts(page, http));
        Assert.True(steps.Count > 0, $"{Page} has no commands in console blocks.");

        var folder = Directory.CreateTempSubdirectory("akkakv-quickstart-");
        try
        {
            // A node compiles each request path on first use, which can exceed the default request timeout on a busy machine.
            await using var dev = AkkaKvProcess.Start(
                "dev", "--data", folder.FullName, "--http-port", Format(http), "--remote-port", Format(akka), "--redis-port", "off",
                "--set", "akkakv.request.timeout=30s");
            await dev.WaitForLineAsync("curl -X PUT", Limit);
            foreach (var (command, expectedLines) in steps)
            {
                var expected = string.Join('\n', expectedLines);
                var (exitCode, output) = await RunAsync(command, folder.FullName, http);
                Assert.True(
                    exitCode == 0 && Matches(expected, output),
                    $"{Prompt}{command}\nExpected exit code 0 and:\n{expected}\nGot exit code {exitCode} and:\n{output}");
            }
        }
        finally
        {
            folder.Delete(recursive: true);
        }
    }

    private static string ReplacePorts(string page, int firstPort) => DocumentedPort().Replace(
        page, port => Format(int.Parse(port.Value, CultureInfo.InvariantCulture) - FirstDocumentedPort + firstPort));

    private static List<(string Command, List<string> Output)> ParseSteps(string page)
    {
        List<(string Command, List<string> Output)> steps = [];
        foreach (Match block in ConsoleBlock().Matches(page.ReplaceLineEndings("\n")))
        {
            var text = block.Groups[1].Value;
            Assert.StartsWith(Prompt, text, StringComparison.Ordinal);
            foreach (var line in text.Split('\n'))
            {
                if (line.StartsWith(Prompt, StringComparison.Ordinal)) steps.Add((line[Prompt.Length..], []));
                else steps[^1].Output.Add(line);
            }
        }

        return steps;
    }

    private static bool Matches(string expected, string output)
    {
        var pattern = string.Join(".*", expected.TrimEnd().Split(Wildcard).Select(Regex.Escape));
        return Regex.IsMatch(output.TrimEnd(), $@"\A{pattern}\z", RegexOptions.Singleline | RegexOptions.NonBacktracking);
    }

    /// <summary>Runs a command with <c>akkakv</c> bound to this build, and returns both output streams as a terminal shows them.</summary>
    private static async Task<(int ExitCode, string Output)> RunAsync(string command, string folder, int firstPort)
    {
        var script = $$"""
            exec 2>&1
            cli=$1
            akkakv() { dotnet "$cli" "$@"; }
            {{command}}
            """;
        var start = new ProcessStartInfo("bash", ["-c", script, "bash", Path.Combine(AppContext.BaseDirectory, "akkakv.dll")])
        {
            WorkingDirectory = folder,
            RedirectStandardInput = true,
            RedirectStandardOutput = true,
        };
        // The page relies on the CLI's default ports, which may belong to another cluster on this machine.
        start.Environment["AKKAKV_SERVERS"] = string.Join(',', Enumerable.Range(firstPort, Nodes).Select(Format));
        start.Environment["no_proxy"] = "127.0.0.1";

        using var shell = Process.Start(start)!;
        shell.StandardInput.Close();
        using var timeout = new CancellationTokenSource(Limit);
        try
        {
            var output = await shell.StandardOutput.ReadToEndAsync(timeout.Token);
            await shell.WaitForExitAsync(timeout.Token);
            return (shell.ExitCode, CliRun.WithoutNotices(output));
        }
        catch (OperationCanceledException)
        {
            shell.Kill(entireProcessTree: true);
            throw new TimeoutException($"'{command}' did not exit within {Limit}.");
        }
    }

    private static string Format(int port) => port.ToString(CultureInfo.InvariantCulture);

    [GeneratedRegex(@"\b808[1-3]\b")]
    private static partial Regex DocumentedPort();

    [GeneratedRegex(@"^```console\n(.*?)\n```$", RegexOptions.Multiline | RegexOptions.Singleline)]
    private static partial Regex ConsoleBlock();
}
