using AkkaKv.Protocol;
using Xunit.Abstractions;

namespace AkkaKv.Node.Tests;

public sealed class DeltaVotesTests(ITestOutputHelper output)
{
    /// <summary>An upper bound for Akka's envelope, which names the sender and the recipient.</summary>
    private const int EnvelopeBytes = 200;

    private static readonly ControlSerializer Serializer = new(null!);

    [Fact]
    public void Epoch_should_cost_its_proposer_less_than_1_MB_at_300_nodes()
    {
        var ring = Rings.Large(nodes: 300, dataCenters: 3, partitions: 8192);
        var joining = RingChange.Apply(ring, [new JoinEdit(Rings.CardOf(301) with { DataCenter = "dc0", Rack = "r0" })]);
        var leaving = RingChange.Apply(ring, [new LeaveEdit("n7")]);
        (string Name, RingDocument From, RingDocument To)[] changes =
        [
            ("new address", ring, RingChange.Apply(ring, [new AddressEdit(ring.Members[5].ReplicaId, "10.0.0.5", 4053)])),
            ("join", ring, joining),
            ("all partitions of the join are moved", joining, RingMoves.Next(joining, new AllPulled())!),
            ("leave", ring, leaving),
        ];

        var costs = changes.Select(change => (change.Name, Bytes: BytesSentFor(change.From, change.To))).ToList();

        output.WriteLine($"ring: {RingCodec.Encode(ring).Length} bytes; {string.Join("; ", costs)}");
        Assert.All(costs, cost => Assert.InRange(cost.Bytes, 1, 1_000_000));
    }

    [Fact]
    public void Nodes_that_encode_the_previous_ring_differently_should_exchange_whole_rings()
    {
        var ring = Rings.Of(new(1), new(2), new(3));
        var proposed = RingCodec.Encode(ring with { Epoch = 2 });
        // Repeating the epoch at the start of a protobuf message changes its bytes, but not its content.
        var theirs = EncodedRing.Decode([0x10, 0x01, .. RingCodec.Encode(ring)]);
        var voters = ring.Members.Take(2).Select(member => new EpochVote(member.ReplicaId, 2, new RingAcceptor(member.ReplicaId))).ToList();

        Assert.Equal(proposed, Decide(new EpochProposer(ring, proposed, new Ballot(1, 3))));
        // A later proposer must recover the accepted ring from the promises.
        Assert.Equal(proposed, Decide(new EpochProposer(ring, [], new Ballot(2, 3))));

        byte[]? Decide(EpochProposer attempt)
        {
            voters.ForEach(voter => Exchange(attempt, voter, attempt.Begin()));
            voters.ForEach(voter => Exchange(attempt, voter, DeltaVotes.Shorten(attempt.Accept!, attempt.Replaced)));
            return attempt.Decided;
        }

        void Exchange(EpochProposer attempt, EpochVote voter, IControlMessage request)
        {
            var response = DeltaVotes.AsVoter(voter, request, theirs, out _)!;
            if (DeltaVotes.AsProposer(attempt, response, out var reply) is { } vote) attempt.Handle(vote);
            if (reply is not null) Exchange(attempt, voter, reply);
        }
    }

    /// <summary>Decides a ring with all members, and counts what the proposer sends.</summary>
    private static long BytesSentFor(RingDocument before, RingDocument after)
    {
        var (current, proposed) = (EncodedRing.Encode(before), RingCodec.Encode(after));
        var voters = before.Members.Select(member => member.ReplicaId).Select(id => new EpochVote(id, after.Epoch, new(id))).ToList();
        var attempt = new EpochProposer(before, proposed, new Ballot(1, before.Members[0].ReplicaId.Value));
        // A new member gets the whole ring.
        var bytes = (long)proposed.Length * (after.Members.Length - before.Members.Length);
        IControlMessage message = attempt.Begin();
        while (true)
        {
            var sent = DeltaVotes.Shorten(message, attempt.Replaced);
            bytes += (voters.Count - 1) * (EnvelopeBytes + Serializer.ToBinary(sent).Length);
            if (sent is RingDecidedHash decided)
            {
                Assert.Equal(proposed, new RingCache().Find(decided.Version, [], voters[^1].Acceptor.AcceptedRing)!.Bytes);
                return bytes;
            }

            var votes = voters.Select(voter => DeltaVotes.AsVoter(voter, sent, current, out _)!);
            message = votes.Select(attempt.Handle).OfType<IControlMessage>().Single();
        }
    }

    private sealed class AllPulled : IMoveProgress
    {
        public long PersistedBy(ReplicaId member) => long.MaxValue;

        public bool HasPulled(ReplicaId member, int partition, long epoch) => true;

        public bool HoldsOnlyItsOwn(ReplicaId member, long epoch) => true;
    }
}
