using AkkaKv.Node;
using AkkaKv.Testing;
using Microsoft.AspNetCore.Http;

namespace AkkaKv.Cli.Tests;

/// <summary><c>list --index</c>.</summary>
public sealed class ListIndexTests
{
    [Fact]
    public async Task List_should_find_keys_by_a_value_or_a_range()
    {
        using var folder = new TemporaryFolder();
        await using var node = await AkkaKvNode.StartAsync(NodeSettings.FromHocon($$"""
            akkakv {
              node { name = n1, data-directory = "{{folder["data"].Replace('\\', '/')}}" }
              remote.port = {{LoopbackPorts.Reserve()}}
              http.port = 0
              cluster { expect = 1, replicas = 1, write-quorum = 1, read-quorum = 1, partitions = 8 }
              log-level = warning
            }
            """));
        await Eventually.CompletesAsync(node.WhenServing, "the node serves");
        await TextAsync("cluster", "index", "by-v", "k/", "$.v");
        await TextAsync("cluster", "commit");
        string[] fields = ["3", "-2", "\"7\"", "\"a b\"", "\"\""];
        for (var i = 0; i < fields.Length; i++) await TextAsync("put", $"k/{i}", $$"""{"v":{{fields[i]}}}""");
        await Eventually.HoldsAsync(async () => (await RunAsync("list", "--index", "by-v")).ExitCode == ExitCode.Success, "by-v is ready");

        Assert.Equal("k/1\nk/0\n", await TextAsync("list", "--index", "by-v", "--from", "-5", "--until", "10"));
        Assert.Equal("k/2\n", await TextAsync("list", "--index", "by-v", "--equals", "\"7\""));
        Assert.Equal("k/3\t{\"v\":\"a b\"}\n", await TextAsync("list", "--index", "by-v", "--equals", "a b", "--values"));
        Assert.Equal("k/4\n", await TextAsync("list", "--index", "by-v", "--equals", "", "--allow-incomplete"));
        Assert.Contains("'\"7\"'", (await RunAsync("list", "--index", "by-v", "--equals", "7")).Error, StringComparison.Ordinal);
        var unknown = await RunAsync("list", "--index", "missing");
        Assert.Equal(ExitCode.Usage, unknown.ExitCode);
        Assert.Contains("There is no index named 'missing'", unknown.Error, StringComparison.Ordinal);

        Task<CliRun> RunAsync(params string[] args) => CliRun.Of([.. args, "--server", node.HttpAddress.ToString()]);

        async Task<string> TextAsync(params string[] args)
        {
            var run = await RunAsync(args);
            Assert.True(run.ExitCode == ExitCode.Success, run.Error);
            return run.Text;
        }
    }

    [Theory]
    [InlineData(503, """{"error":"NotEnoughReplicas","message":"n2 is down.","outage":true}""", "n2 is down.")]
    [InlineData(503, """{"error":"IndexNotReady","message":"n2 is building it."}""", "n2 is building it.")]
    public async Task List_should_neither_retry_nor_scan_if_the_index_is_unavailable(int status, string body, string message)
    {
        await using var server = await FakeServer.OpenAsync();
        server.Script = async (_, context) =>
        {
            context.Response.StatusCode = status;
            await context.Response.WriteAsync(body);
            return true;
        };

        var run = await CliRun.Of("list", "--index", "by-v", "--server", server.Address.ToString());

        Assert.Equal((ExitCode.Unavailable, 1), (run.ExitCode, server.Seen.Count));
        Assert.Contains(message, run.Error, StringComparison.Ordinal);
    }

    [Fact]
    public async Task List_should_report_an_incomplete_result_without_rows()
    {
        await using var server = await FakeServer.OpenAsync();
        server.Script = (request, context) =>
        {
            context.Response.Headers["X-AkkaKv-Incomplete"] = request.Parameter("incomplete");
            return Task.FromResult(true);
        };

        var run = await CliRun.Of("list", "--index", "by-v", "--allow-incomplete", "--server", server.Address.ToString());

        Assert.Equal((ExitCode.Partial, ""), (run.ExitCode, run.Text));
        Assert.Contains("The result is incomplete", run.Error, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("--equals a", "require --index")]
    [InlineData("--allow-incomplete", "require --index")]
    [InlineData("--index by-user ann", "--index takes no PREFIX")]
    public async Task List_should_reject_options_that_do_not_apply(string options, string message)
    {
        await using var server = await FakeServer.OpenAsync();

        var run = await CliRun.Of(["list", .. options.Split(' '), "--server", server.Address.ToString()]);

        Assert.Equal((ExitCode.Usage, 0), (run.ExitCode, server.Seen.Count));
        Assert.Contains(message, run.Error, StringComparison.Ordinal);
    }
}
