using System.Text;
using AkkaKv.Protocol;

namespace AkkaKv.Node.Tests;

/// <summary>Real nodes that find the intents of an executor which has failed right after its decision.</summary>
[Soak("nodes")]
public sealed class AbandonedIntentTests
{
    [Fact]
    public async Task Committed_intent_should_reach_watches_and_listings_and_survive_a_rule_change()
    {
        await using var cluster = await TestCluster.StartAsync(hocon: """akkakv.cluster.consistency.strong = ["t/"]""");
        await cluster.ConnectedAsync();
        var node = cluster[1];
        Assert.IsType<Transacted>(await AskAsync(node, new Transact([], [new Put("t/first", "1")]) { Timeout = Eventually.Limit }));

        var watch = await ConfirmedWatch.OpenAsync(node, "t/watched");
        await CommitWithoutResolvingAsync(node, "t/watched");
        using var limit = new CancellationTokenSource(Eventually.Limit);
        KeyChanged? change = null;
        while (change is null) change = Assert.IsType<WatchBatch>(await watch.ReadAsync(limit.Token)).Events.OfType<KeyChanged>().FirstOrDefault();
        Assert.Equal("committed"u8.ToArray(), change.Row.Value.ToArray());

        await Eventually.HoldsAsync(async () => await AskAsync(node, new ListKeys()) is KeyPage, "the key indexes are ready");
        await CommitWithoutResolvingAsync(node, "t/listed");
        var page = Assert.IsType<KeyPage>(await AskAsync(node, new ListKeys("t/l") { Timeout = Eventually.Limit }));
        Assert.Equal("committed"u8.ToArray(), Assert.Single(page.Rows).Row.Value.ToArray());

        await CommitWithoutResolvingAsync(node, "t/converted");
        await node.Http.PostAsync("/cluster/plan:rule?prefix=t/&policy=siblings", "");
        Assert.Equal("t/", (await node.Http.PostAsync("/cluster/commit", "")).Json.GetProperty("pendingRules")[0].GetString());
        await Eventually.HoldsAsync(() => !node.Running.Parts.Context.Ring!.Conflicts.IsStrong("t/"u8), "the keys are ordinary");
        Assert.Equal("committed", (await node.Http.GetAsync("/kv/t/converted")).Json.GetProperty("value").GetString());
    }

    private static async Task CommitWithoutResolvingAsync(TestNode node, string key)
    {
        var (attempt, bytes) = (new AttemptId(Guid.NewGuid(), 1), Encoding.UTF8.GetBytes(key));
        var decision = new Put(TransactionKeys.Decision(attempt.Decision), new Decision(1, [bytes]).Encode()) { IsFromNode = true };
        Assert.IsType<Written>(await AskAsync(node, decision with { Timeout = Eventually.Limit }));
        var stage = new StageIntent(bytes, new Intent(attempt) { Changes = 1, Value = new StoredValue("committed"u8.ToArray()) });
        Assert.Equal(StepStatus.Done, Assert.IsType<KeyRead>(await AskAsync(node, stage with { Timeout = Eventually.Limit })).Status);
    }

    private static Task<ClientReply> AskAsync(TestNode node, IClientRequest request) => node.Running.Parts.Traffic.Router.AskAsync(request, Eventually.Limit);
}
