using System.Net;
using System.Text.Json;

namespace AkkaKv.Cluster.Tests;

/// <summary>
/// Runs released and current nodes together, as in a rolling upgrade, then runs current nodes alone with the release's data and clients.
/// Any change to the ring, wire or disk format must pass this test.
/// </summary>
[Soak("upgrades")]
public sealed class ReleasedNodesTests
{
    private const int Nodes = 3;

    private static readonly TimeSpan Limit = TimeSpan.FromSeconds(90);

    [ReleaseFact]
    public async Task New_cluster_with_a_released_node_should_not_start_finalized()
    {
        await using var cluster = await ProcessCluster.StartReleasedAsync(ReleasedBuild.Latest, "akkakv.cluster.partitions = 16", upgraded: 2);
        await cluster.UntilReadyAsync(0, 1, 2);

        var status = await Cli.Tests.CliRun.Of("status", "--json", "--timeout", "90s", "--server", cluster.AddressOf(0).ToString());

        Assert.False(status.Json.GetProperty("upgrade").GetProperty("finalized").GetBoolean());
    }

    [ReleaseFact]
    public async Task Nodes_data_and_clients_of_the_latest_release_should_work_with_new_ones()
    {
        await using var cluster = await ProcessCluster.StartReleasedAsync(ReleasedBuild.Latest, "akkakv.cluster.partitions = 32");
        using var http = new HttpClient { Timeout = TimeSpan.FromSeconds(20) };
        var written = new Dictionary<string, string>();
        await WriteEverywhereAsync("released");
        await PutAsync("kv/siblings?value=one", await ContextOfAsync("released-0"), HttpStatusCode.BadRequest);
        var nothing = await ContextOfNewKeyAsync("siblings");
        await PutAsync("kv/siblings?value=one", nothing);
        await PutAsync("kv/siblings?value=two", nothing);

        // One new node beside two released ones.
        await cluster.UpgradeAsync(0);
        await cluster.UntilReadyAsync(0, 1, 2);
        await WriteEverywhereAsync("one-is-new");
        await OrderedListingAndWatchShouldWorkAsync();

        await cluster.KillAsync(2);
        await WriteEverywhereAsync("released-one-away", 0, 1);
        await cluster.StartAsync(2);
        await cluster.UntilReadyAsync(0, 1, 2);
        await VerifyKeysAsync();
        await WeighAsync(planner: 0, "n1", 2);
        await WriteEverywhereAsync("moved-by-new");

        // Two new ones beside the last released one.
        await cluster.UpgradeAsync(1);
        await cluster.UntilReadyAsync(0, 1, 2);
        await cluster.KillAsync(1);
        await WriteEverywhereAsync("new-one-away", 0, 2);
        await cluster.StartAsync(1);
        await cluster.UntilReadyAsync(0, 1, 2);
        await WeighAsync(planner: 2, "n1", 1);
        await WriteEverywhereAsync("moved-by-released");
        await VerifyKeysAsync();
        await FinalizationShouldFailAsync(node: 0, "n2 runs an earlier release");
        await FinalizationShouldFailAsync(node: 2, "runs an earlier release");

        await cluster.UpgradeAsync(2);
        await cluster.UntilReadyAsync(0, 1, 2);
        await VerifyKeysAsync();
        await ChangeAsync(planner: 1, "replicas?count=2");
        await VerifyKeysAsync();
        using (var siblings = await http.GetAsync(cluster.HttpOf(1, "/kv/siblings?r=all")))
            Assert.Equal(HttpStatusCode.MultipleChoices, siblings.StatusCode);

        await using var client = await ReleasedClient.ConnectAsync(cluster.Contacts);
        await client.PutAsync("by-released-client", "john");
        Assert.Equal("john", await client.GetAsync("by-released-client"));
        Assert.Equal("released from n0", await client.GetAsync("released-0"));
        await using var commandLine = AkkaKvProcess.StartBuild(await ReleasedBuild.ProgramAsync(ReleasedBuild.Latest), ["status", .. cluster.ServerOptions]);
        Assert.Equal(0, await commandLine.WaitForExitAsync(Limit));
        await FinalizationShouldRuleOutARollbackAsync();
        await ReleasedClientShouldReadACounterAsync();
        await EnforcedAccessShouldFailClearlyAsync();

        Task<Cli.Tests.CliRun> RunAsync(int node, params string[] arguments) =>
            Cli.Tests.CliRun.Of([.. arguments, "--timeout", "90s", "--server", cluster.AddressOf(node).ToString()]);

        Task FinalizationShouldFailAsync(int node, string reason) => Eventually.HoldsAsync(Limit, async () =>
        {
            var run = await RunAsync(node, "cluster", "finalize");
            Assert.NotEqual(Cli.ExitCode.Success, run.ExitCode);
            return run.Error.Contains(reason, StringComparison.Ordinal);
        }, $"n{node} reports that {reason}");

        async Task UpgradeShouldBeFinalizedAsync(int node)
        {
            Assert.DoesNotContain("finalized", (await RunAsync(node, "status")).Text, StringComparison.Ordinal);
            Assert.Contains("is finalized", (await RunAsync(node, "cluster", "finalize")).Text, StringComparison.Ordinal);
        }

        async Task ReleasedClientShouldReadACounterAsync()
        {
            for (var node = 0; node < Nodes; node++)
            {
                await Eventually.HoldsAsync(
                    Limit, async () => !(await RunAsync(node, "status")).Text.Contains("finalized", StringComparison.Ordinal),
                    $"n{node} has the finalized ring");
            }

            for (var node = 0; node < Nodes; node++)
                Assert.Equal(Cli.ExitCode.Success, (await RunAsync(node, "update", "visits", "--add", "5", "-w", "all")).ExitCode);
            Assert.Equal("15", await client.GetAsync("visits"));
        }

        async Task FinalizationShouldRuleOutARollbackAsync()
        {
            var upgrade = (await RunAsync(0, "status", "--json")).Json.GetProperty("upgrade");
            Assert.False(upgrade.GetProperty("finalized").GetBoolean());
            Assert.Equal(
                Node.VersionGate.All.Select(gate => gate.Name),
                upgrade.GetProperty("waiting").EnumerateArray().Select(feature => feature.GetProperty("name").GetString()));
            await Eventually.HoldsAsync(
                Limit, async () => (await RunAsync(2, "cluster", "finalize")).ExitCode == Cli.ExitCode.Success, "the upgrade is finalized");
            await UpgradeShouldBeFinalizedAsync(node: 2);

            await cluster.StopAsync(2);
            await cluster.UseReleaseAsync(2, ReleasedBuild.Latest);
            cluster.Begin(2);
            Assert.NotEqual(0, await cluster[2].WaitForExitAsync(Limit));
            Assert.Contains("finalized for a later version", cluster[2].Log, StringComparison.Ordinal);
            cluster.UseCurrentBuild(2);
            await cluster.StartAsync(2);
            await cluster.UntilReadyAsync(0, 1, 2);
            await VerifyKeysAsync();
        }

        // The released client has not logged in. Its open lanes get an error that it can decode, and that it does not retry.
        async Task EnforcedAccessShouldFailClearlyAsync()
        {
            foreach (var route in new[] { "users:add?name=root", "users:grant?name=root&right=admin&all=true", "access:mode?mode=enforced" })
            {
                using var body = JsonContent.Create(new { password = "open sesame" });
                using var response = await http.PostAsync(cluster.HttpOf(0, $"/cluster/{route}"), route.Contains("add", StringComparison.Ordinal) ? body : null);
                Assert.True(response.IsSuccessStatusCode, await response.Content.ReadAsStringAsync());
            }

            Exception? denial = null;
            await Eventually.HoldsAsync(
                Limit, async () => (denial = await Record.ExceptionAsync(() => client.GetAsync("released-0"))) is not null, "the read is denied");
            Assert.StartsWith("Unauthorized: This cluster requires a login.", denial!.Message, StringComparison.Ordinal);
        }

        async Task OrderedListingAndWatchShouldWorkAsync()
        {
            await using var current = AkkaKvCluster.Connect(
                new AkkaKvOptions { Endpoints = [cluster.HttpOf(0, "/").ToString()], Timeout = Limit });
            foreach (var (key, value) in written) Assert.Equal(value, (await current.WatchAsync<string>(key).FirstAsync()).Value);
            for (var node = 0; node < Nodes; node++)
            {
                var listed = await Cli.Tests.CliRun.Of("list", "one-is-new", "--r", "all", "--server", cluster.AddressOf(node).ToString());
                Assert.Equal(
                    written.Keys.Where(key => key.StartsWith("one-is-new", StringComparison.Ordinal)).Order(StringComparer.Ordinal),
                    listed.Text.Split('\n', StringSplitOptions.RemoveEmptyEntries));
            }
        }

        // Each of these nodes coordinates a write, and every node reads it from all owners.
        async Task WriteEverywhereAsync(string name, params int[] coordinators)
        {
            foreach (var coordinator in coordinators.Length == 0 ? Enumerable.Range(0, Nodes) : coordinators)
            {
                for (var key = 0; key < 4; key++) await WriteAsync(coordinator, key == 0 ? $"{name}-{coordinator}" : $"{name}-{coordinator}-{key}", $"{name} from n{coordinator}");
            }

            if (coordinators.Length == 0) await VerifyKeysAsync(key => key.StartsWith(name, StringComparison.Ordinal));
        }

        async Task WriteAsync(int coordinator, string key, string value)
        {
            var url = cluster.HttpOf(coordinator, $"/kv/{key}?value={Uri.EscapeDataString(value)}");
            // Without a write ID, a retry after a timeout could become a sibling of the first attempt.
            var id = new Protocol.WriteIdSource().NextStamp();
            await Eventually.HoldsAsync(Limit, async () =>
            {
                using var put = new HttpRequestMessage(HttpMethod.Put, url);
                put.Headers.Add("X-AkkaKv-Write-Id", $"{id}");
                id = id.AsRetry();
                using var answer = await http.SendAsync(put);
                return answer.StatusCode == HttpStatusCode.NoContent;
            }, $"n{coordinator} accepts {key}");
            written[key] = value;
        }

        async Task VerifyKeysAsync(Func<string, bool>? isAsked = null)
        {
            foreach (var (key, value) in written.Where(pair => isAsked is null || isAsked(pair.Key)))
            {
                var url = cluster.HttpOf(key.Length % Nodes, $"/kv/{key}?r=all&strict=true");
                await Eventually.HoldsAsync(Limit, async () =>
                {
                    using var answer = await http.GetAsync(url);
                    if (answer.StatusCode == HttpStatusCode.ServiceUnavailable) return false;
                    using var found = JsonDocument.Parse(await answer.Content.ReadAsStringAsync());
                    Assert.True(found.RootElement.TryGetProperty("value", out var read) && read.GetString() == value, $"{url}: '{found.RootElement}' instead of '{value}'");
                    return true;
                }, $"all owners of {key}");
            }
        }

        async Task PutAsync(string target, string context, HttpStatusCode expected = HttpStatusCode.NoContent)
        {
            using var put = new HttpRequestMessage(HttpMethod.Put, cluster.HttpOf(0, $"/{target}"));
            put.Headers.Add("X-AkkaKv-Context", context);
            using var answer = await http.SendAsync(put);
            Assert.Equal(expected, answer.StatusCode);
        }

        async Task<string> ContextOfAsync(string key)
        {
            using var answer = await http.GetAsync(cluster.HttpOf(0, $"/kv/{key}"));
            return answer.Headers.GetValues("X-AkkaKv-Context").Single();
        }

        async Task<string> ContextOfNewKeyAsync(string key)
        {
            using var answer = await http.PutAsync(cluster.HttpOf(0, $"/kv/{key}?value=first"), null);
            return answer.Headers.GetValues("X-AkkaKv-Context").Single();
        }

        // Partitions move between nodes of both versions.
        Task WeighAsync(int planner, string node, int weight) => ChangeAsync(planner, $"weight?node={node}&weight={weight}");

        async Task ChangeAsync(int planner, string edit)
        {
            using var plan = await http.PostAsync(cluster.HttpOf(planner, $"/cluster/plan:{edit}"), null);
            Assert.Equal(HttpStatusCode.OK, plan.StatusCode);
            using var commit = await http.PostAsync(cluster.HttpOf(planner, "/cluster/commit"), null);
            Assert.True(commit.StatusCode == HttpStatusCode.OK, await commit.Content.ReadAsStringAsync());
            await Eventually.HoldsAsync(
                Limit, () => RingMoves.AreDoneAsync(http, Enumerable.Range(0, Nodes).Select(cluster.AddressOf)), "the partitions have moved");
        }
    }
}
