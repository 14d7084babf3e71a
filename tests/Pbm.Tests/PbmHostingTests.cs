using Petabridge.Cmd;
using Petabridge.Cmd.Host;
using Xunit;

namespace AkkaKv.Pbm.Tests;

/// <summary>Tests the node's palettes against stubs. Compatibility with the real Petabridge.Cmd packages is not tested.</summary>
public sealed class PbmHostingTests(PbmNode pbm) : IClassFixture<PbmNode>
{
    private PetabridgeCmd Host => PetabridgeCmd.Get(pbm.ActorSystem);

    [Fact]
    public void Host_should_have_the_palettes_and_listen_on_this_machine_only()
    {
        Assert.Equal(["cluster", "cluster-sharding", "kv"], Host.Palettes.Keys.Order());
        Assert.Equal(
            ["get", "put", "update", "delete", "explain", "ring", "hints", "repair", "compact", "compaction"],
            Host.Palettes["kv"].Palette.Commands.Select(command => command.Name));
        Assert.Equal("127.0.0.1", pbm.ActorSystem.Settings.Config.GetString("petabridge.cmd.host"));
        Assert.Equal(9111, pbm.ActorSystem.Settings.Config.GetInt("petabridge.cmd.port"));
    }

    [Fact]
    public async Task Kv_should_put_get_and_delete()
    {
        Assert.Equal(["not found"], await LinesAsync("get", ("-k", "name")));
        Assert.Equal(["[n1,1]"], await LinesAsync("put", ("-k", "name"), ("-v", "john")));
        Assert.Equal(["[n1,1] john"], await LinesAsync("get", ("-k", "name")));
        Assert.Equal(["[n1,2]"], await LinesAsync("delete", ("-k", "name")));
        Assert.Equal(["not found"], await LinesAsync("get", ("-k", "name")));
    }

    [Fact]
    public async Task Kv_should_update_a_counter()
    {
        Assert.Equal(["[n1,1] 5"], await LinesAsync("update", ("-k", "visits"), ("-v", """{"counter":{"add":5}}""")));
        Assert.Equal(["[n1,1] 5"], await LinesAsync("get", ("-k", "visits")));
    }

    [Fact]
    public async Task Kv_should_show_key_ring_hints_and_repair()
    {
        await LinesAsync("put", ("-k", "shown"), ("-v", "x"));
        Assert.Equal(["n1 | owner | [n1,1]"], await LinesAsync("explain", ("-k", "shown")));
        Assert.Equal(["n1 | 8 partitions | up"], await LinesAsync("ring"));
        Assert.Equal(["no pending hints"], await LinesAsync("hints"));
        Assert.Matches("^every partition was compared within 0 s; 0 comparisons, 0 differences$", Assert.Single(await LinesAsync("repair")));
    }

    [Fact]
    public async Task Kv_should_start_and_show_a_compaction()
    {
        // A compaction would purge the tombstones of the other tests, so it gets its own node.
        var other = new PbmNode();
        await other.InitializeAsync();
        try
        {
            var tests = new PbmHostingTests(other);
            Assert.Equal(["n1 | idle | 0 keys purged | 0 bytes"], await tests.LinesAsync("compaction"));
            Assert.Equal(["n1 | purging | 0 keys purged | 0 bytes"], await tests.LinesAsync("compact"));
        }
        finally
        {
            await other.DisposeAsync();
        }
    }

    [Fact]
    public async Task Kv_should_say_what_is_wrong()
    {
        var answer = Assert.IsType<ErroredCommandResponse>(Assert.Single(
            await Host.ExecuteAsync("kv", "get", ("-k", new string('k', 2_000))).WaitAsync(TimeSpan.FromSeconds(30))));
        Assert.Contains("1024", answer.Text, StringComparison.Ordinal);
    }

    private async Task<List<string>> LinesAsync(string command, params (string Switch, string Value)[] arguments)
    {
        var lines = await Host.ExecuteAsync("kv", command, arguments).WaitAsync(TimeSpan.FromSeconds(30));
        Assert.Same(CommandResponse.Empty, lines[^1]);
        return [.. lines.SkipLast(1).Select(line => line.Text)];
    }
}
