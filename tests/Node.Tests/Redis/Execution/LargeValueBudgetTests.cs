using System.Globalization;
using AkkaKv.Protocol;

namespace AkkaKv.Node.Tests;

public sealed class LargeValueBudgetTests
{
    private const int Clients = 4;
    private const int KeysPerClient = 3;
    private const int Keys = Clients * KeysPerClient;

    /// <summary>A budget of 512 MiB has room for 8 MiB of large values.</summary>
    private const int Admitted = 8;

    private static readonly Found Large = new([new VersionedValue(new byte[1_000_000], "", false, "")], default, "etag", "", false);

    [Theory]
    [InlineData("APPEND {0} x", true)]
    [InlineData("SETRANGE {0} 1000000 x", false)]
    public async Task Writes_of_large_values_should_wait_for_the_budget_while_other_commands_run(string command, bool exists)
    {
        await using var node = await LoneListener.StartAsync(memory: "512MiB");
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
