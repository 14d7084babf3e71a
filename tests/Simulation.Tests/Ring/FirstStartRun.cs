using System.Globalization;
using AkkaKv.Protocol;

namespace AkkaKv.Simulation.Tests;

/// <summary>
/// The first start of a cluster. Nodes start in any order within a few seconds, 30% of messages are lost and the rest delayed and
/// reordered, some nodes crash and restart, and two nodes may propose at once for a while.
/// </summary>
/// <remarks>
/// Runs the real <see cref="FoundingProposal"/> and <see cref="RingAcceptor"/>. Votes and rings are persisted before they are sent.
/// </remarks>
internal sealed class FirstStartRun
{
    private const double Loss = 0.3;
    private const long Millisecond = 1000;
    private const long StepInterval = 300 * Millisecond;
    private const long LookInterval = 500 * Millisecond;
    private const long Limit = 300_000 * Millisecond;

    private readonly EventQueue _events = new();
    private readonly Chance _chance;
    private readonly int _seed;
    private readonly Node[] _nodes;
    private readonly ClusterSettings _settings;

    public FirstStartRun(int seed, int nodes)
    {
        _seed = seed;
        _chance = new Chance(seed);
        _settings = new ClusterSettings { SeedNodes = [], Expect = nodes, Partitions = 64, Replicas = 3, WriteQuorum = 2, ReadQuorum = 2 };
        _nodes = [.. Enumerable.Range(0, nodes).Select(number => new Node(number))];
    }

    /// <summary>Starts all nodes and waits until each has a ring.</summary>
    /// <returns>The virtual time from the last start until then.</returns>
    public TimeSpan Run()
    {
        var second = _chance.Between(1, _nodes.Length - 1);
        foreach (var node in _nodes)
        {
            var start = _chance.Between(0, 10_000) * Millisecond;
            _events.After(start, () => Start(node));
            // The first node proposes. Another does too while it believes that it is the oldest.
            node.ClaimsUntil = node.Number == 0 ? long.MaxValue : node.Number == second
                && _chance.Of(0.5) ? _chance.Between(0, 30_000) * Millisecond : 0;
            if (_chance.Of(0.1)) _events.After(start + _chance.Between(1, 15_000) * Millisecond, () => Kill(node));
        }

        while (!_nodes.All(node => node.Ring is not null))
        {
            if (!_events.Step() || _events.Now > Limit) throw Fault($"after {Limit / Millisecond} ms not every node had a ring");
        }

        if (_nodes.Select(node => RingCodec.Decode(node.Ring!).ClusterId).Distinct().Count() > 1) throw Fault("there are several clusters");
        return TimeSpan.FromMicroseconds(_events.Now - _nodes.Max(node => node.StartedAt));
    }

    private SimulationFault Fault(string what) =>
        new(string.Create(CultureInfo.InvariantCulture, $"Seed {_seed}, {_nodes.Length} nodes: {what}."));

    private void Start(Node node)
    {
        node.Life++;
        node.StartedAt = _events.Now;
        node.Acceptor = new RingAcceptor(node.Id, node.Disk.Promised, node.Disk.Accepted, node.Disk.Ring);
        node.Claim = new FoundingProposal(node.Id, _settings, node.Disk.Promised.Round, new Random(_chance.Between(0, int.MaxValue - 1)), (to, message) => Send(node, _nodes[to - 1], message));
        Every(node, StepInterval, () => Step(node));
        Every(node, LookInterval, () => Look(node));
    }

    private void Kill(Node node)
    {
        node.Life++;
        node.Acceptor = null;
        _events.After(_chance.Between(100, 5000) * Millisecond, () => Start(node));
    }

    private void Every(Node node, long interval, Action action)
    {
        var life = node.Life;
        _events.After(0, Again);

        void Again()
        {
            if (node.Life != life) return;
            action();
            _events.After(interval, Again);
        }
    }

    private void Step(Node node)
    {
        if (node.Ring is not null || _events.Now > node.ClaimsUntil) return;
        Look(node);
        node.Claim!.Step(_events.Now / Millisecond);
    }

    private void Look(Node node)
    {
        if (node.Ring is not null) return;
        foreach (var other in _nodes) Send(node, other, new RingQuery(node.Card));
    }

    private void Send(Node from, Node to, IControlMessage message)
    {
        // Messages to self are never lost.
        if (from != to && _chance.Of(Loss)) return;
        var delay = from == to ? 0 : _chance.Of(0.02) ? _chance.Between(1000, 10_000) : _chance.Between(1, 100);
        _events.After(delay * Millisecond, () => Receive(to, from, message));
    }

    private void Receive(Node node, Node from, IControlMessage message)
    {
        if (node.Acceptor is not { } acceptor) return;
        switch (message)
        {
            case RingQuery:
                Send(node, from, new RingAnswer(node.Card, node.Ring ?? [], 0));
                break;
            case RingAnswer { Ring.Length: > 0 } answer:
                node.Ring ??= answer.Ring;
                break;
            case RingAnswer answer:
                node.Claim!.Present(answer.Card, _events.Now / Millisecond);
                break;
            case RingDecided decided:
                node.Ring ??= decided.Ring;
                break;
            case RingPrepare or RingAccept when node.Ring is { } ring:
                Send(node, from, new RingDecided(ring));
                break;
            case RingPrepare prepare:
                Vote(acceptor.Prepare(prepare));
                break;
            case RingAccept accept:
                Vote(acceptor.Accept(accept));
                break;
            default:
                if (node.Ring is null) node.Claim!.OnVote(message, _events.Now / Millisecond);
                break;
        }

        void Vote(IControlMessage vote)
        {
            node.Disk = (acceptor.Promised, acceptor.Accepted, acceptor.AcceptedRing);
            Send(node, from, vote);
        }
    }

    private sealed class Node(int number)
    {
        public int Number => number;

        public ReplicaId Id { get; } = new((ulong)number + 1);

        public MemberCard Card { get; } = new($"n{number}", (ulong)number + 1, "host", 1000 + number, "dc1", "r1", 1);

        /// <summary>Incremented on every start and stop.</summary>
        public int Life { get; set; }

        public long StartedAt { get; set; }

        public long ClaimsUntil { get; set; }

        /// <summary>Null while the node is down.</summary>
        public RingAcceptor? Acceptor { get; set; }

        public FoundingProposal? Claim { get; set; }

        public (Ballot Promised, Ballot Accepted, byte[] Ring) Disk { get; set; } = (default, default, []);

        /// <summary>Also persisted.</summary>
        public byte[]? Ring { get; set; }
    }
}
