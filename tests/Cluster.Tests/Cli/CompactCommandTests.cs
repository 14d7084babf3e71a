using Microsoft.AspNetCore.Http;

namespace AkkaKv.Cli.Tests;

public sealed class CompactCommandTests
{
    private const string Purging =
        """
        {"isRunning":true,"members":[
          {"name":"n1","state":"purging","run":1,"partitions":4,"partitionsPurged":1,"removed":1200,"tableBytesBefore":10485760,"tableBytes":10485760},
          {"name":"n2","state":"waiting","run":1,"partitions":4,"partitionsPurged":4,"removed":4000,"tableBytesBefore":10485760,"tableBytes":10485760}]}
        """;

    private const string Done =
        """
        {"isRunning":false,"members":[
          {"name":"n1","state":"done","run":1,"partitions":4,"partitionsPurged":4,"removed":5000,"remaining":0,"tableBytesBefore":10485760,"tableBytes":1048576},
          {"name":"n2","state":"done","run":1,"partitions":4,"partitionsPurged":4,"removed":4000,"remaining":0,"tableBytesBefore":10485760,"tableBytes":1048576}]}
        """;

    private const string Incomplete =
        """
        {"isRunning":false,"members":[
          {"name":"n1","state":"done","run":2,"partitions":4,"remaining":9000,"blockedBy":"n3 is unreachable"},
          {"name":"n2","state":"failed","run":2,"blockedBy":"n3 is unreachable","error":"The disk is full."},
          {"name":"n3","state":"unreachable"},{"name":"n5","state":"idle"}]}
        """;

    private readonly List<string> _requests = [];

    [Fact]
    public async Task Compact_should_show_progress_until_the_run_ends()
    {
        var run = await RunAsync([], 200, Purging, Done);

        Assert.Equal(ExitCode.Success, run.ExitCode);
        Assert.Equal(["POST /cluster/compact", "GET /cluster/compact"], _requests);
        Assert.Contains("Purging: 5 of 8 partitions, 5,200 keys removed", run.Error, StringComparison.Ordinal);
        Assert.Equal(
            """
            ╭──────┬───────┬────────────┬────────┬──────────┬─────────┬─────────╮
            │ Node │ State │ Partitions │ Purged │ Unpurged │  Before │     Now │
            ├──────┼───────┼────────────┼────────┼──────────┼─────────┼─────────┤
            │ n1   │ done  │     4 of 4 │  5,000 │        0 │ 10.0 MB │ 1.00 MB │
            │ n2   │ done  │     4 of 4 │  4,000 │        0 │ 10.0 MB │ 1.00 MB │
            ╰──────┴───────┴────────────┴────────┴──────────┴─────────┴─────────╯
            Purged 9,000 keys and freed 18.0 MB.

            """,
            run.Text);
    }

    [Fact]
    public async Task Compact_should_explain_why_recent_tombstones_remain()
    {
        var run = await RunAsync([], 200, Done.Replace("\"remaining\":0", "\"remaining\":70", StringComparison.Ordinal));

        Assert.Equal(ExitCode.Success, run.ExitCode);
        Assert.Contains("Deleted and expired strong keys stay", run.Text, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Compact_should_fail_and_name_everything_that_kept_it_from_finishing()
    {
        var run = await RunAsync([], 200, Incomplete);

        Assert.Equal(ExitCode.Failed, run.ExitCode);
        Assert.Contains(
            "The purge was blocked: n3 is unreachable. n2 was not compacted: The disk is full. n3 was not compacted: it is unreachable. "
            + "n5 was not compacted: it restarted or missed the request.",
            run.Error, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("--no-wait", "POST /cluster/compact")]
    [InlineData("show", "GET /cluster/compact")]
    public async Task Compact_should_send_one_request_if_it_does_not_wait(string argument, string expected)
    {
        var run = await RunAsync([argument, "--json"], 200, Purging);

        Assert.Equal((ExitCode.Success, ""), (run.ExitCode, run.Error));
        Assert.Equal([expected], _requests);
        Assert.True(run.Json.GetProperty("isRunning").GetBoolean());
    }

    private async Task<CliRun> RunAsync(string[] args, int status, params string[] bodies)
    {
        await using var server = await FakeServer.OpenAsync();
        server.Script = async (_, context) =>
        {
            _requests.Add($"{context.Request.Method} {context.Request.Path}");
            context.Response.StatusCode = status;
            await context.Response.WriteAsync(bodies[_requests.Count - 1]);
            return true;
        };
        return await CliRun.Of(["compact", .. args, "--server", server.Address.ToString()]);
    }
}
