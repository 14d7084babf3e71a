using AkkaKv.Cli;
using AkkaKv.Cli.Tests;
using AkkaKv.Protocol;

namespace AkkaKv.Cluster.Tests;

/// <summary>
/// Three nodes with a counter, a set and a map under each prefix. The ordinary keys were updated on both sides of a partition, so each is
/// stored as two siblings. Tests must not change the keys under <c>shared/</c>.
/// </summary>
public sealed class DivergedCluster : IAsyncLifetime
{
    internal const string Counter = "115";
    internal const string Set = """["a","c"]""";
    internal const string Map = """{"apple":4,"plum":3}""";

    private const string Settings = """
        cluster.consistency.strong = ["shared/strong/", "own/strong/"]
        cluster.conflicts { keep-concurrent = ["shared/keep/", "own/keep/"], last-write-wins = ["shared/lww/", "own/lww/"] }
        trials.cut-links = on
        redis.port = 0
        """;

    internal static readonly TimeSpan Limit = TimeSpan.FromSeconds(90);

    internal static readonly string[] SharedPrefixes = ["shared/default/", "shared/keep/", "shared/lww/", "shared/strong/"];

    private static readonly string[] Prefixes =
        [.. SharedPrefixes, "own/default/", "own/keep/", "own/lww/", "own/strong/", "rule/", "restored/"];

    internal InProcessCluster Cluster { get; private set; } = null!;

    /// <summary>The values and content types under some prefixes, as <see cref="InProcessCluster.RowsAsync"/> describes them.</summary>
    internal static Dictionary<string, string> RowsOf(params string[] prefixes) => prefixes.SelectMany(prefix => new[]
    {
        (prefix + "counter", $"{Counter} {MergeableContentTypes.Counter}"),
        (prefix + "set", $"{Set} {MergeableContentTypes.Set}"),
        (prefix + "map", $"{Map} {MergeableContentTypes.Map}"),
    }).ToDictionary();

    /// <summary>Runs <c>akkakv update</c>, and returns the value that it prints.</summary>
    internal static async Task<string> UpdateAsync(InProcessCluster cluster, int node, params string[] arguments)
    {
        var run = await CliRun.Of(["update", .. arguments, "--timeout", "90s", "--server", cluster.AddressOf(node)]);
        Assert.True(run.ExitCode == ExitCode.Success, $"akkakv update {string.Join(' ', arguments)}: {run.Error}");
        return run.Text.TrimEnd();
    }

    /// <summary>Changes the three keys under a prefix, and checks that each started from its initial value.</summary>
    internal static async Task AssertUpdatableAsync(InProcessCluster cluster, string prefix)
    {
        Assert.Equal("116", await UpdateAsync(cluster, 0, prefix + "counter", "--add", "1", "-w", "all"));
        Assert.Equal("""["c","d"]""", await UpdateAsync(cluster, 0, prefix + "set", "--remove-member", "a", "--add-member", "d", "-w", "all"));
        Assert.Equal("""{"plum":9}""", await UpdateAsync(cluster, 0, prefix + "map", "--remove-field", "apple", "--put-field", "plum=9", "-w", "all"));
    }

    public async Task InitializeAsync()
    {
        Cluster = await InProcessCluster.StartAsync(3, Settings);
        var strong = Prefixes.Where(prefix => prefix.Contains("strong", StringComparison.Ordinal)).ToList();
        var ordinary = Prefixes.Except(strong).ToList();
        await UpdateAllAsync(Prefixes, node: 0, "all", "--add 5", "--add-member a --add-member b", "--put-field apple=1 --put-field pear=2");
        await UpdateFirstSideAsync(strong, "all");
        await UpdateSecondSideAsync(strong, "all");

        await PostAsync(0, "links:cut?node=n1,n2");
        await Task.WhenAll(PostAsync(1, "links:cut?node=n0"), PostAsync(2, "links:cut?node=n0"));
        await Cluster.UntilUpAsync(1);
        await Task.WhenAll(UpdateFirstSideAsync(ordinary, "1"), UpdateSecondSideAsync(ordinary, "1"));
        await Task.WhenAll(Enumerable.Range(0, 3).Select(node => PostAsync(node, "links:restore")));
        await Cluster.UntilUpAsync(3);
        foreach (var key in RowsOf([.. ordinary]).Keys)
        {
            await Eventually.HoldsAsync(Limit, async () =>
            {
                await Cluster.Client.SendAsync(new Get(key) { R = Consistency.All });
                return (await Cluster.JsonAsync("explain", key)).GetProperty("ownersAgree").GetBoolean();
            }, $"the replicas of {key} agree");
        }
    }

    public async Task DisposeAsync() => await Cluster.DisposeAsync();

    private Task UpdateFirstSideAsync(IEnumerable<string> prefixes, string quorum) => UpdateAllAsync(
        prefixes, node: 0, quorum, "--add 10", "--remove-member a --add-member c", "--remove-field apple --put-field plum=3");

    private Task UpdateSecondSideAsync(IEnumerable<string> prefixes, string quorum) => UpdateAllAsync(
        prefixes, node: 1, quorum, "--add 100", "--remove-member b --add-member a", "--remove-field pear --put-field apple=4");

    private async Task UpdateAllAsync(IEnumerable<string> prefixes, int node, string quorum, string counter, string set, string map) =>
        await Task.WhenAll(
            from prefix in prefixes
            from change in new[] { $"{prefix}counter {counter}", $"{prefix}set {set}", $"{prefix}map {map}" }
            select UpdateAsync(Cluster, node, [.. change.Split(' '), "-w", quorum]));

    private async Task PostAsync(int node, string command)
    {
        using var http = new HttpClient();
        using var response = await http.PostAsync(new Uri($"{Cluster.AddressOf(node)}/cluster/{command}"), null);
        response.EnsureSuccessStatusCode();
    }
}
