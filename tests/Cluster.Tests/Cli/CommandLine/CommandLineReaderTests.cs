using System.Text.RegularExpressions;
using Microsoft.Extensions.Time.Testing;

namespace AkkaKv.Cli.Tests;

/// <summary>Invalid and unusual command lines.</summary>
public sealed class CommandLineReaderTests
{
    [Theory]
    [InlineData("--josn is not an option of put; did you mean --json?", "put", "name", "--josn")]
    [InlineData("--port is not an option of get; did you mean --server?", "get", "name", "--port", "8081")]
    [InlineData("Unknown command incr; did you mean add?", "incr", "hits")]
    [InlineData("--josn is not an option of delete; did you mean --json?", "delete", "--josn")]
    [InlineData("--josn is not an option of cluster join; did you mean --json?", "cluster", "join", "n4", "--josn")]
    [InlineData("--sotr is not an option of export; did you mean --sort?", "export", "--sotr")]
    [InlineData("--keys-only is not an option of export.", "export", "--keys-only")]
    [InlineData("--if_match is not an option of put; did you mean --if-match?", "put", "k", "v", "--if_match=e1")]
    [InlineData("--part is not an option of repair; did you mean --partition?", "repair", "--part", "3")]
    [InlineData("--endpoints is not an option of get; did you mean --server?", "get", "k", "--endpoints=127.0.0.1:1")]
    [InlineData("-server is not an option of get; did you mean --server?", "get", "k", "-server", "127.0.0.1:1")]
    [InlineData("-sever is not an option of get; did you mean --server?", "get", "k", "-sever", "127.0.0.1:1")]
    [InlineData("-x is not an option of get.", "get", "-x")]
    [InlineData("--josn is not an option.", "--josn")]
    [InlineData("--file needs a value, but --ttl looks like an option.", "put", "k", "--file", "--ttl", "5")]
    [InlineData("--file needs a value, but --josn looks like an option.", "put", "k", "--file", "--josn")]
    [InlineData("--timeout needs a value.", "get", "k", "--timeout")]
    [InlineData("Unknown command set; did you mean put?", "set", "name", "john")]
    [InlineData("Unknown command del; did you mean delete?", "del", "name")]
    [InlineData("Unknown command ls; did you mean list?", "ls")]
    [InlineData("Unknown command keys; did you mean list?", "keys", "*")]
    [InlineData("Unknown command stauts; did you mean status?", "stauts")]
    [InlineData("Unknown command join; did you mean cluster join?", "join", "n4")]
    [InlineData("Unknown command jion; did you mean join?", "cluster", "jion", "n4")]
    [InlineData("Unknown command nodes; did you mean cluster show?", "cluster", "nodes")]
    [InlineData("Unknown command frobnicate.", "frobnicate")]
    [InlineData("cluster needs a command.", "cluster")]
    [InlineData("cluster join needs NODE.", "cluster", "join")]
    [InlineData("node needs --config FILE.", "node")]
    [InlineData("Unexpected argument for put: world.", "put", "greeting", "hello", "world")]
    public async Task Typo_should_be_reported_with_a_suggestion(string message, params string[] args)
    {
        await using var server = await FakeServer.OpenAsync();

        var run = await RunAsync(server, args);

        Assert.Equal((ExitCode.Usage, "", "akkakv: " + message), (run.ExitCode, run.Text, run.Error.Split('\n')[0]));
        Assert.Empty(server.Seen);
    }

    [Theory]
    [InlineData("redis-cli", "set setnx setex expire mset get mget del unlink exists ttl keys scan dbsize info ping save restore")]
    [InlineData("redis-cli cluster", "cluster nodes", "cluster info", "cluster meet", "cluster forget", "cluster failover")]
    [InlineData("etcdctl", "put get del member endpoint snapshot")]
    [InlineData("riak-admin", "member-status ring-status transfers diag join leave plan commit clear replace")]
    [InlineData("a shell", "ls cat rm list start run backup")]
    public async Task Suggestion_for_a_command_of_another_store_should_exist(string program, params string[] typed)
    {
        foreach (var words in typed.Length > 1 ? typed.Select(each => each.Split(' ')) : typed[0].Split(' ').Select(word => new[] { word }))
        {
            var run = await CliRun.Of([.. words, "--help"]);
            if (run.ExitCode == ExitCode.Success) continue;

            var command = Regex.Match(run.Error, "Use `akkakv ([a-z ]*[a-z])").Groups[1].Value;
            var help = await CliRun.Of([.. command.Split(' '), "--help"]);
            Assert.True(help.ExitCode == ExitCode.Success && command.Length > 0, $"{program} {string.Join(' ', words)}: {run.Error}");
        }
    }

    [Theory]
    [InlineData("-5", "-5")]
    [InlineData("-", "- milk\n- bread")]
    [InlineData("true", "true", "--json")]
    [InlineData("--josn", "--", "--josn")]
    [InlineData("-x", "-w2", "--", "-x")]
    public async Task Value_should_be_stored_unchanged(string written, params string[] args)
    {
        await using var server = await FakeServer.OpenAsync();

        var run = await RunAsync(server, ["put", "k", .. args.Contains("--json") ? args.Reverse() : args]);

        Assert.Equal((ExitCode.Success, ""), (run.ExitCode, run.Error));
        Assert.StartsWith(written, System.Text.Encoding.UTF8.GetString(server.Store["k"]!), StringComparison.Ordinal);
    }

    [Fact]
    public async Task Value_of_an_option_may_begin_with_a_dash()
    {
        await using var server = await FakeServer.OpenAsync();

        await RunAsync(server, "get", "k", "--context", "-rAQx7Zt1mP0-_k");
        await RunAsync(server, "get", "k", "--context=--json");

        Assert.Equal(["-rAQx7Zt1mP0-_k", "--json"], server.Seen.Select(seen => seen.Headers["X-AkkaKv-Context"]));
    }

    [Fact]
    public async Task Options_may_precede_the_command()
    {
        await using var server = await FakeServer.OpenAsync();
        var port = server.Address.Port.ToString(System.Globalization.CultureInfo.InvariantCulture);

        var put = await CliRun.Of("-s", port, "put", "k", "v");
        var get = await CliRun.Of("--json", $"--server={port}", "get", "k");

        Assert.Equal((ExitCode.Success, "v"), (put.ExitCode, get.Json.GetProperty("value").GetString()));
    }

    [Theory]
    [InlineData("put", "--help")]
    [InlineData("cluster join", "--help")]
    public async Task Help_should_be_a_command_too(string command, string option)
    {
        var words = command.Split(' ');

        var help = await CliRun.Of(["help", .. words]);

        Assert.Contains($" {command} <", help.Text, StringComparison.Ordinal);
        Assert.Equal((await CliRun.Of([.. words, option])).Text, help.Text);
        Assert.Equal((await CliRun.Of("--version")).Text, (await CliRun.Of("version")).Text);
    }

    [Fact]
    public async Task Commands_in_messages_should_go_to_the_servers_of_the_command_line()
    {
        await using var server = await FakeServer.OpenAsync();
        server.Script = async (_, context) =>
        {
            await FakeServer.Answer(503, "NotEnoughReplicas")(context);
            return true;
        };

        // The clock stands still, so the only attempt cannot time out before the response arrives.
        var run = await CliRun.In(new() { Time = new FakeTimeProvider() }, "put", "k", "v", "--timeout", "1ms", "-s", server.Address.Authority);

        Assert.Contains($"`akkakv status -s {server.Address.Authority}` to see which nodes are down", run.Error, StringComparison.Ordinal);
    }

    private static Task<CliRun> RunAsync(FakeServer server, params string[] args) =>
        CliRun.In(new() { Environment = { [ServerSet.EnvironmentVariable] = server.Address.ToString() }, InputIsTerminal = true }, args);
}
