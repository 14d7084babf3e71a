using System.Text.Json;
using AkkaKv.Cli.Tests;

namespace AkkaKv.Cluster.Tests;

[Soak("processes")]
public sealed class SalvageTests
{
    private static readonly TimeSpan Limit = TimeSpan.FromMinutes(3);

    [Fact]
    public async Task Replaced_node_should_bring_nothing_back_and_keep_its_own_writes_for_salvage()
    {
        await using var cluster = await ProcessCluster.FoundAsync(4, _ => "akkakv.cluster { partitions = 16, replace-after = 5s }");
        foreach (var key in new[] { "replicated", "only-here", "deleted-here" }) await RunAsync(3, "put", key, "first", "-w", "all");
        await cluster.KillAsync(0, 1, 2);
        foreach (var key in new[] { "only-here", "created", "deleted", "overwritten" }) await RunAsync(3, "put", key, "old", "-w", "1");
        await RunAsync(3, "delete", "deleted-here", "-w", "1");
        cluster[3].Pause();

        await cluster.StartAsync(0, 1, 2);
        await Eventually.HoldsAsync(Limit, IsHealedAsync, "n3 has been replaced");
        await RunAsync(0, "put", "overwritten", "new");
        await RunAsync(0, "put", "deleted", "new");
        await RunAsync(0, "delete", "deleted");
        var aside = Path.Combine(cluster.PathOf("n3"), "aside-1");
        cluster[3].Continue();
        await Eventually.HoldsAsync(
            Limit, () => Task.FromResult(File.Exists(Path.Combine(aside, "retired"))), "n3 has moved its data aside",
            () => Task.FromResult(cluster[3].Log));

        var salvaged = await RunAsync(0, "cluster", "salvage", aside);
        Assert.Equal("only-here", salvaged.Json.GetProperty("key").GetString());
        Assert.Contains("deleted-here", salvaged.Error, StringComparison.Ordinal);
        Assert.Contains("created", (await RunAsync(0, "cluster", "salvage", aside, "--absent")).Text, StringComparison.Ordinal);
        Assert.Contains("overwritten", (await RunAsync(0, "cluster", "salvage", aside, "--all")).Text, StringComparison.Ordinal);
        await File.WriteAllBytesAsync(cluster.PathOf("salvaged.jsonl"), salvaged.Output);
        await RunAsync(0, "import", cluster.PathOf("salvaged.jsonl"));
        Assert.Equal("old", (await RunAsync(0, "get", "only-here")).Text.Trim());
        Assert.Equal("new", (await RunAsync(0, "get", "overwritten")).Text.Trim());
        Assert.Equal(Cli.ExitCode.NotFound, (await CliRun.Of("get", "deleted", "--server", cluster.AddressOf(0).ToString())).ExitCode);

        var all = await RunAsync(0, "cluster", "salvage", aside, "--all", "--deletions");
        await File.WriteAllBytesAsync(cluster.PathOf("all.jsonl"), all.Output);
        await RunAsync(0, "put", "only-here", "later");
        await RunAsync(0, "put", "deleted-here", "concurrent");
        await RunAsync(0, "import", cluster.PathOf("all.jsonl"));
        Assert.Equal("later", (await RunAsync(0, "get", "only-here")).Text.Trim());
        Assert.Equal(["new", "old"], await SiblingsAsync("overwritten"));
        Assert.Equal(["(deleted)", "concurrent"], await SiblingsAsync("deleted-here"));

        async Task<IEnumerable<string>> SiblingsAsync(string key)
        {
            var run = await CliRun.Of("get", key, "--json", "--server", cluster.AddressOf(0).ToString());
            return run.Json.GetProperty("siblings").EnumerateArray()
                .Select(sibling => sibling.TryGetProperty("value", out var value) ? value.ToString() : "(deleted)")
                .Order(StringComparer.Ordinal);
        }

        async Task<CliRun> RunAsync(int node, params string[] args)
        {
            var run = await CliRun.Of([.. args, "--server", cluster.AddressOf(node).ToString(), "--timeout", "1m"]);
            Assert.True(run.ExitCode == Cli.ExitCode.Success, run.Error);
            return run;
        }

        async Task<bool> IsHealedAsync()
        {
            using var http = new HttpClient();
            var ring = JsonElement.Parse(await http.GetStringAsync(cluster.HttpOf(0, "/cluster/ring?form=short")));
            return ring.GetProperty("owners").EnumerateArray().SelectMany(owners => owners.EnumerateArray())
                .Select(owner => owner.ToString()).Distinct().Count() == 3;
        }
    }
}
