using System.Globalization;
using AkkaKv.Cli;
using AkkaKv.Cli.Tests;
using AkkaKv.Testing;
using Microsoft.AspNetCore.Http;

namespace AkkaKv.Cluster.Tests;

/// <summary>A command's output is piped to a program that exits first.</summary>
[Soak("tools")]
public sealed class PipeTests
{
    private static readonly TimeSpan Limit = TimeSpan.FromSeconds(60);

    [ProgramTheory("bash", "head")]
    [InlineData("export")]
    [InlineData("cluster", "tail")]
    public async Task Command_should_exit_when_the_output_pipe_closes(params string[] command)
    {
        await using var server = await FakeServer.OpenAsync();
        // There is always another page, and never another event.
        server.Script = async (seen, context) =>
        {
            var isPage = seen.Parameter("limit") is not null;
            context.Response.Headers["X-AkkaKv-Cursor"] = "more";
            await context.Response.WriteAsync(string.Concat(Enumerable.Repeat("""{"event":"leader","address":"a","key":"k","value":"v"}""" + "\n", isPage ? 1000 : 1)));
            await context.Response.Body.FlushAsync();
            if (!isPage) await Task.Delay(Timeout.Infinite, context.RequestAborted);
            return true;
        };

        await using var run = AkkaKvProcess.StartInto("head -n 1", [.. command, "--server", server.Address.Port.ToString(CultureInfo.InvariantCulture)]);

        Assert.Equal(0, await run.WaitForExitAsync(Limit));
        var lines = CliRun.WithoutNotices(run.Log).Split('\n', StringSplitOptions.RemoveEmptyEntries);
        Assert.Equal((2, $"ended with {(int)ExitCode.OutputClosed}"), (lines.Length, lines[^1]));
    }
}
