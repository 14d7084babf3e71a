using System.Collections.Immutable;
using AkkaKv.Protocol;
using AkkaKv.Testing;

namespace AkkaKv.Simulation.Tests;

/// <summary>
/// Decides a sequence of rings with the real <see cref="EpochVote"/> and <see cref="EpochProposer"/>, under reordered, duplicated and lost
/// messages, crashes at any point, and changing membership. In some runs, most members exchange deltas (<see cref="DeltaVotes"/>).
/// </summary>
public sealed class EpochDecisionTests
{
    private const int Runs = 600;

    [Fact]
    [Trait("Category", "Slow")]
    public void Every_epoch_should_have_one_ring()
    {
        var decided = 0L;
        Seeded.Run(Runs, seed =>
        {
            var run = new Run(seed);
            run.Go();
            decided += run.Decided.Count;
        });

        Assert.True(decided > 3 * Runs, $"Only {decided} rings were decided in {Runs} runs.");
    }

    [Theory]
    [InlineData(nameof(Bug.VoteNotDurable))]
    [InlineData(nameof(Bug.VotersOfTheOwnRing))]
    [InlineData(nameof(Bug.HashNotCompared))]
    [Soak("ordinary-seeds")]
    public void Planted_bug_should_be_found(string bug) => Assert.Throws<SimulationFault>(() =>
    {
        for (var seed = 1; seed <= 20 * Runs; seed++) new Run(seed, Enum.Parse<Bug>(bug)).Go();
    });

    [Fact]
    public void Lost_proposer_should_be_removable_from_the_ring()
    {
        // n1, the proposer so far, fails permanently with a move pending. n2 takes the next step and replaces n1.
        var first = RingChange.Apply(RingOf(4), [new JoinEdit(Card(5))]);
        var voters = first.Members.Where(member => member.ReplicaId.Value != 1)
            .ToDictionary(member => member.ReplicaId.Value, member => new EpochVote(member.ReplicaId, first.Epoch + 1, new RingAcceptor(member.ReplicaId)));
        var moved = Decide(first, RingMoves.Next(first, new Everything())!, voters);
        Assert.All(moved.Partitions, partition => Assert.NotEqual(MovePhase.Pending, partition.Phase));
        var replaced = Decide(moved, RingChange.Apply(moved, [new ReplaceEdit(new ReplicaId(1), Card(6), IsLost: true)]), voters);
        Assert.Equal(RingMemberState.Lost, replaced.Members[0].State);
        for (var ring = replaced; ; ring = Decide(ring, RingMoves.Next(ring, new Everything())!, voters))
        {
            if (RingMoves.Next(ring, new Everything()) is not null) continue;
            Assert.Equal(RingMemberState.Removed, ring.Members[0].State);
            Assert.All(ring.Partitions, partition => Assert.DoesNotContain(0, partition.Owners));
            break;
        }
    }

    private static RingDocument Decide(RingDocument ring, RingDocument wished, Dictionary<ulong, EpochVote> voters)
    {
        var proposer = new EpochProposer(ring, RingCodec.Encode(wished), new Ballot(1, 2));
        IControlMessage message = proposer.Begin();
        while (proposer.Decided is null)
            message = voters.Values.Select(voter => proposer.Handle(voter.Handle(message, ring, out _)!)).First(next => next is not null)!;
        return RingCodec.Decode(proposer.Decided);
    }

    private static MemberCard Card(int number) => new($"n{number}", (ulong)number, "127.0.0.1", 4000 + number, "dc1", "r1", 1);

    private static RingDocument RingOf(int nodes)
    {
        ImmutableArray<RingMember> members =
        [
            .. Enumerable.Range(1, nodes).Select(number =>
                new RingMember(
                    $"n{number}", new ReplicaId((ulong)number), "127.0.0.1", 4000 + number, "dc1", "r1", 1, RingMemberState.Member)),
        ];
        return new RingDocument
        {
            ClusterId = new Guid(1, 2, 3, new byte[8]),
            Epoch = 1,
            Members = members,
            Partitions = [.. ClaimPlanner.Claim(members, 8, [new DataCenterReplicas("dc1", 3)]).Select(list => new Partition(list, 1))],
            Replicas = 3,
            WriteQuorum = 2,
            ReadQuorum = 2,
            ContextKey = [.. new byte[32]],
        };
    }

    private enum Bug
    {
        None,

        /// <summary>A vote is sent before it is persisted.</summary>
        VoteNotDurable,

        /// <summary>A member votes on an epoch without having the previous ring.</summary>
        VotersOfTheOwnRing,

        /// <summary>A member that is told the hash of the decided ring uses whichever ring it has accepted.</summary>
        HashNotCompared,
    }

    private sealed class Everything : IMoveProgress
    {
        public long PersistedBy(ReplicaId member) => long.MaxValue;

        public bool HasPulled(ReplicaId member, int partition, long epoch) => true;

        public bool HoldsOnlyItsOwn(ReplicaId member, long epoch) => true;
    }

    private sealed class Run
    {
        private const int Nodes = 5;
        private const int Steps = 500;

        private readonly Chance _chance;
        private readonly Bug _bug;
        private readonly List<(int To, int From, IControlMessage Message)> _messages = [];
        private readonly Member[] _members;
        private readonly List<byte[]> _proposed = [];
        private readonly bool _usesDeltas;
        private int _named;

        public Run(int seed, Bug bug = Bug.None)
        {
            _chance = new Chance(seed);
            _bug = bug;
            _usesDeltas = bug is Bug.None or Bug.HashNotCompared;
            var ring = RingOf(Nodes);
            _members = [.. Enumerable.Range(1, Nodes).Select(id => new Member(new ReplicaId((ulong)id), ring))];
        }

        public Dictionary<long, byte[]> Decided { get; } = [];

        public void Go()
        {
            for (var step = 0; step < Steps; step++)
            {
                var node = _chance.Between(0, Nodes - 1);
                switch (_chance.Between(0, 99))
                {
                    case < 5:
                        Propose(node);
                        break;
                    case < 7:
                        _members[node].Restart();
                        break;
                    default:
                        if (_messages.Count > 0) Deliver(_chance.Between(0, _messages.Count - 1));
                        break;
                }
            }
        }

        private void Propose(int node)
        {
            var member = _members[node];
            if (!member.Ring.Members[node].IsPresent) return;
            // A removed member has no vote on the next ring. A new generation makes each proposal unique.
            var other = _chance.Between(0, Nodes - 1);
            var state = member.Ring.Members[other].State == RingMemberState.Member && member.Ring.Members.Count(one => one.IsPresent) > 3
                ? RingMemberState.Lost : RingMemberState.Member;
            var wished = member.Ring with
            {
                Epoch = member.Ring.Epoch + 1,
                Members = member.Ring.Members.SetItem(other, member.Ring.Members[other] with { State = state }),
                Generation = ++_named,
            };
            member.Round = Math.Max(member.Round, member.Vote.Epoch == wished.Epoch ? member.Vote.Acceptor.Promised.Round : 0) + 1;
            member.Attempt = new EpochProposer(member.Ring, RingCodec.Encode(wished), new Ballot(member.Round, (ulong)node + 1));
            member.Replaced = member.Ring;
            _proposed.Add(RingCodec.Encode(wished));
            // The proposer votes first and persists its vote before any other node sees the ballot.
            if (member.Vote.Handle(member.Attempt.Begin(), member.Ring, out _) is { } own) _messages.Add((node, node, own));
            member.Keep();
            Tell(node, member.Attempt.Begin());
        }

        private void Tell(int node, IControlMessage message)
        {
            var shortened = _usesDeltas ? DeltaVotes.Shorten(message, _members[node].Attempt!.Replaced) : message;
            foreach (var voter in _members[node].Replaced!.Members.Where(voter => voter.IsPresent && voter.ReplicaId.Value != (ulong)node + 1))
                _messages.Add(((int)voter.ReplicaId.Value - 1, node, shortened));
        }

        private void Deliver(int place)
        {
            var (to, from, message) = _messages[place];
            if (_chance.Of(0.85)) _messages.RemoveAt(place);
            if (_chance.Of(0.05)) return;
            var member = _members[to];
            switch (message)
            {
                case EpochAcceptDelta delta when _chance.Of(0.1):
                    // The voter cannot apply the delta.
                    Vote(to, from, delta with { Delta = [] });
                    break;
                case RingDecidedHash decided:
                    Learn(to, from, decided.Version);
                    break;
                case EpochPrepare or EpochAccept or EpochAcceptDelta:
                    Vote(to, from, message);
                    break;
                case RingDecided decided:
                    member.Use(RingCodec.Decode(decided.Ring));
                    break;
                default:
                    Take(to, from, message);
                    break;
            }
        }

        private void Learn(int to, int from, RingVersion version)
        {
            var member = _members[to];
            if (member.Ring.Epoch >= version.Epoch) return;
            var accepted = member.Vote.Acceptor.AcceptedRing;
            var found = _bug == Bug.HashNotCompared && accepted.Length > 0 ? accepted : new RingCache().Find(version, [], accepted)?.Bytes;
            if (found is null)
            {
                _messages.Add((to, from, new RingDecided(RingCodec.Encode(_members[from].Ring))));
                return;
            }

            var ring = RingCodec.Decode(found);
            if (!Decided.TryGetValue(ring.Epoch, out var decided) || !decided.AsSpan().SequenceEqual(found))
                throw new SimulationFault($"A member uses a ring of epoch {ring.Epoch} that was not decided.");
            member.Use(ring);
        }

        private void Vote(int to, int from, IControlMessage asked)
        {
            var member = _members[to];
            var ring = member.Ring;
            if (_bug == Bug.VotersOfTheOwnRing)
            {
                // Pretend to have the proposer's ring, so a vote on one epoch is forgotten when another epoch is requested.
                var epoch = asked is EpochPrepare prepare ? prepare.Epoch : ((EpochAccept)asked).Epoch;
                ring = ring with { Epoch = epoch - 1 };
            }

            var answer = _usesDeltas
                ? DeltaVotes.AsVoter(member.Vote, asked, EncodedRing.Encode(ring), out _)
                : member.Vote.Handle(asked, ring, out _);
            if (answer is null)
            {
                // The voter's ring is older, so the proposer sends its own.
                _messages.Add((to, from, new RingDecided(RingCodec.Encode(_members[from].Ring))));
                return;
            }

            var dies = _chance.Of(0.03);
            if (_bug != Bug.VoteNotDurable || !_chance.Of(0.5)) member.Keep();
            if (dies) member.Restart();
            else _messages.Add((from, to, answer));
        }

        private void Take(int node, int from, IControlMessage answer)
        {
            var member = _members[node];
            if (member.Attempt is not { } attempt) return;
            var vote = DeltaVotes.AsProposer(attempt, answer, out var reply);
            if (reply is not null) _messages.Add((from, node, reply));
            var next = vote is null ? null : attempt.Handle(vote);
            if (attempt.Beaten is { } beaten) member.Round = Math.Max(member.Round, beaten.Round);
            if (next is RingDecided decided)
            {
                if (Decided.TryGetValue(attempt.Epoch, out var other) && !other.AsSpan().SequenceEqual(decided.Ring))
                    throw new SimulationFault($"Two rings of epoch {attempt.Epoch} were decided.");
                if (!_proposed.Exists(proposed => proposed.AsSpan().SequenceEqual(decided.Ring)))
                    throw new SimulationFault($"The ring of epoch {attempt.Epoch} was never proposed.");
                Decided[attempt.Epoch] = decided.Ring;
                member.Use(RingCodec.Decode(decided.Ring));
            }

            if (next is not null) Tell(node, next);
            if (next is EpochAccept accept && member.Vote.Handle(accept, member.Ring, out _) is { } own)
            {
                member.Keep();
                _messages.Add((node, node, own));
            }
        }

        private sealed class Member
        {
            private readonly ReplicaId _id;
            private (long Epoch, Ballot Promised, Ballot Accepted, byte[] Ring) _disk;

            public Member(ReplicaId id, RingDocument ring)
            {
                _id = id;
                Ring = ring;
                Vote = new EpochVote(id, ring.Epoch + 1, new RingAcceptor(id));
                Keep();
            }

            public RingDocument Ring { get; private set; }

            public EpochVote Vote { get; private set; }

            public EpochProposer? Attempt { get; set; }

            public RingDocument? Replaced { get; set; }

            public ulong Round { get; set; }

            public void Use(RingDocument ring)
            {
                if (ring.Epoch > Ring.Epoch) Ring = ring;
            }

            public void Keep() => _disk = (Vote.Epoch, Vote.Acceptor.Promised, Vote.Acceptor.Accepted, Vote.Acceptor.AcceptedRing);

            public void Restart()
            {
                Vote = _disk.Epoch == Ring.Epoch + 1
                    ? new EpochVote(_id, _disk.Epoch, new RingAcceptor(_id, _disk.Promised, _disk.Accepted, _disk.Ring))
                    : new EpochVote(_id, Ring.Epoch + 1, new RingAcceptor(_id));
                Attempt = null;
                Round = 0;
            }
        }
    }
}
