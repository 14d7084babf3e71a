using Microsoft.AspNetCore.Http;

namespace AkkaKv.Cli.Tests;

public sealed class CommitCommandTests
{
    private const string Pending = """{"ringEpoch":5,"moves":0,"pendingRules":["lock/"]}""";
    private const string Earlier = """{"ringEpoch":5,"moves":9,"pendingRules":["lock/"],"earlierRules":["lock/"]}""";
    private const string Stale = """{"ringEpoch":4,"pendingRules":[]}""";
    private const string Active = """{"ringEpoch":7,"pendingRules":[]}""";

    [Fact]
    public async Task Commit_should_wait_for_a_strong_rule_and_ignore_stale_nodes()
    {
        var (run, requests) = await CommitAsync([Pending, Stale, Pending, Active]);

        Assert.Equal((ExitCode.Success, 4), (run.ExitCode, requests));
        Assert.Equal("Committed as ring epoch 5.\nThe rule for 'lock/' is in effect.\n", run.Text);
    }

    [Theory]
    [InlineData(Pending, 1, 2)]
    [InlineData("""{"ringEpoch":5,"moves":9,"pendingRules":["lock/"]}""", 1, 2)]
    [InlineData(Pending, 0, 1, "--no-wait")]
    [InlineData(Earlier, 0, 1)]
    [InlineData(Earlier, 1, 2, "--strict")]
    public async Task Commit_should_fail_if_its_rule_is_still_pending(string response, int exitCode, int expectedRequests, params string[] options)
    {
        var (run, requests) = await CommitAsync([response, "not JSON"], options);

        Assert.Equal(((ExitCode)exitCode, expectedRequests), (run.ExitCode, requests));
        Assert.Contains("The rule for 'lock/' is committed but still pending.", run.Error, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(Pending)]
    [InlineData("""{"ringEpoch":5,"moves":0}""")]
    public async Task Json_should_list_the_rules_that_are_pending_after_the_wait(string response)
    {
        var (run, _) = await CommitAsync([response, Active], "--json");

        Assert.Equal(("""{"ringEpoch":5,"moves":0,"pendingRules":[]}""", ""), (run.Text.TrimEnd(), run.Error));
    }

    [Fact]
    public async Task Strict_commit_should_fail_only_if_a_rule_is_still_pending()
    {
        Assert.Equal(ExitCode.Failed, (await CommitAsync([Pending, "not JSON"], "--strict")).Run.ExitCode);
        Assert.Equal(ExitCode.Failed, (await CommitAsync([Pending], "--strict", "--no-wait", "--json")).Run.ExitCode);
        Assert.Equal(ExitCode.Success, (await CommitAsync([Pending, Active], "--strict")).Run.ExitCode);
    }

    [Fact]
    public async Task Wait_should_cover_the_moves_of_the_committed_ring_and_then_its_rules()
    {
        const string Commit = """{"ringEpoch":5,"moves":9,"pendingRules":["lock/"]}""";
        const string BeforeCommit = """{"ringEpoch":4,"progress":{"isFinished":true}}""";
        const string Finished = """{"ringEpoch":7,"progress":{"isFinished":true}}""";

        var (run, requests) = await CommitAsync([Commit, BeforeCommit, Finished, Active], "--wait");

        Assert.Equal((ExitCode.Success, 4), (run.ExitCode, requests));
        Assert.Equal(
            "Committed as ring epoch 5. Moving 9 partition replicas.\nAll moves have finished.\nThe rule for 'lock/' is in effect.\n", run.Text);
    }

    [Fact]
    public async Task Json_should_report_the_commit_although_the_wait_has_timed_out()
    {
        const string Moving = """{"ringEpoch":5,"state":"moving","pending":9}""";

        var (run, _) = await CommitAsync(["""{"ringEpoch":5,"moves":9}""", Moving, Moving], "--wait-timeout", "1ms", "--json");

        Assert.Equal((ExitCode.Failed, 5), (run.ExitCode, run.Json.GetProperty("ringEpoch").GetInt32()));
        Assert.StartsWith("""{"error":"Timeout",""", run.Error, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Contradictory_options_should_commit_nothing()
    {
        var (run, requests) = await CommitAsync([Pending], "--wait", "--no-wait");

        Assert.Equal((ExitCode.Usage, 0), (run.ExitCode, requests));
    }

    private static async Task<(CliRun Run, int Requests)> CommitAsync(string[] responses, params string[] options)
    {
        await using var server = await FakeServer.OpenAsync();
        server.Script = async (_, context) =>
        {
            await context.Response.WriteAsync(responses[server.Seen.Count - 1]);
            return true;
        };
        return (await CliRun.Of(["cluster", "commit", "-s", server.Address.Authority, .. options]), server.Seen.Count);
    }
}
