namespace AkkaKv.Node.Tests;

/// <summary>The listener of a node with 512 MiB, whose requests share 64 MiB. Each account has a reserve of 4 MiB.</summary>
public sealed class RequestMemoryTests
{
    private const int MiB = 1 << 20;

    private static readonly byte[] Value = new byte[MiB];

    [Fact]
    public async Task Large_commands_should_wait_while_another_consumer_holds_the_memory()
    {
        await using var node = await LoneListener.StartAsync("command-bytes = 2MiB", memory: "512MiB");
        var other = node.Parts.Memory.Open("other", long.MaxValue);
        using var clients = await FillReserveAsync(node);
        other.Take(64 * MiB);
        using var waiting = await node.ConnectAsync();
        using var small = await node.ConnectAsync();

        await waiting.SendAsync("ECHO", new byte[10_000]);
        await node.WaitAsync(group => group.Connections.Any(connection => connection.InputBytes is > 0 and < 1_000), "the command waits");
        await small.SendAsync("ECHO", new byte[100]);
        Assert.Equal(100, (await small.ReadAsync()).Bytes.Length);

        other.Return(64 * MiB);
        Assert.Equal(10_000, (await waiting.ReadAsync()).Bytes.Length);
    }

    [Fact]
    public async Task Explicit_input_limit_should_not_depend_on_other_consumers()
    {
        await using var node = await LoneListener.StartAsync("command-bytes = 2MiB, input-bytes = 64MiB", memory: "512MiB");
        using var clients = await FillReserveAsync(node);
        node.Parts.Memory.Open("other", long.MaxValue).Take(64 * MiB);
        using var client = await node.ConnectAsync();

        await client.SendAsync("ECHO", Value);

        Assert.Equal(Value.Length, (await client.ReadAsync()).Bytes.Length);
    }

    /// <summary>Starts four writes, which hold their input until the result is disposed.</summary>
    private static async Task<IDisposable> FillReserveAsync(LoneListener node)
    {
        var clients = await Task.WhenAll(Enumerable.Range(0, 4).Select(_ => node.ConnectAsync()));
        for (var index = 0; index < clients.Length; index++) await clients[index].SendAsync("SET", $"key{index}", Value);
        return new PendingWrites(clients, await node.Router.NextAsync(clients.Length));
    }

    private sealed class PendingWrites(RespClient[] clients, RoutedCall[] writes) : IDisposable
    {
        public void Dispose()
        {
            foreach (var write in writes) write.Complete();
            foreach (var client in clients) client.Dispose();
        }
    }
}
