using System.Text;
using AkkaKv.Protocol;

namespace AkkaKv.Node.Tests;

/// <summary>Each event loop runs transactions.</summary>
[Trait("Category", "Slow")]
public sealed class TransactionLoopTests
{
    private const string Hocon = $"{RedisCluster.Hocon}{RedisCluster.LongTimeouts}akkakv.loops = 4";

    [Fact]
    public async Task Transactions_on_different_keys_should_run_on_the_loops_of_their_callers()
    {
        await using var cluster = await OneNode.StartAsync(Hocon);
        var node = cluster[0].Running.Parts;

        var runs = await Task.WhenAll(Enumerable.Range(0, 4).Select(loop => WriteAsync(node, loop, $"redis/0/key{loop}", Task.CompletedTask)));

        Assert.Equal([new(0, 0), new(1, 1), new(2, 2), new Run(3, 3)], runs);
    }

    [Fact]
    public async Task Transaction_should_join_the_writer_of_its_key_on_another_loop_and_complete_on_its_own()
    {
        await using var cluster = await OneNode.StartAsync(Hocon);
        var node = cluster[0].Running.Parts;
        var engine = node.Transactions.Engine;
        var release = new TaskCompletionSource();
        var first = WriteAsync(node, loop: 1, "redis/0/hot", release.Task);
        await Eventually.HoldsAsync(() => engine.Scheduler.TurnOf("redis/0/hot"u8.ToArray()) == KeyTurn.InTransaction, "the first has the key");

        var second = WriteAsync(node, loop: 2, "redis/0/hot", Task.CompletedTask);
        await Eventually.HoldsAsync(() => engine.Count == 2, "the second is queued");
        release.SetResult();

        Assert.Equal(new Run(BodyLoop: 1, CompletionLoop: 1), await first);
        Assert.Equal(new Run(BodyLoop: 1, CompletionLoop: 2), await second);
    }

    private static Task<Run> WriteAsync(NodeParts node, int loop, string name, Task before)
    {
        var key = Encoding.UTF8.GetBytes(name);
        var bodyLoop = -1;
        var run = new TaskCompletionSource<Task<Run>>(TaskCreationOptions.RunContinuationsAsynchronously);
        node.Traffic.Loops[loop].Post(_ => run.SetResult(CommitAsync()), node);
        return run.Task.Unwrap();

        async Task<Run> CommitAsync()
        {
            var transaction = new Transaction(BodyAsync) { Writes = [key] };
            Assert.Null(await node.Transactions.Engine.RunAsync(transaction, Eventually.Limit).ConfigureAwait(false));
            var completionLoop = node.Traffic.CallingLoop;

            // The test must not continue on the loop.
            await Task.CompletedTask.ConfigureAwait(ConfigureAwaitOptions.ForceYielding);
            return new Run(bodyLoop, completionLoop);
        }

        async ValueTask BodyAsync(TransactionView view)
        {
            bodyLoop = node.Traffic.CallingLoop;
            await before.ConfigureAwait(false);
            await node.Traffic.Loops[bodyLoop].Resume();
            view.Set(key, new StoredValue("value"u8.ToArray(), "", null));
        }
    }

    private sealed record Run(int BodyLoop, int CompletionLoop);
}
