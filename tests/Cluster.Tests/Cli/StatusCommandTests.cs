using Microsoft.AspNetCore.Http;

namespace AkkaKv.Cli.Tests;

public sealed class StatusCommandTests
{
    private const string Serving =
        """
        {"clusterId":"6f00","ringEpoch":1,"partitions":256,"replicas":3,"writeQuorum":2,"readQuorum":2,
         "node":"n1","state":"serving","failuresSurvivable":1,"partitionsWithoutWriteQuorum":0,
         "load":{"reads":{"perSecond":1204.3,"p99Milliseconds":1.25},"writes":{"perSecond":0,"p99Milliseconds":0},"requestsActive":7,"requestsLimit":10000},
         "space":{"tableBytes":1288490188,"memtableBytes":4096,"freeBytes":90302210048,"readOnlyStores":0,"stalledStores":1},
         "repair":{"enabled":true,"oldestExchangeSeconds":412.5,"intervalSeconds":600},
         "hints":{"keys":1208,"bytes":3300000,"ranges":2,"targets":[
            {"name":"n2","replicaId":"9f03","hints":1200,"bytes":3200000,"ranges":2,"oldest":"2026-01-31T12:00:00Z","oldestSeconds":90},
            {"name":"n4","replicaId":"9f04","hints":8,"bytes":100000,"ranges":0,"oldest":"2026-01-31T12:00:00Z","oldestSeconds":7300}]},
         "moving":{"pending":12,"moved":3,"arriving":4,"pulled":1,"pulledBytes":5242880,"toHandOn":2,"paused":true},
         "members":[{"name":"n1","replicaId":"9f02","address":"akka.tcp://akkakv@127.0.0.1:4053","dataCenter":"dc1","rack":"r1",
                     "weight":1,"state":"up","isSelf":true,"share":0.3333,"partitions":256},
                    {"name":"n2","replicaId":"9f03","address":"akka.tcp://akkakv@127.0.0.1:4054","dataCenter":"dc1","rack":"r2",
                     "weight":1,"state":"down","since":"2026-01-31T12:00:00.000Z","witnesses":["n1","n3"],"reason":"it is silent",
                     "isSelf":false,"share":0.3333,"partitions":256}]}
        """;

    private const string Forming =
        """{"node":"n1","state":"forming","waitingFor":"1 more node","members":[{"name":"n1","state":"up","isSelf":true}]}""";

    [Fact]
    public async Task Status_should_show_the_lag_and_what_the_loss_of_a_data_center_stops()
    {
        const string DataCenters = """
            "dataCenters":[{"name":"dc1"},{"name":"[dc2]","inboundLagSeconds":0.4,"outboundLagSeconds":95},
            {"name":"dc3","inboundLagSeconds":7,"outboundLagSeconds":7,"isLagMeasured":false}],
            "dataCenterLosses":[{"name":"dc1","stopsStrongKeys":true,"stopsRingChanges":true},{"name":"[dc2]"}],"space":{
            """;
        await using var server = await ServerAsync(200, Serving.Replace("\"space\":{", DataCenters, StringComparison.Ordinal));

        var run = await CliRun.Of("status", "--server", server.Address.ToString());

        Assert.Contains(
            """
            Replication lag: up to 1 s from [dc2] to dc1, and 95 s from dc1 to [dc2]
            Replication lag: unknown, because dc3 has not reported since this node started
            Losing dc1 stops strong keys, ring changes and user changes
            Losing only [dc2] leaves all keys, ring changes and user changes available
            """,
            run.Text, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Status_should_show_key_estimates_and_what_blocks_purges()
    {
        const string Estimates = """
            "estimatedKeys":3000000,"space":{"liveKeys":1500000,"tombstones":4000,"expiredKeys":200,"reclaimableBytes":5242880,
            "purgeBlockedBy":"[n4] holds stray copies",
            """;
        await using var server = await ServerAsync(200, Serving.Replace("\"space\":{", Estimates, StringComparison.Ordinal));

        var run = await CliRun.Of("status", "--server", server.Address.ToString());

        Assert.Contains(
            """
            n1 holds about 1,500,000 live or recently expired keys (of 3,000,000 in the cluster) and 4,200 to purge; 5.00 MB is reclaimable
            Purges are blocked: [n4] holds stray copies
            """,
            run.Text, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Status_should_show_the_decision_of_the_autoscaler()
    {
        const string Autoscaler = """
            "autoscaler":{"node":"n2","reason":"[n4] is joining","lastAction":"scaling from 3 to 4 nodes",
            "lastActionAt":"2026-01-31T12:00:00.000Z"},"space":{
            """;
        await using var server = await ServerAsync(200, Serving.Replace("\"space\":{", Autoscaler, StringComparison.Ordinal));

        var run = await CliRun.Of("status", "--server", server.Address.ToString());

        Assert.Contains(
            """
            Autoscaler on n2: [n4] is joining
              Last action, at 2026-01-31 12:00:00 UTC: scaling from 3 to 4 nodes
            """,
            run.Text, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Status_should_count_the_received_partitions_that_are_no_longer_moving()
    {
        const string Progress = """
            "moving":{"completedPartitions":6,"completedBytes":31457280,"partialBytes":1048576,
            """;
        await using var server = await ServerAsync(200, Serving.Replace("\"moving\":{", Progress, StringComparison.Ordinal));

        var run = await CliRun.Of("status", "--server", server.Address.ToString());

        Assert.Contains("n1 has received 6 of 9 (31.0 MB)", run.Text, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Redirected_status_should_not_wrap_long_lines()
    {
        var reason = string.Join(", ", Enumerable.Repeat("it is silent", 30));
        var findings = $$""" "allFindings":[{"what":"{{reason}}"}],"space":{ """;
        await using var server = await ServerAsync(200, Serving.Replace("\"space\":{", findings, StringComparison.Ordinal));

        var run = await CliRun.Of("status", "--server", server.Address.ToString());

        Assert.Contains(reason, run.Text, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Status_should_fit_on_one_screen()
    {
        await using var server = await ServerAsync(200, Serving);

        var run = await CliRun.Of("status", "--server", server.Address.ToString());

        Assert.Equal(ExitCode.Success, run.ExitCode);
        Assert.Equal(
            $"""
            Cluster 6f00, ring epoch 1, 256 partitions
            3 replicas of each key; W=2, R=2 by default
            1 more node can fail without making any key unavailable.
            n1 coordinates 1,204.3 reads/s (p99 1.25 ms) and no writes; 7 of at most 10,000 requests are in flight
            n1 holds 1.20 GB in tables and 4.00 KB in memory and commit logs, 84.1 GB free
            1 of its stores are stalling writes until compaction catches up
            Every partition of n1 was compared with another owner within 7 min
            n1 has pending hints: n2 1,200 keys and 2 ranges (3.05 MB, oldest 90 s); n4 8 keys (97.7 KB, oldest 2 h)
            Moving: 12 partitions are waiting for data, 3 are nearly done; n1 has received 1 of 4 (5.00 MB); n1 has 2 to hand off; paused at n1
            ╭──────┬───────┬─────────┬────────────┬─────────┬────────┬────────────────╮
            │ Node │ State │    Owns │ Partitions │ DC/rack │ Weight │ Address        │
            ├──────┼───────┼─────────┼────────────┼─────────┼────────┼────────────────┤
            │ n1 * │ up    │ 100.0 % │        256 │ dc1/r1  │      1 │ 127.0.0.1:4053 │
            │ n2   │ down  │ 100.0 % │        256 │ dc1/r2  │      1 │ 127.0.0.1:4054 │
            ╰──────┴───────┴─────────┴────────────┴─────────┴────────┴────────────────╯
            * responding node ({server.Address.Authority}); n1 is serving

            """,
            run.Text);
    }

    [Fact]
    public async Task Outage_should_come_first_and_replace_the_fault_tolerance()
    {
        const string Health =
            """
            "health":{"level":"critical","headline":"All strong keys are unavailable","detail":"No majority."},"allFindings":[],"failuresSurvivable"
            """;
        await using var server = await ServerAsync(200, Serving.Replace("\"failuresSurvivable\"", Health, StringComparison.Ordinal));

        var run = await CliRun.Of("status", "--server", server.Address.ToString());

        Assert.Equal(ExitCode.Success, run.ExitCode);
        Assert.StartsWith("All strong keys are unavailable. No majority.\n", run.Text, StringComparison.Ordinal);
        Assert.DoesNotContain("can fail", run.Text, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Warnings_should_be_printed_without_changing_the_exit_code()
    {
        const string Warnings =
            """
            "allFindings":[{"kind":"certificate-expired","what":"The certificate CN=[red] on n2 expired."}],
            "warnings":[{"kind":"open-http-port","what":"The HTTP port of n2 is open.","nextStep":"Add users."}],"failuresSurvivable"
            """;
        await using var server = await ServerAsync(200, Serving.Replace("\"failuresSurvivable\"", Warnings, StringComparison.Ordinal));

        var run = await CliRun.Of("status", "--server", server.Address.ToString());

        Assert.Equal(ExitCode.Success, run.ExitCode);
        Assert.Contains("The certificate CN=[red] on n2 expired.\nThe HTTP port of n2 is open.\n  Add users.\n", run.Text, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("", "akkakv cluster finalize")]
    [InlineData("\"n2 runs an earlier release\"", "Cannot finalize yet: n2 runs an earlier release")]
    public async Task Status_should_print_what_waits_for_finalization(string blockers, string nextStep)
    {
        var upgrade = $$"""
            "upgrade":{"finalized":false,"version":"0.6.0","waiting":[{"name":"a","description":"A feature"}],"blockers":[{{blockers}}]},
            """;
        await using var server = await ServerAsync(
            200, Serving.Replace("\"failuresSurvivable\"", upgrade + "\"failuresSurvivable\"", StringComparison.Ordinal));

        var run = await CliRun.Of("status", "--server", server.Address.ToString());

        Assert.Equal(ExitCode.Success, run.ExitCode);
        Assert.Contains("The upgrade to version 0.6.0 is not finalized", run.Text, StringComparison.Ordinal);
        Assert.Contains("  Waiting: A feature\n", run.Text, StringComparison.Ordinal);
        Assert.Contains(nextStep, run.Text, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Status_should_print_each_finding_with_the_command_to_paste()
    {
        const string Findings =
            """
            "allFindings":[{"kind":"node-waits","subject":"n4","what":"n4 is waiting to join.","since":"2026-01-31T12:00:00.000Z",
                            "nextStep":"Let it in, then commit the change.","command":"akkakv cluster join n4"},
                           {"kind":"copies","what":"Some keys have 2 of 3 copies: the others are being made."}],
            """;
        await using var server = await ServerAsync(200, Serving.Replace("\"failuresSurvivable\":1,", Findings + "\"failuresSurvivable\":0,", StringComparison.Ordinal));

        var run = await CliRun.Of("status", "--server", server.Address.ToString());

        Assert.Contains(
            """
            W=2, R=2 by default
            n4 is waiting to join. Since 2026-01-31 12:00:00 UTC.
              Let it in, then commit the change.
              akkakv cluster join n4
            Some keys have 2 of 3 copies: the others are being made.
            n1 coordinates
            """,
            run.Text,
            StringComparison.Ordinal);
    }

    [Fact]
    public async Task Status_should_print_the_response_unchanged_as_json()
    {
        await using var server = await ServerAsync(200, Serving);

        var run = await CliRun.Of("status", "--json", "--server", server.Address.ToString());

        Assert.Equal(1, run.Text.Count(each => each == '\n'));
        Assert.Equal(1, run.Json.GetProperty("failuresSurvivable").GetInt32());
        Assert.Equal("akka.tcp://akkakv@127.0.0.1:4054", run.Json.GetProperty("members")[1].GetProperty("address").GetString());
    }

    [Fact]
    public async Task Status_should_say_what_is_missing_while_there_is_no_ring()
    {
        await using var server = await ServerAsync(503, Forming);

        var run = await CliRun.Of("status", "--server", server.Address.ToString());

        Assert.Equal(ExitCode.Unavailable, run.ExitCode);
        Assert.StartsWith("No ring yet. n1 is forming, waiting for 1 more node.", run.Text, StringComparison.Ordinal);
        Assert.Contains("│ n1 * │", run.Text, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Status_should_prefer_a_node_that_serves()
    {
        await using var forming = await ServerAsync(503, Forming);
        await using var serving = await ServerAsync(200, Serving);

        var run = await CliRun.Of(
            "status", "--server", $"{(await FakeServer.ClosedAsync()).Authority},{forming.Address.Authority},{serving.Address.Authority}");

        Assert.Equal(ExitCode.Success, run.ExitCode);
        Assert.Single(forming.Seen);
    }

    [Fact]
    public async Task Status_should_report_a_server_that_is_not_a_node()
    {
        await using var server = await ServerAsync(200, "<html>");

        var run = await CliRun.Of("status", "--server", server.Address.ToString());

        Assert.Equal(ExitCode.Failed, run.ExitCode);
        Assert.Contains("Is it an AkkaKv node", run.Error, StringComparison.Ordinal);
    }

    private static async Task<FakeServer> ServerAsync(int status, string body)
    {
        var server = await FakeServer.OpenAsync();
        server.Script = async (_, context) =>
        {
            context.Response.StatusCode = status;
            await context.Response.WriteAsync(body);
            return true;
        };
        return server;
    }
}
