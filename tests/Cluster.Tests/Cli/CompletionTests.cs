using System.Diagnostics;
using AkkaKv.Testing;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Time.Testing;

namespace AkkaKv.Cli.Tests;

/// <summary>Shell completion.</summary>
public sealed class CompletionTests
{
    private const string Plan = """{"edits":[],"waiting":["n4"],"members":[{"name":"n1"},{"name":"n2"}]}""";

    [Theory]
    [InlineData("status", "sta")]
    [InlineData("--if-absent", "put", "k", "--if-a")]
    [InlineData("down down-unreachable disconnect", "cluster", "d")]
    [InlineData("last-write-wins", "cluster", "rule", "cart/", "last")]
    [InlineData("local-quorum", "get", "k", "--r", "l")]
    [InlineData("first", "export", "all.json", "--siblings", "f")]
    [InlineData("akkakv.http.port=", "node", "--set", "akkakv.http.po")]
    [InlineData("<files>", "import", "")]
    [InlineData("<files>", "node", "--config", "n1")]
    [InlineData("", "get", "a key")]
    [InlineData("", "nonsense", "x")]
    [InlineData("", "status", "--js;on")]
    public async Task Words_should_be_completed(string expected, params string[] words)
    {
        var run = await CliRun.Of(["complete", "--", .. words]);
        Assert.Equal(expected, string.Join(' ', run.Text.Split('\n', StringSplitOptions.RemoveEmptyEntries).Select(line => line.Split('\t')[0])));
        Assert.Equal("", run.Error);
    }

    [Theory]
    [InlineData("n4", "join")]
    [InlineData("n1 n2", "leave")]
    [InlineData("n4", "replace", "n1")]
    public async Task Nodes_should_be_completed_from_the_cluster(string expected, params string[] words)
    {
        await using var server = await FakeServer.OpenAsync();
        server.Script = async (_, context) =>
        {
            await context.Response.WriteAsync(Plan);
            return true;
        };
        // The command times out after half a second, which a busy machine can exceed, so the clock is frozen.
        var patient = new CliRun.Setting { Time = new FakeTimeProvider() };
        var run = await CliRun.In(patient, ["complete", "--", "cluster", .. words, "--server", server.Address.ToString(), ""]);
        Assert.Equal(expected, run.Text.Replace("\t", "", StringComparison.Ordinal).Trim().Replace('\n', ' '));
    }

    /// <summary>Bash splits words at "=" and ":", which occur in settings and addresses.</summary>
    [ProgramTheory("bash")]
    [InlineData("status", "akkakv", "sta")]
    [InlineData("akkakv.http.port=", "akkakv", "node", "--set", "akkakv.http.po")]
    [InlineData("first", "akkakv", "export", "x", "--siblings", "=", "f")]
    public async Task Script_should_complete_in_bash(string expected, params string[] words)
    {
        var script = (await CliRun.Of("completion", "bash")).Text + """
            akkakv() { dotnet "$PROGRAM" "$@"; }
            compopt() { :; }
            COMP_WORDS=("$@"); COMP_CWORD=$(($# - 1))
            _akkakv akkakv
            printf '%s\n' "${COMPREPLY[@]}"
            """;
        var start = new ProcessStartInfo("bash", ["-c", script, "bash", .. words]) { RedirectStandardOutput = true, RedirectStandardError = true };
        start.Environment["PROGRAM"] = Path.Combine(AppContext.BaseDirectory, "akkakv.dll");
        using var bash = Process.Start(start)!;
        var faults = bash.StandardError.ReadToEndAsync();
        Assert.Equal(expected, (await bash.StandardOutput.ReadToEndAsync()).Trim());
        Assert.Equal("", await faults);
    }
}
