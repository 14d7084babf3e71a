namespace AkkaKv.Node.Tests;

/// <summary>The listener of a node with 512 MiB, on which requests of more than about 9 MiB take turns.</summary>
public sealed class LargeRequestTests
{
    private const int MiB = 1 << 20;

    [Fact]
    public async Task Large_request_should_wait_until_an_earlier_transaction_has_run_while_smaller_ones_are_served()
    {
        await using var node = await LoneListener.StartAsync(memory: "512MiB");
        using var first = await node.ConnectAsync();
        using var second = await node.ConnectAsync();
        using var moderate = await node.ConnectAsync();
        var read = await StartLargeTransactionAsync(node, first);

        var waiting = second.CallAsync("ECHO", new byte[10 * MiB]);
        await node.WaitAsync(_ => node.Server.LargeInput!.HasWaiters, "the second request waits");
        Assert.Equal(3 * MiB, (await moderate.CallAsync("ECHO", new byte[3 * MiB])).Bytes.Length);
        read.Complete();

        Assert.Equal(2, (await first.ReadAsync()).Items.Length);
        Assert.Equal(10 * MiB, (await waiting).Bytes.Length);
    }

    [Fact]
    public async Task Large_request_should_fail_if_its_turn_does_not_come()
    {
        await using var node = await LoneListener.StartAsync(memory: "512MiB");
        using var first = await node.ConnectAsync();
        using var second = await node.ConnectAsync();
        var read = await StartLargeTransactionAsync(node, first);
        await second.SendRawAsync($"*2\r\n$4\r\nECHO\r\n${10 * MiB}\r\nx");
        await node.WaitAsync(_ => node.Server.LargeInput!.HasWaiters, "the second request waits");

        await node.ReadAsync(group => Sweep(group, afterMilliseconds: 120_000));

        Assert.StartsWith("-TRYAGAIN ", await second.ReadToEndAsync(), StringComparison.Ordinal);
        read.Complete();
    }

    [Fact]
    public async Task Stalled_large_request_should_lose_its_turn()
    {
        await using var node = await LoneListener.StartAsync("client-timeout = 1h", memory: "512MiB");
        using var stalled = await node.ConnectAsync();
        using var second = await node.ConnectAsync();
        await stalled.CallAsync("MULTI");
        await stalled.CallAsync("ECHO", new byte[10 * MiB]);

        var waiting = second.CallAsync("ECHO", new byte[10 * MiB]);
        await node.WaitAsync(_ => node.Server.LargeInput!.HasWaiters || waiting.IsCompleted, "the second request waits");
        await node.ReadAsync(group => Sweep(group, afterMilliseconds: 2_000));

        Assert.StartsWith("-ERR Timed out", await stalled.ReadToEndAsync(), StringComparison.Ordinal);
        Assert.Equal(10 * MiB, (await waiting).Bytes.Length);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Large_reply_should_be_encoded_as_the_client_reads_it(bool clientReads)
    {
        await using var node = await LoneListener.StartAsync(memory: "512MiB");
        using var client = await node.ConnectAsync();

        await client.SendAsync("ECHO", new byte[40 * MiB]);
        await client.SendAsync("PING");
        await node.WaitAsync(group => group.Output.Used >= SlicedReply.SliceBytes, "the socket is full");

        Assert.InRange(await node.ReadAsync(group => group.Output.Used), 0, MiB);
        Assert.InRange(node.Server.LargeReplies.Used, 40 * MiB, 41 * MiB);
        if (clientReads) Assert.Equal([40 * MiB, 4], (await client.ReadAsync(2)).Select(reply => reply.Bytes.Length));
    }

    [Fact]
    public void Transaction_should_have_room_for_64_MiB_of_values_in_the_maximum_number_of_commands()
    {
        var command = CommandArguments.Of("SET", new string('k', 100), new string('v', 672), "EX", "100");
        var budget = default(CommandBudget);

        for (var count = 0; count < CommandBudget.CommandLimit; count++) Assert.True(budget.TryAdd(command));

        Assert.False(budget.TryAdd(command));
        Assert.Equal(RedisLimit.MultiCommands, budget.Error.Limit);
    }

    [Theory]
    [InlineData(MiB, 64)]
    [InlineData(64, MiB)]
    [InlineData(24, 2 * MiB)]
    public void Reply_should_be_limited_by_its_payload_and_by_its_memory(int elementBytes, int expectedCount)
    {
        var element = RespValue.Bulk(new byte[elementBytes]);
        var budget = default(ReplyBudget);

        var count = 0;
        while (budget.TryAdd(element)) count++;

        Assert.Equal(expectedCount, count);
    }

    /// <summary>The transaction runs until the caller completes its read.</summary>
    private static async Task<RoutedCall> StartLargeTransactionAsync(LoneListener node, RespClient client)
    {
        await client.CallAsync("MULTI");
        await client.CallAsync("GET", "k");
        await client.CallAsync("ECHO", new byte[10 * MiB]);
        await client.SendAsync("EXEC");
        return await node.Router.NextAsync();
    }

    private static bool Sweep(ConnectionGroup group, long afterMilliseconds)
    {
        var now = Environment.TickCount64;
        foreach (var connection in group.Connections)
        {
            connection.Sweep(now);
            connection.Sweep(now + afterMilliseconds);
        }

        return true;
    }
}
