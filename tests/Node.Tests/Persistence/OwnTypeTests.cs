using Akka.Actor;
using Akka.Persistence;

namespace AkkaKv.Node.Tests;

/// <summary>Persistent actors with custom event and message types, hosted in a node and started before the cluster forms.</summary>
public sealed class OwnTypeTests(OwnTypeTests.Host host) : IClassFixture<OwnTypeTests.Host>
{
    private ActorSystem First => host.Cluster[0].Running.ActorSystem;

    private ActorSystem Second => host.Cluster[1].Running.ActorSystem;

    [Fact]
    public async Task Actor_created_before_the_node_is_ready_should_start_once_it_is() =>
        Assert.Equal(5, await Eventually.CompletesAsync(host.Early, "an actor made before the ring answers"));

    [Fact]
    public async Task Events_and_snapshots_of_named_types_should_be_there_on_another_node()
    {
        var account = First.ActorOf(Account.Props("named"));
        for (var amount = 1; amount <= 4; amount++) await account.Ask<int>(new Deposit(amount), Eventually.Limit);
        await account.GracefulStop(Eventually.Limit);

        var again = Second.ActorOf(Account.Props("named"));
        Assert.Equal(15, await again.Ask<int>(new Deposit(5), Eventually.Limit));
        Assert.Equal(["Total 6", "Deposited 4"], await again.Ask<string[]>("replayed", Eventually.Limit));
    }

    [Fact]
    public async Task Named_message_should_reach_another_node_with_its_actor_reference()
    {
        Second.ActorOf(Props.Create(() => new Answering()), "answering");
        var answer = First.ActorSelection($"{host.Cluster[1].Running.AkkaAddress}/user/answering");
        var waiting = First.ActorOf(Props.Create(() => new Waiting(answer)));
        Assert.Equal(new Deposit(7), await waiting.Ask<Deposit>("ask", Eventually.Limit));
    }

    [Fact]
    public async Task Unregistered_event_should_be_rejected_with_the_setting_to_add()
    {
        var account = First.ActorOf(Account.Props("nameless"));
        var refusal = await account.Ask<string>(new Nameless(3), Eventually.Limit);
        Assert.Contains(
            "akka.persistence.akkakv.types { nameless = \"AkkaKv.Node.Tests.OwnTypeTests+Nameless, AkkaKv.Node.Tests\" }", refusal,
            StringComparison.Ordinal);
        Assert.Equal(1, await account.Ask<int>(new Deposit(1), Eventually.Limit));
    }

    /// <summary>Two nodes. The second starts while an actor on the first is waiting for the cluster.</summary>
    public sealed class Host : IAsyncLifetime
    {
        internal TestCluster Cluster { get; } = new(2, """
            akkakv.cluster { expect = 2, replicas = 2, write-quorum = 2, read-quorum = 2, partitions = 8 }
            akka.persistence.akkakv.types {
              deposit = "AkkaKv.Node.Tests.OwnTypeTests+Deposit, AkkaKv.Node.Tests"
              deposited = { type = "AkkaKv.Node.Tests.OwnTypeTests+Deposited, AkkaKv.Node.Tests", tag = "money" }
              total = "AkkaKv.Node.Tests.OwnTypeTests+Total, AkkaKv.Node.Tests"
              question = "AkkaKv.Node.Tests.OwnTypeTests+Question, AkkaKv.Node.Tests"
            }
            """);

        internal Task<int> Early { get; private set; } = Task.FromResult(0);

        public async Task InitializeAsync()
        {
            await Cluster[0].StartAsync();
            Early = Cluster[0].Running.ActorSystem.ActorOf(Account.Props("early")).Ask<int>(new Deposit(5), Eventually.Limit);
            await Cluster[1].StartAsync();
            await Cluster.ConnectedAsync();
        }

        public async Task DisposeAsync() => await Cluster.DisposeAsync();
    }

    public sealed record Deposit(int Amount);

    public sealed record Deposited(int Amount);

    public sealed record Total(int Amount);

    public sealed record Nameless(int Amount);

    public sealed record Question(IActorRef Caller);

    private sealed class Answering : ReceiveActor
    {
        public Answering() => Receive<Question>(question => question.Caller.Tell(new Deposit(7)));
    }

    private sealed class Waiting : ReceiveActor
    {
        public Waiting(ActorSelection other)
        {
            IActorRef caller = ActorRefs.Nobody;
            Receive<string>(_ =>
            {
                caller = Sender;
                other.Tell(new Question(Self));
            });
            Receive<Deposit>(deposit => caller.Tell(deposit));
        }
    }

    /// <summary>Sums deposits and saves a snapshot after every third.</summary>
    private sealed class Account : ReceivePersistentActor
    {
        private readonly List<string> _replayed = [];
        private int _total;
        private IActorRef _asker = ActorRefs.Nobody;

        public Account(string id)
        {
            PersistenceId = id;
            Recover<SnapshotOffer>(offer =>
            {
                _total = ((Total)offer.Snapshot).Amount;
                _replayed.Add($"Total {_total}");
            });
            Recover<Deposited>(deposited =>
            {
                _total += deposited.Amount;
                _replayed.Add($"Deposited {deposited.Amount}");
            });
            Command<Deposit>(deposit =>
            {
                _asker = Sender;
                Persist(new Deposited(deposit.Amount), deposited =>
                {
                    _total += deposited.Amount;
                    if (LastSequenceNr == 3) SaveSnapshot(new Total(_total));
                    else Sender.Tell(_total);
                });
            });
            Command<Nameless>(nameless =>
            {
                _asker = Sender;
                Persist(nameless, _ => { });
            });
            Command<SaveSnapshotSuccess>(_ => _asker.Tell(_total));
            Command<SaveSnapshotFailure>(failure => _asker.Tell(new Status.Failure(failure.Cause)));
            Command<string>(_ => Sender.Tell(_replayed.ToArray()));
        }

        public override string PersistenceId { get; }

        public static Props Props(string id) => Akka.Actor.Props.Create(() => new Account(id));

        protected override void OnPersistRejected(Exception cause, object @event, long sequenceNr) => _asker.Tell(cause.Message);
    }
}
