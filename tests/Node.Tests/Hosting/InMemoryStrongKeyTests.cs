using AkkaKv.Protocol;
using AkkaKv.Testing;

namespace AkkaKv.Node.Tests;

/// <summary>The rules of strong keys in the test double.</summary>
[Trait("Category", "Slow")]
public sealed class InMemoryStrongKeyTests
{
    private static readonly TimeSpan Hour = TimeSpan.FromHours(1);

    [Fact]
    public async Task Minority_side_should_not_lock_count_or_read()
    {
        await using var kv = InMemoryAkkaKv.WithStrongPrefixes(["s/"]);
        await using var lease = await kv.AcquireAsync("s/lock", Hour);
        await using (var other = kv.Partition())
        {
            await Assert.ThrowsAsync<AkkaKvUnavailableException>(() => other.TryAcquireAsync("s/other", Hour));
            await Assert.ThrowsAsync<AkkaKvUnavailableException>(() => other.AddAsync("s/count"));
            await Assert.ThrowsAsync<AkkaKvUnavailableException>(() => other.GetValueAsync<string>("s/lock"));
            await other.PutAsync("ordinary", "kept");
            Assert.Equal(1, await kv.AddAsync("s/count"));
        }

        Assert.Null(await kv.TryAcquireAsync("s/lock", Hour));
        Assert.Equal("kept", await kv.GetValueAsync<string>("ordinary"));
    }

    [Fact]
    public async Task Random_requests_should_get_the_same_results_as_from_a_node()
    {
        const int Seed = 7;
        await using var cluster = await TestCluster.StartAsync(
            nodes: 1, """akkakv.cluster { replicas = 1, write-quorum = 1, read-quorum = 1, expect = 1, consistency.strong = ["s/"] }""");
        await using var node = AkkaKvCluster.Connect(new AkkaKvOptions { Endpoints = [cluster.Http.Address.Authority], Timeout = Eventually.Limit });
        await using var memory = InMemoryAkkaKv.WithStrongPrefixes(["s/"]);
        Assert.Equal(await RunAsync(node, Seed), await RunAsync(memory, Seed));
    }

    private static async Task<List<string>> RunAsync(IAkkaKvClient kv, int seed)
    {
        const string Key = "s/key";
        var (random, holder, results) = (new Random(seed), Guid.NewGuid(), new List<string>());
        var reads = new List<AkkaKvEntry<string>> { await kv.GetEntryAsync<string>(Key) };
        for (var step = 0; step < 200; step++)
        {
            var context = reads[Math.Max(0, reads.Count - 1 - random.Next(3))].Context;
            WriteRequest[] choices =
            [
                new Put(Key, "5\n"), new Put(Key, "text") { Context = context }, new Delete(Key) { Context = context },
                new Add(Key, 2) { TimeToLive = Hour }, new Add(Key, 1) { Context = context }, new Add("ordinary", 1),
                new Acquire(Key, holder, Hour) { Name = "1" }, new Release(Key, holder), new Acquire("ordinary", holder, Hour),
            ];
            var choice = random.Next(choices.Length);
            var reply = await kv.SendAsync(choices[choice]);
            reads.Add(await kv.GetEntryAsync<string>(Key));
            var expires = await kv.SendAsync(new Get(Key)) is Found { Versions: [{ TimeToLive: not null }] };
            results.Add($"seed {seed}, choice {choice}: {reply.GetType().Name} {string.Join('|', reads[^1].Siblings)} {expires}");
        }

        return results;
    }
}
