using Microsoft.AspNetCore.Http;

namespace AkkaKv.Cli.Tests;

public sealed class TopCommandTests
{
    [Fact]
    public async Task Top_should_show_unhealthy_nodes_first_and_fit_into_80_columns()
    {
        await using var server = await FakeServer.OpenAsync();
        var asked = "";
        server.Script = async (_, context) =>
        {
            if (context.Request.Path == "/cluster/clients")
            {
                await context.Response.WriteAsync("""{"hotKeys":[{"key":"user:1","perSecond":900},{"key64":"/w==","perSecond":1000}]}""");
                return true;
            }

            asked = $"{context.Request.Path}{context.Request.QueryString}";
            await context.Response.WriteAsync(
                """
                {"node":"n1","clusterId":"6f00","ringEpoch":3,"failuresSurvivable":0,
                 "moving":{"pending":12,"moved":3,"arriving":0,"pulled":0,"pulledBytes":0,"toHandOn":0,"paused":false},
                 "allFindings":[{"what":"n2 does not response."}],
                 "members":[
                  {"name":"n10","state":"up"},
                  {"name":"n1","state":"up","figures":{
                    "load":{"reads":{"perSecond":12304.4,"p50Milliseconds":0.4,"p99Milliseconds":3.25,"p999Milliseconds":12},
                            "writes":{"perSecond":310.1,"p50Milliseconds":1.2,"p99Milliseconds":3.5,"p999Milliseconds":8},"requestsActive":7,"requestsLimit":10000},
                    "space":{"tableBytes":1288490188,"memtableBytes":4096,"readOnlyStores":0,"stalledStores":0},"hints":{"targets":[{"name":"n2","hints":59}]}}},
                  {"name":"n2","state":"down"}]}
                """);
            return true;
        };

        var run = await CliRun.Of("top", "--server", server.Address.ToString());

        Assert.Equal("/cluster/status?figures=now", asked);
        Assert.Equal(
            """
            2 of 3 nodes up, no fault tolerance, 12,304 reads/s, 310 writes/s
            ╭──────┬───────┬─────────┬──────────┬─────┬─────┬──────────┬─────────┬───────╮
            │ Node │ State │ Reads/s │ Writes/s │ p50 │ p99 │ p99.9 ms │    Data │ Hints │
            ├──────┼───────┼─────────┼──────────┼─────┼─────┼──────────┼─────────┼───────┤
            │ n2   │ down  │       - │        - │   - │   - │        - │       - │     - │
            │ n1   │ up    │  12,304 │      310 │ 1.2 │ 3.5 │       12 │ 1.20 GB │    59 │
            │ n10  │ up    │       - │        - │   - │   - │        - │       - │     - │
            ╰──────┴───────┴─────────┴──────────┴─────┴─────┴──────────┴─────────┴───────╯
            Hot keys (requests/s): base64:/w== 1,000, user:1 900
            Moving: 12 partitions are waiting for data, 3 are nearly done
            n2 does not response.

            """,
            run.Text);
        Assert.All(run.Text.Split('\n'), line => Assert.InRange(line.Length, 0, 80));
    }

    [Fact]
    public async Task Top_should_group_nodes_by_data_center_within_80_columns()
    {
        await using var server = await FakeServer.OpenAsync();
        server.Script = async (_, context) =>
        {
            await context.Response.WriteAsync(
                """
                {"node":"n1","members":[
                  {"name":"n1","state":"up","dataCenter":"west","figures":{"space":{"tableBytes":1288490188}}},
                  {"name":"n2","state":"up","dataCenter":"east"}]}
                """);
            return true;
        };

        var run = await CliRun.Of("top", "--server", server.Address.ToString());

        Assert.Matches(@"│ n2   │ east │ up .*\n│ n1   │ west │ up ", run.Text);
        Assert.All(run.Text.Split('\n'), line => Assert.InRange(line.Length, 0, 80));
    }
}
