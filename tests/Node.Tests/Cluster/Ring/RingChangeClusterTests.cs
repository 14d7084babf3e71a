using System.Net;
using System.Text.Json;

namespace AkkaKv.Node.Tests;

/// <summary>Members join, leave and are replaced in a running cluster, and their data moves accordingly.</summary>
[Soak("nodes")]
public sealed class RingChangeClusterTests
{
    private const int Keys = 100;
    private const string Small = "akkakv.cluster.partitions = 16";

    [Fact]
    public async Task Node_should_join_and_the_first_one_leave_while_every_request_is_answered()
    {
        await using var cluster = await StartAsync(nodes: 4);
        await FillAsync(cluster[0]);
        using var load = new Load(cluster[1]);

        await JoinAsync(cluster, 3, "join?node=n4");
        await AtRestAsync(cluster, 0, 1, 2, 3);
        Assert.Equal(4, await MembersAsync(cluster[1]));
        await AllAreThereAsync(cluster[3]);

        // The first node has proposed every change so far.
        Assert.Equal(HttpStatusCode.OK, (await cluster[1].Http.PostAsync("/cluster/plan:leave?node=n1", "")).Status);
        Assert.Equal(HttpStatusCode.OK, (await cluster[1].Http.PostAsync("/cluster/commit", "")).Status);
        await Eventually.HoldsAsync(async () => await MembersAsync(cluster[1]) == 3, "n1 has left the ring");
        await Eventually.HoldsAsync(() => cluster[0].Running.WhenStopped.IsCompleted, "n1 stops, as it has no place any more");
        await AtRestAsync(cluster, 1, 2, 3);
        await AllAreThereAsync(cluster[2]);
        await load.StopAsync();
        Assert.Empty(load.Failures);
        Assert.True(load.Count > 50, $"Only {load.Count} requests were answered.");
    }

    [Fact]
    public async Task Plan_should_use_the_rate_limit_of_a_node_that_has_not_joined_yet()
    {
        await using var cluster = await StartAsync(nodes: 4);
        for (var key = 0; key < Keys; key++) await cluster.Http.PutAsync($"/kv/large-{key}", new string('v', 8_000));
        cluster[3].Hocon += "\nakkakv.transfer.bytes-per-second = 64KiB";
        await cluster[3].StartAsync();
        await Eventually.HoldsAsync(
            async () => (await cluster.Http.PostAsync("/cluster/plan:join?node=n4", "")).Status == HttpStatusCode.OK, "the join is staged");

        await Eventually.HoldsAsync(
            async () => (await cluster.Http.GetAsync("/cluster/plan")).Json.GetProperty("seconds").GetDouble() > 8,
            "the estimate follows the limit of n4");
    }

    [Fact]
    public async Task Lost_member_should_be_replaced_from_all_others()
    {
        await using var cluster = await StartAsync(nodes: 4);
        await FillAsync(cluster[0]);
        await cluster[2].StopAsync();
        await Eventually.HoldsAsync(async () => await TestCluster.UpAsync(cluster[0]) == 2, "n3 is missed");
        await JoinAsync(cluster, 3, "replace?node=n3&with=n4&lost=true");
        await AtRestAsync(cluster, 0, 1, 3);
        Assert.Equal(3, await MembersAsync(cluster[0]));
        await AllAreThereAsync(cluster[3]);

        // The replaced node is notified and does not rejoin.
        var refused = await Assert.ThrowsAsync<NodeStartException>(async () =>
        {
            await cluster[2].StartAsync();
            await cluster[2].Running.WhenStopped.WaitAsync(Eventually.Limit);
        });
        Assert.Contains("removed", refused.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Node_should_auto_join_if_enabled_and_a_canceled_move_should_change_nothing()
    {
        await using var cluster = await StartAsync(nodes: 4, "akkakv.cluster.auto-commit = on");
        await FillAsync(cluster[0]);
        foreach (var node in cluster.Nodes.Take(3)) await node.Http.PostAsync("/cluster/moves:pause", "");
        await cluster[3].StartAsync();
        await cluster[3].ServesAsync();
        await cluster[3].Http.PostAsync("/cluster/moves:pause", "");
        await cluster[3].Http.PostAsync("/cluster/moves:resume", "");
        await AtRestAsync(cluster, 0, 1, 2, 3, isHandedOn: false);
        Assert.Equal(4, await MembersAsync(cluster[2]));
        await AllAreThereAsync(cluster[3]);
        var scrape = PrometheusText.Parse((await cluster[3].Http.GetAsync("/metrics")).Text);
        Assert.True(scrape.Total("akkakv_transfer_pulled_bytes_total") > 0);
        Assert.Equal((0.0, 0.0), (scrape.Total("akkakv_ring_partitions_moving"), scrape.Total("akkakv_transfer_arriving")));
        Assert.Equal(HttpStatusCode.OK, (await cluster[0].Http.PostAsync("/cluster/moves:cancel", "")).Status);
    }

    /// <summary>A supervisor may restart a node that has left. The node must not rejoin automatically.</summary>
    [Fact]
    public async Task Restarted_node_that_has_left_should_wait_for_a_join_command()
    {
        await using var cluster = await StartAsync(nodes: 4, "akkakv.cluster.auto-commit = on");
        await cluster[3].StartAsync();
        await cluster[3].ServesAsync();
        await AtRestAsync(cluster, 0, 1, 2, 3);
        await cluster.Http.PostAsync("/cluster/plan:leave?node=n4", "");
        Assert.Equal(HttpStatusCode.OK, (await cluster.Http.PostAsync("/cluster/commit", "")).Status);
        var dismissal = await Assert.ThrowsAsync<NodeStartException>(() => cluster[3].Running.WhenStopped.WaitAsync(Eventually.Limit));
        Assert.True(dismissal.IsDismissal);

        await cluster[3].StartAsync();
        await Eventually.HoldsAsync(
            async () => (await cluster[3].Http.GetAsync("/health/ready")).Text.Contains("'n4' has left the ring", StringComparison.Ordinal),
            "n4 knows that it waits for a command");
        Assert.Equal(3, await MembersAsync(cluster[0]));
        Assert.Equal(HttpStatusCode.OK, (await cluster.Http.PostAsync("/cluster/plan:join?node=n4", "")).Status);
        Assert.Equal(HttpStatusCode.OK, (await cluster.Http.PostAsync("/cluster/commit", "")).Status);
        await cluster[3].ServesAsync();
        await AtRestAsync(cluster, 0, 1, 2, 3);
    }

    [Fact]
    public async Task Partitions_should_split_and_merge_without_failing_requests()
    {
        await using var cluster = await StartAsync(nodes: 4, "akkakv.cluster.auto-commit = on");
        await cluster[3].StartAsync();
        await cluster[3].ServesAsync();
        await FillAsync(cluster[0]);
        // Give some adjacent partitions different owners.
        await cluster.Http.PostAsync("/cluster/plan:weight?node=n1&weight=2", "");
        await cluster.Http.PostAsync("/cluster/commit", "");
        await AtRestAsync(cluster, 0, 1, 2, 3);
        using var load = new Load(cluster[1]);

        // The planner decides whether adjacent partitions have different owners. Splitting never moves data.
        foreach (var (count, mostMoves) in new[] { (128, 0), (8, 128 * 3) })
        {
            var plan = await cluster.Http.PostAsync($"/cluster/plan:partitions?count={count}", "");
            Assert.True(plan.Status == HttpStatusCode.OK, plan.Text);
            Assert.InRange(plan.Json.GetProperty("moves").GetInt32(), 0, mostMoves);
            Assert.Equal(HttpStatusCode.OK, (await cluster.Http.PostAsync("/cluster/commit", "")).Status);
            await Eventually.HoldsAsync(
                async () => (await TestCluster.StatusAsync(cluster[2])).GetProperty("partitions")
                    .GetInt32() == count, $"there are {count} partitions");
            await AtRestAsync(cluster, 0, 1, 2, 3);
            await AllAreThereAsync(cluster[3]);
        }

        await load.StopAsync();
        Assert.Empty(load.Failures);
        Assert.True(load.Count > 20, $"Only {load.Count} requests were answered.");
        // A range that has never been accessed under its new partition number.
        Assert.Equal(HttpStatusCode.NoContent, (await cluster.Http.PutAsync("/kv/after?value=x")).Status);
    }

    [Fact]
    public async Task Cluster_without_a_majority_should_resume_after_a_forced_recovery_and_restore_its_replicas()
    {
        await using var cluster = await StartAsync(nodes: 5);
        await FillAsync(cluster[0]);
        await cluster[1].StopAsync();
        await cluster[2].StopAsync();
        await Eventually.HoldsAsync(async () => await TestCluster.UpAsync(cluster[0]) == 1, "n2 and n3 are missed");
        Assert.Equal(HttpStatusCode.ServiceUnavailable, (await cluster.Http.PutAsync("/kv/k1?value=x")).Status);
        Assert.Equal(HttpStatusCode.Conflict, (await cluster.Http.PostAsync("/cluster/recover?lost=n9", "")).Status);
        Assert.Equal(HttpStatusCode.OK, (await cluster.Http.PostAsync("/cluster/recover?lost=n2,n3", "")).Status);
        await cluster.Http.PutUntilWrittenAsync("/kv/recovered", "value");
        Assert.Contains("1 of 3 replicas", Assert.Single(await FindingsAsync(cluster[0])), StringComparison.Ordinal);

        await Eventually.HoldsAsync(
            async () => (await cluster.Http.GetAsync("/cluster/moves")).Json.GetProperty("state").GetString()!.StartsWith("done", StringComparison.Ordinal),
            "the recovery has ended");
        await JoinAsync(cluster, 3, "join?node=n4");
        await JoinAsync(cluster, 4, "join?node=n5");
        await AtRestAsync(cluster, 0, 3, 4);
        await AllAreThereAsync(cluster[4]);
        Assert.Empty(await FindingsAsync(cluster[4]));

        // Lower the replica count and remove a node in one plan.
        Assert.Equal(HttpStatusCode.BadRequest, (await cluster.Http.PostAsync("/cluster/plan:replicas?count=two", "")).Status);
        Assert.Equal(HttpStatusCode.OK, (await cluster.Http.PostAsync("/cluster/plan:replicas?count=2", "")).Status);
        var plan = await cluster.Http.PostAsync("/cluster/plan:leave?node=n5", "");
        Assert.True(plan.Status == HttpStatusCode.OK, plan.Text);
        Assert.Equal(2, plan.Json.GetProperty("replicas").GetInt32());
        Assert.Equal(HttpStatusCode.OK, (await cluster.Http.PostAsync("/cluster/commit", "")).Status);
        await cluster[4].Running.WhenStopped.ContinueWith(_ => { }, TaskScheduler.Default).WaitAsync(Eventually.Limit);
        Assert.Equal("value2", (await cluster.Http.GetAsync("/kv/k2?r=2")).Json.GetProperty("value").GetString());
    }

    [Fact]
    public async Task Plan_should_describe_a_change_or_explain_its_rejection()
    {
        await using var cluster = await StartAsync(nodes: 3);
        var refused = await cluster.Http.PostAsync("/cluster/plan:leave?node=n1", "");
        Assert.Equal((HttpStatusCode.Conflict, "RingChange"), (refused.Status, refused.Error));
        Assert.Contains("3 replicas", refused.Message, StringComparison.Ordinal);
        var unknown = await cluster.Http.PostAsync("/cluster/plan:join?node=n7", "");
        Assert.Contains("is waiting to join", unknown.Message, StringComparison.Ordinal);
        var plan = await cluster.Http.PostAsync("/cluster/plan:weight?node=n1&weight=2", "");
        Assert.Equal("n1 gets the weight 2", plan.Json.GetProperty("edits")[0].GetString());
        Assert.Equal((1, 1), (plan.Json.GetProperty("failuresSurvivable").GetInt32(), plan.Json.GetProperty("failuresSurvivableMeanwhile").GetInt32()));
        Assert.Equal(1, plan.Json.GetProperty("failuresSurvivableAfterward").GetInt32());

        var fewer = (await cluster[1].Http.PostAsync("/cluster/plan:replicas?count=2", "")).Json;
        Assert.Equal(0, fewer.GetProperty("failuresSurvivableAfterward").GetInt32());
        Assert.Contains("survives from 1 to 0", fewer.GetProperty("warning").GetString(), StringComparison.Ordinal);

        // Preview the resulting ring, then unstage one of the edits.
        await cluster.Http.PostAsync("/cluster/plan:weight?node=n2&weight=3", "");
        Assert.Equal(HttpStatusCode.Conflict, (await cluster.Http.PostAsync("/cluster/plan:clear?edit=n3%20leaves", "")).Status);
        var left = (await cluster.Http.PostAsync("/cluster/plan:clear?edit=n1%20gets%20the%20weight%202&ring=true", "")).Json;
        Assert.Equal("n2 gets the weight 3", Assert.Single(left.GetProperty("edits").EnumerateArray()).GetString());
        Assert.Equal([1, 3, 1], left.GetProperty("ring").GetProperty("members").EnumerateArray()
            .OrderBy(member => member.GetProperty("name").GetString()).Select(member => member.GetProperty("weight").GetInt32()));
        Assert.Equal(0, (await cluster.Http.PostAsync("/cluster/plan:clear", "")).Json.GetProperty("edits").GetArrayLength());
        Assert.Equal(HttpStatusCode.Conflict, (await cluster.Http.PostAsync("/cluster/commit", "")).Status);
    }

    /// <summary>The first three nodes, with a ring.</summary>
    private static async Task<TestCluster> StartAsync(int nodes, string hocon = "")
    {
        var cluster = new TestCluster(nodes, $"{Small}\n{hocon}");
        var first = cluster.Nodes.Take(3).ToList();
        await Task.WhenAll(first.Select(node => node.StartAsync()));
        foreach (var node in first)
        {
            await node.ServesAsync();
            await Eventually.HoldsAsync(async () => await TestCluster.UpAsync(node) == 3, $"{node.Name} reaches all");
        }

        return cluster;
    }

    /// <summary>Starts a node and commits its join.</summary>
    private static async Task JoinAsync(TestCluster cluster, int place, string edit)
    {
        var name = cluster[place].Name;
        await cluster[place].StartAsync();
        await Eventually.HoldsAsync(
            async () => (await cluster.Http.GetAsync("/cluster/plan")).Json.GetProperty("waiting").EnumerateArray()
                .Any(waiting => waiting.GetString() == name),
            $"{name} waits outside of the ring");
        var findings = (await TestCluster.StatusAsync(cluster[0])).GetProperty("allFindings").EnumerateArray();
        Assert.Contains($"akkakv cluster join {name}", findings.Select(finding => finding.TryGetProperty("command", out var command) ? command.GetString() : null));
        var plan = await cluster.Http.PostAsync($"/cluster/plan:{edit}", "");
        Assert.True(plan.Status == HttpStatusCode.OK, plan.Text);
        Assert.True(plan.Json.GetProperty("moves").GetInt32() > 0, plan.Text);
        var commit = await cluster.Http.PostAsync("/cluster/commit", "");
        Assert.True(commit.Status == HttpStatusCode.OK, commit.Text);
        await cluster[place].ServesAsync();
    }

    /// <summary>Waits until all moves have finished and the nodes hold only records that they own.</summary>
    private static async Task AtRestAsync(TestCluster cluster, int one, int two, int three, int? four = null, bool isHandedOn = true)
    {
        foreach (var place in new[] { one, two, three, four }.OfType<int>())
        {
            JsonElement moves = default;
            await Eventually.HoldsAsync(
                async () =>
                {
                    moves = (await cluster[place].Http.GetAsync("/cluster/moves")).Json;
                    return moves.GetProperty("pending").GetInt32() == 0 && moves.GetProperty("moved").GetInt32() == 0
                        && (!isHandedOn || moves.GetProperty("holdsOnlyItsOwn").GetBoolean());
                },
                $"all moves are done at {cluster[place].Name}");
            if (isHandedOn) Assert.StartsWith("done", moves.GetProperty("state").GetString(), StringComparison.Ordinal);
        }
    }

    private static async Task<IReadOnlyList<string?>> FindingsAsync(TestNode node) =>
    [
        .. (await TestCluster.StatusAsync(node)).GetProperty("allFindings").EnumerateArray()
            .Where(finding => finding.GetProperty("kind").GetString() == "copies")
            .Select(finding => finding.GetProperty("what").GetString()),
    ];

    private static async Task<int> MembersAsync(TestNode node) =>
        (await TestCluster.StatusAsync(node)).GetProperty("members").GetArrayLength();

    private static async Task FillAsync(TestNode node)
    {
        for (var key = 0; key < Keys; key++)
            Assert.Equal(HttpStatusCode.NoContent, (await node.Http.PutAsync($"/kv/k{key}?value=value{key}")).Status);
    }

    /// <summary>Asserts that every key is on all of its owners.</summary>
    private static async Task AllAreThereAsync(TestNode node)
    {
        for (var key = 0; key < Keys; key++)
        {
            var got = await node.Http.GetAsync($"/kv/k{key}?r=1");
            Assert.True(got.Status == HttpStatusCode.OK, $"k{key}: {got.Text}");
            Assert.Equal($"value{key}", got.Json.GetProperty("value").GetString());
            got = await node.Http.GetAsync($"/kv/k{key}?r=3");
            Assert.True(got.Status == HttpStatusCode.OK, $"k{key}: {got.Text}");
        }
    }

    /// <summary>Writes and reads its own keys sequentially and records unexpected responses.</summary>
    private sealed class Load : IDisposable
    {
        private readonly CancellationTokenSource _stop = new();
        private readonly Task _running;

        public Load(TestNode node) => _running = RunAsync(node);

        public List<string> Failures { get; } = [];

        public int Count { get; private set; }

        public async Task StopAsync()
        {
            await _stop.CancelAsync();
            await _running;
        }

        public void Dispose() => _stop.Dispose();

        private async Task RunAsync(TestNode node)
        {
            await foreach (var number in Workload.IterationsAsync(_stop.Token))
            {
                var key = $"/kv/load{number % 50}";
                var put = await node.Http.PutAsync($"{key}?value={number}");
                if (put.Status != HttpStatusCode.NoContent) Failures.Add($"put {number}: {put.Text}");
                var got = await node.Http.GetAsync(key);
                if (got.Status != HttpStatusCode.OK || got.Json.GetProperty("value").GetString() != $"{number}")
                    Failures.Add($"get {number}: {(int)got.Status} {got.Text}");
                Count++;
            }
        }
    }
}
