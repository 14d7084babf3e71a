using AkkaKv.Protocol;
using AkkaKv.Testing;

namespace AkkaKv.Simulation.Tests;

/// <summary>A ring is decided only once, despite competing proposers, crashes and late messages.</summary>
public sealed class RingDecisionTests
{
    private const int Runs = 3_000;
    private static readonly byte[] First = [1];
    private static readonly byte[] Second = [2];

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Rings_with_a_member_in_common_should_never_be_decided_differently(bool isFounding)
    {
        var decided = 0;
        Seeded.Run(Runs, seed =>
        {
            var run = new RingDecisionRun(seed, isFounding);
            run.Run();
            if (run.Decided.Count > 0) decided++;
        });

        Assert.True(decided > Runs / 4, $"Only {decided} of {Runs} runs decided anything.");
    }

    [Theory]
    [InlineData(nameof(RingBug.BallotsCountedAnew), false)]
    [InlineData(nameof(RingBug.VoteNotDurable), false)]
    [InlineData(nameof(RingBug.FoundRingPutToOthers), true)]
    [InlineData(nameof(RingBug.OneVoteShort), false)]
    [InlineData(nameof(RingBug.OneVoteShort), true)]
    [Soak("ordinary-seeds")]
    public void Planted_bug_should_be_found(string bug, bool isFounding)
    {
        Assert.Throws<SimulationFault>(() =>
        {
            for (var seed = 1; seed <= 20 * Runs; seed++) new RingDecisionRun(seed, isFounding, Enum.Parse<RingBug>(bug)).Run();
        });
    }

    [Fact]
    public void Ballot_used_twice_would_decide_twice()
    {
        // Shows why a proposer must remember its last ballot across restarts. Here it proposes two rings under one ballot, and a late
        // message from the first attempt overwrites the second attempt's decision.
        var acceptors = Acceptors(3);
        var ballot = new Ballot(1, 1);
        var before = Propose(acceptors, new RingProposer(ballot, First, required: 3));
        var again = new RingProposer(ballot, Second, required: 3);
        var accept = Propose(acceptors, again);
        foreach (var acceptor in acceptors.Values) again.Handle(acceptor.Accept(accept));
        Assert.Equal(Second, again.Decided);

        acceptors[2].Accept(before);
        var other = new RingProposer(new Ballot(2, 2), [3], required: 3);
        foreach (var id in (int[])[2, 1, 3]) other.Handle(acceptors[id].Prepare(other.Begin()));
        foreach (var acceptor in acceptors.Values) other.Handle(acceptor.Accept(new RingAccept(other.Ballot, First)));
        Assert.Equal(First, other.Decided);
    }

    [Fact]
    public void Votes_of_an_earlier_attempt_should_decide_nothing()
    {
        var claimant = new RingProposer(new Ballot(1, 1), First, required: 1);
        Assert.Null(claimant.Handle(new RingAccepted(claimant.Ballot, 2)));
        Assert.Null(claimant.Decided);
    }

    [Fact]
    public void Ring_decision_should_survive_a_proposer_crash()
    {
        // Acceptors 1 and 2 of five accepted the first proposer's ring before it died, and its message to another acceptor is still in
        // flight. A second proposer starts. Try every order of prepares, and every arrival time and recipient for the late message.
        foreach (var order in Permutations([1, 2, 3, 4, 5]))
        {
            foreach (var late in new[] { 3, 4, 5 })
            {
                for (var moment = 0; moment <= 2 * order.Length; moment++) DecideBehindADeadClaimant(order, late, moment);
            }
        }
    }

    [Fact]
    public void Undecided_ring_should_not_be_used()
    {
        var acceptors = Acceptors(3);
        var claimant = new RingProposer(new Ballot(1, 1), First, required: 3);
        var accept = Propose(acceptors, claimant);

        // Two of three accept. No decision is announced, and no node routes requests.
        Assert.Null(claimant.Handle(acceptors[1].Accept(accept)));
        Assert.Null(claimant.Handle(acceptors[2].Accept(accept)));
        Assert.Null(claimant.Decided);
        var port = new ScriptedPort();
        var coordinator = port.Coordinator(new ReplicaId(1), ring: null);
        coordinator.Start(1, new Get("key"), deadline: 1000);
        Assert.IsType<NotReady>(port.ReplyTo(1));
    }

    private static void DecideBehindADeadClaimant(int[] order, int late, int moment)
    {
        var acceptors = Acceptors(5);
        Dictionary<int, List<Ballot>> accepted = acceptors.Keys.ToDictionary(id => id, _ => new List<Ballot>());
        var dead = new RingAccept(new Ballot(1, 1), First);
        foreach (var (id, acceptor) in acceptors) acceptor.Prepare(new RingPrepare(dead.Ballot));
        Accept(1, dead);
        Accept(2, dead);

        var claimant = new RingProposer(new Ballot(2, 2), Second, required: 3);
        var step = 0;
        RingAccept? proposal = null;
        foreach (var id in order)
        {
            Late();
            if (claimant.Handle(acceptors[id].Prepare(claimant.Begin())) is RingAccept next) proposal = next;
        }

        foreach (var id in order.Reverse())
        {
            Late();
            claimant.Handle(Accept(id, proposal!));
        }

        Late();
        Assert.NotNull(claimant.Decided);
        var isFirstChosen = accepted.Values.Count(ballots => ballots.Contains(dead.Ballot)) >= 3;
        if (isFirstChosen) Assert.Equal(First, claimant.Decided);

        // A later proposer finds the same ring.
        var third = new RingProposer(new Ballot(3, 3), [3], required: 3);
        foreach (var id in order)
        {
            if (third.Handle(acceptors[id].Prepare(third.Begin())) is RingAccept next) Assert.Equal(claimant.Decided, next.Ring);
        }

        void Late()
        {
            if (step++ == moment) Accept(late, dead);
        }

        IControlMessage Accept(int id, RingAccept accept)
        {
            var answer = acceptors[id].Accept(accept);
            if (answer is RingAccepted) accepted[id].Add(accept.Ballot);
            return answer;
        }
    }

    private static RingAccept Propose(Dictionary<int, RingAcceptor> acceptors, RingProposer claimant) =>
        acceptors.Values.Select(acceptor => claimant.Handle(acceptor.Prepare(claimant.Begin()))).OfType<RingAccept>().Single();

    private static Dictionary<int, RingAcceptor> Acceptors(int count) =>
        Enumerable.Range(1, count).ToDictionary(id => id, id => new RingAcceptor(new ReplicaId((ulong)id)));

    private static IEnumerable<int[]> Permutations(int[] items) => items.Length <= 1
        ? [items]
        : items.SelectMany(first => Permutations([.. items.Where(item => item != first)]).Select(rest => (int[])[first, .. rest]));
}
