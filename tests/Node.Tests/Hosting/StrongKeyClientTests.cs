using Akka.Actor;
using Akka.Hosting;
using Akka.Persistence;
using AkkaKv.Hosting;
using AkkaKv.Testing;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace AkkaKv.Node.Tests;

/// <summary>Updates and projections on the strong keys of a real cluster.</summary>
public sealed class StrongKeyClientTests(StrongKeyCluster cluster) : IClassFixture<StrongKeyCluster>
{
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Updates_should_put_delete_and_abort_without_a_merge_function(bool isInMemory)
    {
        const string key = "strong/stock";
        await using var first = isInMemory ? InMemoryAkkaKv.WithStrongPrefixes(["strong/"]) : cluster.Connect();
        await using var second = isInMemory ? null : cluster.Connect();
        Assert.Equal(25, await first.UpdateAsync<int>(key, stock => stock + 25));

        var results = await Task.WhenAll(Enumerable.Range(0, 40).Select(buyer => (buyer % 2 == 0 ? first : second ?? first).UpdateAsync<int>(
            key, (stock, update) => !update.Exists ? update.Abort() : stock == 1 ? update.Delete() : update.Put(stock - 1))));

        Assert.Equal(Enumerable.Range(1, 24), results.Where(result => result.Action == AkkaKvUpdateAction.Put).Select(result => result.Value).Order());
        Assert.Single(results, result => result.Action == AkkaKvUpdateAction.Delete);
        Assert.False((await first.GetEntryAsync<int>(key)).Exists);
        Assert.Equal(AkkaKvUpdateAction.Delete, (await first.UpdateAsync<int>(key, (_, update) => update.Delete())).Action);
    }

    [Fact]
    public async Task Two_runners_should_project_old_and_new_events_once()
    {
        await using var kv = cluster.Connect();
        using var earlier = await StartAsync(kv, allEvents: false);
        await Task.WhenAll(WriteAsync(earlier, "a"), WriteAsync(earlier, "b"));
        using var first = await StartAsync(kv, allEvents: true);
        using var second = await StartAsync(kv, allEvents: true);
        using var stop = new CancellationTokenSource();
        var runners = Task.WhenAll(new[] { first, second }.Select(host => new AkkaKvProjection(
            host.Services.GetRequiredService<ActorSystem>(), kv, "strong/offset", async (tx, envelope) =>
                tx.Put($"strong/{envelope.PersistenceId}", await tx.GetValueAsync<string>($"strong/{envelope.PersistenceId}") + envelope.SequenceNr))
            .RunAsync(stop.Token)));

        await Task.WhenAll(WriteAsync(first, "a"), WriteAsync(second, "c"));

        foreach (var (id, expected) in new[] { ("a", "12345678"), ("b", "1234"), ("c", "1234") })
            await Eventually.HoldsAsync(async () => await kv.GetValueAsync<string>($"strong/{id}") == expected, $"the events of {id} are applied once");
        await stop.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => runners);
        await Task.WhenAll(earlier.StopAsync(), first.StopAsync(), second.StopAsync());
    }

    private static Task<IHost> StartAsync(IAkkaKvClient kv, bool allEvents) => new HostBuilder()
        .ConfigureServices(services => services.AddSingleton(kv).AddAkka("shop", akka => akka.WithAkkaKvPersistence(journal =>
            (journal.AllEvents, journal.RequestTimeout, journal.Timeout) = (allEvents, Eventually.Limit, Eventually.Limit))))
        .StartAsync();

    private static async Task WriteAsync(IHost host, string id)
    {
        var writer = host.Services.GetRequiredService<ActorSystem>().ActorOf(Props.Create(() => new Writer(id)));
        for (var count = 0; count < 4; count++) await writer.Ask<string>("event", Eventually.Limit);
    }

    private sealed class Writer : ReceivePersistentActor
    {
        public Writer(string id)
        {
            PersistenceId = id;
            RecoverAny(_ => { });
            Command<string>(text => Persist(text, stored => Sender.Tell(stored)));
        }

        public override string PersistenceId { get; }
    }
}
