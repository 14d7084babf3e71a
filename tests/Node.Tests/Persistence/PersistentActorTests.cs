using Akka.Actor;
using Akka.Persistence;
using AkkaKv.Protocol;

namespace AkkaKv.Node.Tests;

/// <summary>Persistent actors in applications and inside nodes.</summary>
[Collection(SharedCluster.Name)]
public sealed class PersistentActorTests(SharedCluster shared, PersistenceClient client) : IClassFixture<PersistenceClient>
{
    private static readonly int[] Both = [7, 8];

    [Fact]
    public async Task Actor_should_recover_its_state_in_any_actor_system()
    {
        var id = $"account-{Guid.NewGuid():N}";
        using (var first = client.CreateSystem())
        {
            var account = first.ActorOf(Account.Props(id));
            for (var amount = 1; amount <= 20; amount++) await account.Ask<long>(amount, Eventually.Limit);
            Assert.Equal(210 + 7 + 8, await account.Ask<long>(Both, Eventually.Limit));
            await first.Terminate();
        }

        using var second = client.CreateSystem();
        var again = second.ActorOf(Account.Props(id));
        var (balance, replayed) = await again.Ask<(long, int)>("balance", Eventually.Limit);
        Assert.Equal(225, balance);
        // It has a snapshot at event 20.
        Assert.Equal(2, replayed);
        await second.Terminate();
    }

    [Fact]
    public async Task Actor_inside_a_node_should_persist_through_its_router()
    {
        var id = $"inside-{Guid.NewGuid():N}";
        var on = shared.Cluster[0].Running.ActorSystem.ActorOf(Account.Props(id));
        Assert.Equal(5, await on.Ask<long>(5, Eventually.Limit));
        await on.GracefulStop(Eventually.Limit);

        var elsewhere = shared.Cluster[1].Running.ActorSystem.ActorOf(Account.Props(id));
        Assert.Equal((5, 1), await elsewhere.Ask<(long, int)>("balance", Eventually.Limit));
        await elsewhere.GracefulStop(Eventually.Limit);
    }

    [Fact]
    public async Task Application_should_need_nothing_but_the_address_of_a_node()
    {
        using var system = ActorSystem.Create("plain", AkkaKvPersistence.ConfigFor(client.Contact));
        var account = system.ActorOf(Account.Props($"plain-{Guid.NewGuid():N}"));
        Assert.Equal(3, await account.Ask<long>(3, Eventually.Limit));
        await system.Terminate();
    }

    [Fact]
    public async Task One_of_two_writers_should_stop_without_losing_the_others_events()
    {
        var id = $"twice-{Guid.NewGuid():N}";
        using var first = client.CreateSystem();
        using var second = client.CreateSystem();
        var one = first.ActorOf(Account.Props(id));
        Assert.Equal(1, await one.Ask<long>(1, Eventually.Limit));

        var other = second.ActorOf(Account.Props(id));
        Assert.Equal(11, await other.Ask<long>(10, Eventually.Limit));

        // The first actor's view of the log is now stale.
        Assert.IsType<SecondWriterException>(await one.Ask<Exception>(100, Eventually.Limit));
        Assert.Equal(31, await other.Ask<long>(20, Eventually.Limit));

        var again = first.ActorOf(Account.Props(id));
        Assert.Equal((31L, 3), await again.Ask<(long, int)>("balance", Eventually.Limit));
        Assert.Equal(131, await again.Ask<long>(100, Eventually.Limit));
        await first.Terminate();
        await second.Terminate();
    }

    [Fact]
    public async Task Actor_should_persist_where_its_keys_are_strong()
    {
        await using var cluster = await OneNode.StartAsync("""akkakv.cluster.consistency.strong = ["akka-persistence/"]""");
        var system = cluster[0].Running.ActorSystem;
        var account = system.ActorOf(Account.Props("strong"));
        for (var amount = 1; amount <= 21; amount++) await account.Ask<long>(amount, Eventually.Limit);
        await account.GracefulStop(Eventually.Limit);

        var again = system.ActorOf(Account.Props("strong"));
        Assert.Equal((231L, 1), await again.Ask<(long, int)>("balance", Eventually.Limit));
        await again.GracefulStop(Eventually.Limit);
    }

    /// <summary>Sums amounts in atomic batches and saves a snapshot after every 20 events.</summary>
    private sealed class Account : ReceivePersistentActor
    {
        private long _balance;
        private int _replayed;
        private IActorRef _asker = ActorRefs.Nobody;

        public Account(string id)
        {
            PersistenceId = id;
            Recover<SnapshotOffer>(offer => _balance = (long)offer.Snapshot);
            Recover<int>(amount =>
            {
                _balance += amount;
                _replayed++;
            });
            Command<int>(amount =>
            {
                _asker = Sender;
                Persist(amount, Take);
            });
            Command<int[]>(amounts =>
            {
                var left = amounts.Length;
                PersistAll(amounts, amount =>
                {
                    _balance += amount;
                    if (--left == 0) Sender.Tell(_balance);
                });
            });
            Command<string>(_ => Sender.Tell((_balance, _replayed)));
            Command<SaveSnapshotSuccess>(_ => _asker.Tell(_balance));
        }

        public override string PersistenceId { get; }

        public static Props Props(string id) => Akka.Actor.Props.Create(() => new Account(id));

        protected override void OnPersistFailure(Exception cause, object @event, long sequenceNr) => _asker.Tell(cause);

        private void Take(int amount)
        {
            _balance += amount;
            if (LastSequenceNr % 20 == 0) SaveSnapshot(_balance);
            else Sender.Tell(_balance);
        }
    }
}
