using System.Text.Json;

namespace AkkaKv.Node.Tests;

/// <summary>The first release stored the state of repair jobs among the users' keys. In the recorded node, the job of partition 3 is paused.</summary>
[Trait("Category", "Slow")]
public sealed class OldRepairJobTests
{
    [Fact]
    public async Task State_should_be_kept_and_hidden_from_users()
    {
        using var directory = new TempDirectory();
        GoldenArchive.Extract("repair-72dfee1", directory.Path);
        var port = LoopbackPorts.Reserve();
        await using var node = new TestNode("n1", directory.Path, port, [port], OneNode.Hocon + "akkakv.request.timeout = 60s");

        await node.StartAndServeAsync();

        await Eventually.HoldsAsync(async () => await StateAsync(node) == "paused", "the job is still paused");
        await using var kv = AkkaKvCluster.Connect(new AkkaKvOptions { Endpoints = [node.Http.Address.ToString()], Timeout = Eventually.Limit });
        Assert.Equal(["akka-persistence/journal/cart-7/1"], await kv.ScanAsync<byte[]>("").Select(entry => entry.Key).ToListAsync());
    }

    private static async Task<string?> StateAsync(TestNode node) =>
        (await node.Http.GetAsync("/cluster/repair?partition=3")).Json.TryGetProperty("jobs", out JsonElement jobs)
            ? jobs.EnumerateArray().Select(job => job.GetProperty("state").GetString()).FirstOrDefault()
            : null;
}
