using Microsoft.AspNetCore.Http;

namespace AkkaKv.Cli.Tests;

public sealed class PlanViewTests
{
    private const string Figures =
        """
        "replicas":3,"writeQuorum":2,"readQuorum":2,"failuresSurvivable":1,"failuresSurvivableMeanwhile":0,"failuresSurvivableAfterward":1,
        "fatalPairShare":1,"fatalPairShareAfterward":0.25,"mostPeersAfterward":10,"dataCenterLosses":[{"name":"east","stopsStrongKeys":true}]
        """;

    private const string Join =
        $$"""
        {"edits":["n3 joins"],"moves":128,"bytes":1073741824,"seconds":31,"warning":"[n3] may lack disk space.",{{Figures}},
         "streams":[{"from":"n2","to":"n3","partitions":128}],"members":[
          {"name":"n1","dataCenter":"west","state":"member","weight":1,"before":256,"after":256},
          {"name":"n2","dataCenter":"east","state":"member","weight":1,"before":256,"after":128},
          {"name":"n3","dataCenter":"east","state":"joining","weight":1,"before":0,"after":128}]}
        """;

    [Fact]
    public async Task Staging_a_rule_should_print_only_the_rule()
    {
        const string Rule = $$"""{"edits":["[cart/]: strong"],"members":[{"name":"n1","before":256,"after":256}],{{Figures}} }""";

        Assert.Equal("Staged changes:\n  [cart/]: strong\n", await RunAsync(Rule, "rule", "cart/", "strong"));
    }

    [Fact]
    public async Task Staging_a_join_should_print_the_members_that_change_and_the_risks() => Assert.Equal(
        """
        Staged changes:
          n3 joins
        128 partition replicas will move: about 1.00 GB in 31 s.
        ╭──────┬──────┬─────────┬────────┬────────────────┬───────────╮
        │ Node │ DC   │ State   │ Weight │ Partitions now │ Afterward │
        ├──────┼──────┼─────────┼────────┼────────────────┼───────────┤
        │ n2   │ east │ member  │      1 │            256 │       128 │
        │ n3   │ east │ joining │      1 │              0 │       128 │
        ╰──────┴──────┴─────────┴────────┴────────────────┴───────────╯
        Node failures tolerated: 1 now, 0 during the change, 1 afterward
        Losing east stops strong keys
        Warning: [n3] may lack disk space.

        """,
        await RunAsync(Join, "join", "n3"));

    [Fact]
    public async Task Plan_should_add_the_other_members_the_transfers_and_the_quorums()
    {
        var text = await RunAsync(Join, "plan");

        Assert.Contains("│ n1   │ west │", text, StringComparison.Ordinal);
        Assert.Contains("│ n2   │ n3 │        128 │", text, StringComparison.Ordinal);
        Assert.Contains("3 replicas of each key; W=2, R=2 by default", text, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(11, false)]
    [InlineData(12, true)]
    public async Task Risk_of_losing_two_nodes_should_be_shown_only_if_regrouping_can_lower_it(int members, bool isShown)
    {
        var plan = $$"""{"edits":["regroup"],"moves":1,{{Figures}},"members":[{{string.Join(',', Enumerable.Repeat("{}", members))}}]}""";

        var text = await RunAsync(plan, "regroup");

        Assert.Equal(isShown, text.Contains("its majority: 100% now, 25% afterward", StringComparison.Ordinal));
    }

    private static async Task<string> RunAsync(string response, params string[] args)
    {
        await using var server = await FakeServer.OpenAsync();
        server.Script = async (_, context) =>
        {
            await context.Response.WriteAsync(response);
            return true;
        };
        return (await CliRun.Of(["cluster", .. args, "-s", server.Address.Authority])).Text;
    }
}
