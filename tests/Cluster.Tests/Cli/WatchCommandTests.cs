using System.Text.Json;
using AkkaKv.Cli;
using AkkaKv.Cli.Tests;
using AkkaKv.Protocol;
using AkkaKv.Testing;

namespace AkkaKv.Cluster.Tests;

public sealed class WatchCommandTests
{
    private static readonly TimeSpan Limit = TimeSpan.FromSeconds(60);

    [Theory]
    [InlineData("watch")]
    [InlineData("watch", "a", "--prefix", "a")]
    [InlineData("watch", "--prefix", "YQ==", "--key64")]
    [InlineData("watch", "a", "--limit", "0")]
    public async Task Invalid_arguments_should_be_usage_errors(params string[] args) =>
        Assert.Equal(ExitCode.Usage, (await CliRun.Of([.. args, "--server", $"{LoopbackPorts.Reserve()}"])).ExitCode);

    [Fact]
    public async Task Unreachable_cluster_should_be_reported_with_its_address()
    {
        var port = $"{LoopbackPorts.Reserve()}";
        var run = await CliRun.Of("watch", "a", "--server", port, "--timeout", "2s");
        Assert.Equal(ExitCode.Unavailable, run.ExitCode);
        Assert.Contains("cannot be reached", run.Error, StringComparison.Ordinal);
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task Changes_should_be_printed_as_text_or_json_and_resume_from_a_token()
    {
        await using var cluster = await InProcessCluster.StartAsync(1);
        await cluster.PutAsync(("user/a\tb", "two\nlines"), ("other", "1"));
        var text = await cluster.RunAsync("watch", "--prefix", "user/", "--existing", "--limit", "1");
        Assert.Equal((ExitCode.Success, "put\tuser/a\\tb\ttwo\\nlines\n"), (text.ExitCode, text.Text));

        await using var watch = AkkaKvProcess.Start("watch", "--prefix", "user/", "--json", "--server", cluster.Address);
        await watch.WaitForLineAsync("caught-up", Limit);
        await cluster.SendAsync<Written>(new Put("user/c"u8.ToArray(), new byte[] { 0xff }));
        await watch.WaitForLineAsync("value64", Limit);
        watch.Interrupt();
        Assert.Equal((int)ExitCode.Interrupted, await watch.WaitForExitAsync(Limit));
        var put = watch.Log.Split('\n', StringSplitOptions.RemoveEmptyEntries).Select(line => JsonElement.Parse(line)).ToList()[^1];
        Assert.Equal(("put", "user/c", "/w=="), (Field("type"), Field("key"), Field("value64")));

        await cluster.SendAsync<Deleted>(new Delete("user/c"));
        var resumed = await cluster.RunAsync("watch", "--prefix", "user/", $"--resume={Field("resumeToken")}", "--limit", "1");
        Assert.Equal("delete\tuser/c\n", resumed.Text);

        string? Field(string name) => put.GetProperty(name).GetString();
    }

    [Fact]
    public async Task Wildcard_should_be_matched_literally_with_a_warning()
    {
        await using var cluster = await InProcessCluster.StartAsync(1);
        await cluster.PutAsync(("job*", "1"), ("job", "2"));

        var run = await cluster.RunAsync("watch", "--prefix", "job*", "--existing", "--limit", "1");

        Assert.Equal("put\tjob*\t1\n", run.Text);
        Assert.Contains("The * in 'job*' is matched literally", run.Error, StringComparison.Ordinal);
    }

    [Fact]
    public void Prefix_without_existing_keys_should_be_reported()
    {
        using var error = new StringWriter();
        using var stop = new StopSignals();
        var terminal = new Terminal { Input = Stream.Null, Output = Stream.Null, Error = error, Stop = stop };
        var printer = new WatchPrinter(terminal, new WatchKeys("Job") { IsPrefix = true, IncludesExisting = true }, isJson: false, limit: 1);

        printer.Print(new WatchBatch([new WatchCaughtUp()], "token"));

        Assert.Contains("No keys match the prefix yet", error.ToString(), StringComparison.Ordinal);
    }

    [ProgramFact("bash", "head")]
    [Soak("tools")]
    public async Task Command_should_exit_when_its_pipe_closes_even_if_nothing_changes()
    {
        await using var cluster = await InProcessCluster.StartAsync(1);
        await using var run = AkkaKvProcess.StartInto("head -n 1", "watch", "a", "--json", "--server", cluster.Address);
        Assert.Equal(0, await run.WaitForExitAsync(Limit));
        Assert.EndsWith($"ended with {(int)ExitCode.OutputClosed}", run.Log.TrimEnd(), StringComparison.Ordinal);
    }

    /// <summary>The watch is served by the key's first owner, which the test does not know, so it watches keys of all nodes.</summary>
    [Fact]
    [Soak("tools")]
    public async Task Watches_should_move_to_another_node_when_their_node_hangs()
    {
        await using var cluster = await ProcessCluster.StartAsync("akkakv.watch.progress-interval = 1s");
        var endpoints = Enumerable.Range(0, 3).Select(node => cluster.AddressOf(node).ToString()).ToList();
        await using var lanes = AkkaKvCluster.Connect(new AkkaKvOptions { Endpoints = endpoints, Timeout = Limit });
        await using var http = AkkaKvCluster.Connect(new AkkaKvOptions { Endpoints = endpoints, Timeout = Limit, DisableDirectConnections = true });
        using var stop = new CancellationTokenSource(2 * Limit);
        var keys = Enumerable.Range(0, 30).Select(number => $"key{number}").ToList();
        var watches = keys.SelectMany(key => new[] { lanes, http }.Select(kv => kv.WatchAsync<int>(key, stop.Token).GetAsyncEnumerator())).ToList();
        await Task.WhenAll(watches.Select(watch => watch.MoveNextAsync().AsTask()));
        await using var command = AkkaKvProcess.Start("watch", "--prefix", "key", "--server", endpoints[0]);
        await command.WaitForLineAsync("Watching", Limit);

        cluster[0].Pause();
        try
        {
            await Task.WhenAll(keys.Select(key => lanes.PutAsync(key, 1)));
            await Task.WhenAll(watches.Select(watch => watch.MoveNextAsync().AsTask()));
            Assert.All(watches, watch => Assert.Equal(1, watch.Current.Value));
            await command.WaitForLineAsync("put\tkey29\t1", Limit);
        }
        finally
        {
            cluster[0].Continue();
        }
    }
}
