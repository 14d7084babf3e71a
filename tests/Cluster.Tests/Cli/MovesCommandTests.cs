using Microsoft.AspNetCore.Http;

namespace AkkaKv.Cli.Tests;

public sealed class MovesCommandTests
{
    [Fact]
    public async Task Moves_should_show_the_progress_of_the_cluster_and_its_errors()
    {
        var text = await MovesAsync("""
            {"node":"n1","state":"moving","progress":{"partitionsDone":48,"partitionsLeft":144,"bytesDone":1073741824,"bytesLeft":3221225472,
            "bytesPerSecond":104857600,"secondsLeft":31,"members":[{"name":"[n4]","partitionsDone":48,"partitionsLeft":144,"error":"[disk] full"}]}}
            """);

        Assert.Contains("cluster progress: 48 of 192 partition replicas, 1.00 GB of 4.00 GB\nrate: 100 MB/s\ntime left: 31 s\n", text, StringComparison.Ordinal);
        Assert.Contains("error on [n4]: [disk] full", text, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Moves_should_show_no_progress_for_a_finished_change() =>
        Assert.Equal("node: n1\nstate: done\n", await MovesAsync("""{"node":"n1","state":"done","progress":{"partitionsDone":192}}"""));

    [Theory]
    [InlineData("All moves have finished.\n", "--wait")]
    [InlineData("{\"progress\":{\"isFinished\":true}}\n", "--wait", "--json")]
    public async Task Wait_should_print_only_the_result(string expected, params string[] options) =>
        Assert.Equal(expected, await MovesAsync("""{"progress":{"isFinished":true}}""", options));

    private static async Task<string> MovesAsync(string response, params string[] options)
    {
        await using var server = await FakeServer.OpenAsync();
        server.Script = async (_, context) =>
        {
            await context.Response.WriteAsync(response);
            return true;
        };
        return (await CliRun.Of(["cluster", "moves", "-s", server.Address.Authority, .. options])).Text;
    }
}
