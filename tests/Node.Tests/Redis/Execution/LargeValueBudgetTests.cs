using System.Globalization;
using AkkaKv.Protocol;

namespace AkkaKv.Node.Tests;

public sealed class LargeValueBudgetTests
{
    private const int Clients = 4;
    private const int KeysPerClient = 2;
    private const int Keys = Clients * KeysPerClient;

    /// <summary>One event loop has room for 4 MiB of large values.</summary>
    private const int Admitted = 4;

    private static readonly Found Large = new([new VersionedValue(new byte[1_000_000], "", false, "")], default, "etag", "", false);

    [Fact]
    public async Task Batch_that_has_waited_should_keep_only_the_share_that_its_value_needs()
    {
        var budget = new LargeValueBudget(MemoryAccountant.Unlimited(), loops: 1);
        var share = await budget.WaitForShareAsync();

        budget.Shrink(ref share, valueBytes: 20_000);
        Assert.Equal(40_000, budget.UsedBytes);

        budget.Release(ref share);
        Assert.Equal(0, budget.UsedBytes);
    }

    [Fact]
    public async Task Largest_transaction_should_leave_room_for_another_value()
    {
        var budget = new LargeValueBudget(MemoryAccountant.Unlimited(), loops: 1);
        var first = 0;
        var second = 0;

        await budget.WaitForTransactionShareAsync(TransactionSize.Ordinary.ValueBytes);

        Assert.True(budget.TryCover(ref first, LargeValueBudget.LargestValueBytes));
        Assert.False(budget.TryCover(ref second, LargeValueBudget.LargestValueBytes));
    }

    [Theory]
    [InlineData("APPEND {0} x", true, "512MiB")]
    [InlineData("APPEND {0} x", true, "8GiB")]
    [InlineData("SETRANGE {0} 1000000 x", false, "512MiB")]
    public async Task Writes_of_large_values_should_wait_for_the_budget_while_other_commands_run(string command, bool exists, string memory)
    {
        await using var node = await LoneListener.StartAsync(memory: memory);
        node.UseStrongRing();
        var budget = node.Server.Services.Keys.LargeValues;
        var clients = await Task.WhenAll(Enumerable.Range(0, Clients).Select(_ => node.ConnectAsync()));
        using var other = await node.ConnectAsync();

        for (var key = 0; key < Keys; key++)
            await clients[key % Clients].SendRawAsync(string.Format(CultureInfo.InvariantCulture, command, key) + "\r\n");
        var first = await CollectWritesAsync(reads: Keys, writes: Admitted);
        await node.WaitAsync(_ => budget.WaitingCount == Keys - Admitted, "the other writes wait");

        await other.SendRawAsync("INCR small\r\nGET large\r\n");
        for (var requests = 0; requests < 3; requests++)
        {
            var call = await node.Router.NextAsync();
            if (call.Key == "redis/0/large") call.Reply(Large);
            else call.Complete();
        }

        Assert.Equal((1, 1_000_000), ((await other.ReadAsync()).Number, (await other.ReadAsync()).Bytes.Length));
        Assert.Equal((0, Keys - Admitted), await node.ReadAsync(_ => (node.Router.Count, budget.WaitingCount)));

        foreach (var write in first) write.Complete();
        foreach (var write in await CollectWritesAsync(reads: Keys - Admitted, writes: Keys - Admitted)) write.Complete();
        foreach (var client in clients)
        {
            Assert.All(await client.ReadAsync(KeysPerClient), reply => Assert.Equal("Integer 1000001", reply.ToString()));
            client.Dispose();
        }

        Assert.Equal(0, await node.ReadAsync(_ => budget.UsedBytes));

        // Answers the reads, and returns the writes without acknowledging them.
        async Task<List<RoutedCall>> CollectWritesAsync(int reads, int writes)
        {
            var collected = new List<RoutedCall>();
            for (var requests = 0; requests < reads + writes; requests++)
            {
                var call = await node.Router.NextAsync();
                if (call.Request is WriteRequest) collected.Add(call);
                else if (exists) call.Reply(Large);
                else call.Complete();
            }

            Assert.Equal(writes, collected.Count);
            return collected;
        }
    }
}
