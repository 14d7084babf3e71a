using AkkaKv.Protocol;

namespace AkkaKv.Simulation.Tests;

/// <summary>
/// Nodes that exchange heartbeats over links that drop messages, delay them, or are cut in one or both directions. Nodes also pause and
/// restart. Time is virtual, in milliseconds. Every verdict is checked against what really happened.
/// </summary>
internal sealed class LivenessWorld
{
    private const long Never = long.MinValue / 2;

    public static LivenessSettings Settings { get; } = new(Interval: 250, SuspectAfter: 2000, TrustAfter: 1000);

    /// <summary>The longest probation before a node trusts a member again.</summary>
    public static long LongestProbation => 8 * Settings.TrustAfter;

    private static readonly Guid Cluster = new(1, 2, 3, [4, 5, 6, 7, 8, 9, 10, 11]);

    private readonly EventQueue _events = new();
    private readonly Link[,] _links;
    private readonly List<Host> _hosts;
    private readonly Func<int, int> _dataCenterOf;
    private double _loss;
    private long _lossEndedAt = Never;

    /// <param name="seed">The seed.</param>
    /// <param name="nodes">The number of nodes.</param>
    /// <param name="dataCenterOf">Places the nodes in data centers.</param>
    public LivenessWorld(int seed, int nodes, Func<int, int>? dataCenterOf = null)
    {
        _dataCenterOf = dataCenterOf ?? (_ => 0);
        Chance = new Chance(seed);
        _links = new Link[nodes, nodes];
        _hosts = [.. Enumerable.Range(0, nodes).Select(place => new Host(place))];
        foreach (var host in _hosts) Start(host);
    }

    /// <summary>False if a lane does not notice a cut, as when it is idle. Only a killed process then closes lanes.</summary>
    public bool CutsCloseLanes { get; init; } = true;

    /// <summary>True while open lanes send heartbeats to monitored members. False is the same as stalled event loops.</summary>
    public bool LanesSendHeartbeats { get; set; }

    /// <summary>Returns the extra delay of a message between data centers, in milliseconds. Such messages stay in order.</summary>
    public Func<long> WanDelay { get; set; } = () => 0;

    /// <summary>How often a node has found its lane to another data center silent for longer than the limit.</summary>
    public int SilentWanLanes { get; private set; }

    public Chance Chance { get; }

    public int Nodes => _hosts.Count;

    public long Now => _events.Now / 1000;

    /// <summary>The fraction of messages that are lost.</summary>
    public double Loss
    {
        get => _loss;
        set => (_lossEndedAt, _loss) = (_loss > 0 ? Now : _lossEndedAt, value);
    }

    /// <summary>The number of heartbeats sent, including replies.</summary>
    public long Heartbeats { get; private set; }

    /// <summary>Verdict changes, as (time, observer, subject, verdict).</summary>
    public List<(long At, int By, int On, HealthState Kind)> Changes { get; } = [];

    public Liveness LivenessOf(int node) => _hosts[node].Liveness;

    public static ReplicaId IdOf(int node) => new((ulong)node + 1);

    public HealthState Verdict(int by, int on) => LivenessOf(by).HealthOf(IdOf(on))!.Kind;

    public void Cut(int from, int to) => _links[from, to].IsCut = true;

    public void Heal(int from, int to)
    {
        if (_links[from, to].IsCut) (_links[from, to].IsCut, _links[from, to].HealedAt) = (false, Now);
    }

    /// <summary>From now on, one node always has requests in flight to another.</summary>
    public void KeepBusy(int from, int to) => _links[from, to].IsBusy = true;

    public void CutBothWays(int one, int other)
    {
        Cut(one, other);
        Cut(other, one);
    }

    public void Pause(int node) => _hosts[node].IsPaused = true;

    public void Resume(int node)
    {
        if (_hosts[node].IsPaused) _hosts[node].RecoveredAt = Now;
        _hosts[node].IsPaused = false;
        while (_hosts[node].Waiting.TryDequeue(out var work)) work();
    }

    public void Kill(int node) => _hosts[node].IsUp = false;

    /// <summary>A new process on the same directory.</summary>
    public void Restart(int node) => Start(_hosts[node]);

    public void HealAll()
    {
        Loss = 0;
        foreach (var host in _hosts)
        {
            foreach (var other in _hosts) Heal(host.Place, other.Place);
            if (!host.IsUp) Start(host);
            if (host.IsPaused) Resume(host.Place);
        }
    }

    /// <summary>Schedules an action.</summary>
    public void After(long milliseconds, Action action) => _events.After(milliseconds * 1000, action);

    public void RunFor(long milliseconds)
    {
        var isOver = false;
        After(milliseconds, () => isOver = true);
        while (!isOver) _events.Step();
    }

    private void Start(Host host)
    {
        if (host.Starts++ > 0) host.RecoveredAt = Now;
        host.IsUp = true;
        host.IsPaused = false;
        host.Waiting.Clear();
        foreach (var other in _hosts) _links[host.Place, other.Place].Lane = null;
        var settings = Settings;
        host.Liveness = new Liveness(IdOf(host.Place), host.Starts, settings);
        host.Liveness.Use(Cluster, _hosts.Select(member => IdOf(member.Place)), Now, peer => $"dc{_dataCenterOf(PlaceOf(peer))}");
        var process = host.Starts;
        _events.After(Chance.Between(0, (int)Settings.Interval * 1000), () => Tick(host, process));
    }

    private void Tick(Host host, ulong process)
    {
        if (!host.IsUp || host.Starts != process) return;
        _events.After((Settings.Interval * 1000) + Chance.Between(0, 20_000), () => Tick(host, process));
        if (host.IsPaused) return;
        foreach (var other in _hosts)
        {
            if (other == host) continue;
            var isOpen = IsLaneOpen(host, other);
            host.Liveness.Lane(IdOf(other.Place), isOpen, Now);
            if (isOpen && IsWanLaneSilent(host, other)) SilentWanLanes++;
            var sendsHeartbeat = LanesSendHeartbeats && isOpen && host.Liveness.IsMonitored(IdOf(other.Place), Now);
            if (sendsHeartbeat || _links[host.Place, other.Place].IsBusy) After(Chance.Between(1, 20), () => SendFrame(host, other));
        }

        foreach (var changed in host.Liveness.Tick(Now)) Changes.Add((Now, host.Place, PlaceOf(changed.Replica), changed.Kind));
        foreach (var health in host.Liveness.AllHealth) Check(host, health);
        foreach (var peer in host.Liveness.Recipients) SendHeartbeat(host, _hosts[PlaceOf(peer)], host.Liveness.HeartbeatFor(peer, Now));
    }

    private bool IsWan(int one, int other) => _dataCenterOf(one) != _dataCenterOf(other);

    /// <summary>Counts only acknowledgments, as the lanes of further event loops do.</summary>
    private bool IsWanLaneSilent(Host host, Host other) => IsWan(host.Place, other.Place)
        && _links[host.Place, other.Place] is { IsBusy: true } link
        && Now - link.AcknowledgedAt > Settings.SuspectAfter + host.Liveness.AllowanceOf(IdOf(other.Place), Now).Response;

    private static int PlaceOf(ReplicaId replica) => (int)replica.Value - 1;

    private void SendHeartbeat(Host from, Host to, SignOfLife heartbeat)
    {
        Heartbeats++;
        Send(from, to, () =>
        {
            to.Liveness.OnHeartbeat(heartbeat, Now);
            if (to.Liveness.ReplyTo(heartbeat, Now) is { } reply) SendHeartbeat(to, from, reply);
        });
    }

    private void SendFrame(Host from, Host to)
    {
        if (!from.IsUp || from.IsPaused) return;
        from.Liveness.AckRequested(IdOf(to.Place), Now);
        Send(from, to, () =>
        {
            to.Liveness.Heard(IdOf(from.Place), Now);
            Send(to, from, () =>
            {
                _links[from.Place, to.Place].AcknowledgedAt = Now;
                from.Liveness.Responded(IdOf(to.Place), Now);
            });
        });
    }

    private void Send(Host from, Host to, Action receive)
    {
        if (_links[from.Place, to.Place].IsCut || Chance.Of(Loss)) return;
        long delay = Chance.Between(200, 20_000);
        if (IsWan(from.Place, to.Place))
        {
            ref var arrivesAt = ref _links[from.Place, to.Place].LastArrival;
            arrivesAt = Math.Max(arrivesAt + 1, _events.Now + delay + (WanDelay() * 1000));
            delay = arrivesAt - _events.Now;
        }

        _events.After(delay, () =>
        {
            if (!to.IsUp || _links[from.Place, to.Place].IsCut) return;
            var process = to.Starts;
            if (to.IsPaused) to.Waiting.Enqueue(Deliver);
            else Deliver();

            void Deliver()
            {
                if (to.Starts != process) return;
                _links[from.Place, to.Place].DeliveredAt = Now;
                receive();
            }
        });
    }

    private bool IsCut(int one, int other) => _links[one, other].IsCut || _links[other, one].IsCut;

    /// <summary>A lane opens shortly after both directions work, and closes with the connection or when the peer is silent.</summary>
    private bool IsLaneOpen(Host host, Host other)
    {
        ref var lane = ref _links[host.Place, other.Place].Lane;
        var isCut = IsCut(host.Place, other.Place);
        if (!other.IsUp || (isCut && CutsCloseLanes)) lane = null;
        else if (lane?.Process != other.Starts) lane = isCut ? null : (Now, other.Starts);
        return Now - lane?.Since >= 300;
    }

    /// <summary>When there was last a fault between two nodes.</summary>
    private long LastFault(int one, int other)
    {
        var (first, second) = (_hosts[one], _hosts[other]);
        if (Loss > 0 || IsCut(one, other) || !first.IsUp || first.IsPaused || !second.IsUp || second.IsPaused) return Now;
        var healedAt = Math.Max(_links[one, other].HealedAt ?? Never, _links[other, one].HealedAt ?? Never);
        return Math.Max(Math.Max(first.RecoveredAt, second.RecoveredAt), Math.Max(healedAt, _lossEndedAt));
    }

    private void Check(Host host, PeerHealth health)
    {
        if (health.Kind != HealthState.Down) return;
        var subject = PlaceOf(health.Replica);
        var slack = Settings.SuspectAfter + LongestProbation + (8 * Settings.Interval);
        if (health.Witnesses.Length < 2)
        {
            // A node may decide alone only if it hears from no other member, and could not have heard from one by asking.
            var reachable = Enumerable.Range(0, Nodes).Where(other => other != host.Place && other != subject)
                .Where(other => Now - _links[other, host.Place].DeliveredAt <= Settings.SuspectAfter
                    || Now - LastFault(host.Place, other) > slack)
                .ToList();
            if (reachable.Count > 0)
                throw new SimulationFault(
                    $"{Now} ms: {host.Place} alone says that {subject} is down, but can reach {string.Join(' ', reachable)}.");
        }

        foreach (var witness in health.Witnesses)
        {
            if (Now - LastFault(PlaceOf(witness), subject) > slack)
                throw new SimulationFault(
                    $"{Now} ms: {host.Place} counts {PlaceOf(witness)} as a witness against {subject}, but their link had no fault.");
        }
    }

    /// <summary>One direction of the link between two nodes.</summary>
    private struct Link
    {
        public bool IsCut;
        public bool IsBusy;
        public long? HealedAt;
        public long? DeliveredAt;
        public long? AcknowledgedAt;

        /// <summary>When the latest message arrives, in microseconds.</summary>
        public long LastArrival;
        public (long Since, ulong Process)? Lane;
    }

    private sealed class Host(int place)
    {
        public int Place { get; } = place;

        /// <summary>When the node last restarted or resumed.</summary>
        public long RecoveredAt { get; set; } = Never;

        public ulong Starts { get; set; }

        public bool IsUp { get; set; }

        public bool IsPaused { get; set; }

        /// <summary>The messages that arrived while the node was paused.</summary>
        public Queue<Action> Waiting { get; } = new();

        public Liveness Liveness { get; set; } = null!;
    }
}
