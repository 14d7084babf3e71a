using System.Collections.Immutable;
using System.Text;
using Akka.Actor;
using Akka.Persistence;
using Akka.Persistence.Fsm;
using Akka.Persistence.Journal;
using Akka.Serialization;
using Akka.TestKit;
using Akka.TestKit.Xunit2;
using AkkaKv.Protocol;

namespace AkkaKv.Node.Tests;

/// <summary>
/// Payloads that journals and snapshot stores must support: types with custom serializers, and Akka.Persistence's own types.
/// </summary>
[Collection(SharedCluster.Name)]
public sealed class PayloadTests : TestKit, IClassFixture<PersistenceClient>
{
    private const string Hocon = """
        akka.actor {
          serializers.named = "AkkaKv.Node.Tests.PayloadTests+NamedSerializer, AkkaKv.Node.Tests"
          serialization-bindings."AkkaKv.Node.Tests.PayloadTests+Named, AkkaKv.Node.Tests" = named
        }
        """;

    private readonly string _id = $"payloads-{Guid.NewGuid():N}";
    private readonly TestProbe _probe;
    private readonly IActorRef _journal;
    private readonly IActorRef _snapshots;

    public PayloadTests(PersistenceClient client)
        : base(client.CreateSystem(Hocon))
    {
        _probe = CreateTestProbe();
        var persistence = Akka.Persistence.Persistence.Instance.Apply(Sys);
        _journal = persistence.JournalFor(AkkaKvPersistence.JournalId);
        _snapshots = persistence.SnapshotStoreFor(AkkaKvPersistence.SnapshotStoreId);
    }

    [Fact]
    public async Task Journal_should_round_trip_payloads()
    {
        object[] payloads =
        [
            new Referring(_probe.Ref),
            new Named("by a string manifest"),
            new PersistentFSM.StateChangeEvent("waiting", TimeSpan.FromSeconds(3)),
            new PersistentFSM.StateChangeEvent("waiting", null),
        ];
        var events = payloads.Select((payload, place) => new AtomicWrite(new Persistent(
            payload, place + 1, _id, "adapter", isDeleted: false, ActorRefs.NoSender, "writer"))).ToImmutableList();
        _journal.Tell(new WriteMessages(events, _probe.Ref, 1));
        await _probe.ExpectMsgAsync<WriteMessagesSuccessful>();
        foreach (var _ in payloads) await _probe.ExpectMsgAsync<WriteMessageSuccess>();

        _journal.Tell(new ReplayMessages(1, long.MaxValue, long.MaxValue, _id, _probe.Ref));
        foreach (var payload in payloads)
        {
            var replayed = (await _probe.ExpectMsgAsync<ReplayedMessage>()).Persistent;
            // PersistentFSM events have no value equality, so compare their string forms.
            Assert.Equal((payload.GetType(), payload.ToString(), "adapter"), (replayed.Payload.GetType(), replayed.Payload.ToString(), replayed.Manifest));
        }
    }

    [Fact]
    public async Task Snapshot_store_should_round_trip_payloads()
    {
        var unconfirmed = new UnconfirmedDelivery(7, _probe.Ref.Path, "is under way");
        object[] payloads =
        [
            new Referring(_probe.Ref),
            new Named("by a string manifest"),
            new AtLeastOnceDeliverySnapshot(17, [unconfirmed, new UnconfirmedDelivery(9, _probe.Ref.Path, new Named("too"))]),
            new AtLeastOnceDeliverySnapshot(0, []),
            new PersistentFSM.PersistentFSMSnapshot<string>("waiting", "what is known", TimeSpan.FromSeconds(3)),
        ];
        foreach (var payload in payloads)
        {
            _snapshots.Tell(new SaveSnapshot(new SnapshotMetadata(_id, 1, DateTime.UtcNow), payload), _probe.Ref);
            await _probe.ExpectMsgAsync<SaveSnapshotSuccess>();
            _snapshots.Tell(new LoadSnapshot(_id, SnapshotSelectionCriteria.Latest, long.MaxValue), _probe.Ref);
            Assert.Equal(payload, (await _probe.ExpectMsgAsync<LoadSnapshotResult>()).Snapshot.Snapshot);
        }
    }

    [Fact]
    public async Task Invalid_unicode_should_be_rejected_in_ids_tags_and_events()
    {
        _journal.Tell(new ReplayMessages(1, long.MaxValue, long.MaxValue, "account-\uD800", _probe.Ref));
        Assert.IsType<ArgumentException>((await _probe.ExpectMsgAsync<ReplayMessagesFailure>()).Cause.GetBaseException());

        _journal.Tell(new WriteMessages(
            [
                new AtomicWrite(new Persistent(new Tagged("fine", ["\uD801"]), 1, _id)),
                new AtomicWrite(new Persistent("a\uD800b", 2, _id)),
                new AtomicWrite(new Persistent("\U0001F600", 3, _id)),
            ], _probe.Ref, 1));
        await _probe.ExpectMsgAsync<WriteMessagesSuccessful>();
        Assert.IsType<ArgumentException>((await _probe.ExpectMsgAsync<WriteMessageRejected>()).Cause);
        Assert.IsType<ArgumentException>((await _probe.ExpectMsgAsync<WriteMessageRejected>()).Cause);
        await _probe.ExpectMsgAsync<WriteMessageSuccess>();
    }

    public sealed record Referring(IActorRef Who);

    public sealed record Named(string Text);

    public sealed class NamedSerializer(ExtendedActorSystem system) : SerializerWithStringManifest(system)
    {
        public override int Identifier => 9001;

        public override string Manifest(object o) => "N";

        public override byte[] ToBinary(object obj) => Encoding.UTF8.GetBytes(((Named)obj).Text);

        public override object FromBinary(byte[] bytes, string manifest) =>
            manifest == "N" ? new Named(Encoding.UTF8.GetString(bytes)) : throw new ArgumentException($"'{manifest}' is not known.");
    }
}
