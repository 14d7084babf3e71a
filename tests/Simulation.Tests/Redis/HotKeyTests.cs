namespace AkkaKv.Simulation.Tests;

/// <summary>One key that clients use through all three nodes at once.</summary>
public sealed class HotKeyTests : RedisScenario
{
    private const int Rounds = 20;

    [Fact]
    public void Reservations_should_let_updates_through_a_stream_of_overwrites()
    {
        var isDone = false;
        var overwrites = Task.WhenAll([.. Enumerable.Range(0, 4).Select(number => OverwriteAsync(Servers[number % 2 * 2].Connect()))]);
        Sleep(20);
        var script = Script(async transaction =>
        {
            await Server.DelayAsync(150).ConfigureAwait(false);
            return await CallAsync(transaction, "INCR k").ConfigureAwait(false);
        });
        string[] replies = [Client.Run("INCR k"), Client.Run("MULTI; INCR k; EXEC"), Client.Wait(Client.SendAsync(script, "eval", "", "1", "k"))];
        isDone = true;
        Assert.All(Client.Wait(overwrites), errors => Assert.Equal(0, errors));
        Assert.Equal(["Integer 6", "Status OK; Status QUEUED; Array [Integer 6]", "Integer 6"], replies);

        async Task<int> OverwriteAsync(SimRedisClient client)
        {
            var errors = 0;
            while (!isDone) errors += await client.SendAsync("SET k 5").ConfigureAwait(false) == "Status OK" ? 0 : 1;
            return errors;
        }
    }

    [Theory]
    [InlineData(0)]
    [InlineData(20)]
    [InlineData(21)]
    [InlineData(22)]
    [InlineData(23)]
    public void Increments_should_be_exact_and_succeed_even_if_the_coordinator_crashes(int crashAtMilliseconds)
    {
        var (simulation, coordinator) = (Cluster.Simulation, Cluster.Simulation.OwnersOf("redis/0/k")[0]);
        var servers = Servers.Skip(crashAtMilliseconds > 0 ? 1 : 0).ToList();
        var clients = Task.WhenAll([.. Enumerable.Range(0, 12).Select(number => IncrementAsync(servers[number % servers.Count].Connect()))]);
        if (crashAtMilliseconds > 0)
        {
            Sleep(crashAtMilliseconds);
            Assert.False(clients.IsCompleted);
            coordinator.Crash();
            foreach (var node in simulation.Nodes) node.Believe(coordinator, isReachable: false);
        }

        var sums = Client.Wait(clients).SelectMany(replies => replies).Order(StringComparer.Ordinal);
        Assert.Equal(Enumerable.Range(1, 12 * Rounds).Select(sum => $"Integer {sum}").Order(StringComparer.Ordinal), sums);

        static async Task<List<string>> IncrementAsync(SimRedisClient client)
        {
            var sums = new List<string>();
            for (var round = 0; round < Rounds; round++)
            {
                sums.Add(await client.SendAsync("HINCRBY k count 1").ConfigureAwait(false));
                Assert.Equal("Integer 1", await client.SendAsync("EXPIRE k 100").ConfigureAwait(false));
            }

            return sums;
        }
    }
}
