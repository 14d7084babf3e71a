using AkkaKv.Protocol;

namespace AkkaKv.Simulation.Tests;

/// <summary>A coordinates a key whose replicas are A, B and C. B's disk is slow. All durations are in virtual time.</summary>
public sealed class PeerRankingTests : ICoordinatorPort
{
    private const int SlowMilliseconds = 100;

    private static readonly ReplicaId A = new(1);
    private static readonly ReplicaId B = new(2);
    private static readonly ReplicaId C = new(3);

    private readonly EventQueue _events = new();
    private readonly ScriptedCluster _cluster = new();
    private readonly List<ReplicaId> _asked = [];
    private readonly string _key;
    private ScriptedHost _host = null!;
    private Coordinator _coordinator = null!;
    private long _delayOfB = SlowMilliseconds;
    private ulong _lastTicket;
    private bool _isAnswered;

    public PeerRankingTests() => _key = _cluster.KeyOf("A", "B", "C");

    public static TheoryData<string> Reads => ["get", "strong get", "vectored read", "watch read", "scan"];

    [Theory]
    [MemberData(nameof(Reads))]
    public void Read_should_avoid_the_replica_that_has_delayed_it(string kind)
    {
        Start(kind);
        for (var read = 0; read < 30; read++) Run(RequestOf(kind));

        Assert.True(Run(RequestOf(kind)) < 10, "The read waited for the slow replica.");
        Assert.Contains(C, _asked);
    }

    [Theory]
    [MemberData(nameof(Reads))]
    public void Read_should_avoid_a_replica_that_another_part_of_the_loop_has_found_slow(string kind)
    {
        Start(kind);
        _host.Ranking.OnLagged(B);

        Run(RequestOf(kind));

        Assert.Equal([A, C], _asked.Distinct().Order());
    }

    [Theory]
    [InlineData("get")]
    [InlineData("strong get")]
    [InlineData("watch read")]
    public void Slow_replica_should_be_listed_until_it_recovers(string kind)
    {
        Start(kind);
        RunOncePerSecond(kind, times: 60);
        Assert.Equal(B, Assert.Single(_host.Ranking.Slow).Replica);

        _delayOfB = 0;
        RunOncePerSecond(kind, times: 20);

        Assert.Empty(_host.Ranking.Slow);
        Assert.False(_host.Ranking.HasDoubts);
    }

    [Fact]
    public void Silent_replica_should_come_after_a_slow_one()
    {
        Start("get");
        RunOncePerSecond("get", times: 10);
        _host.Ranking.SetVerdict(C, Responsiveness.Silent);
        ReplicaId[] order = [C, B, A];

        _host.Ranking.Order(_host.Ring!, order);

        Assert.Equal([A, B, C], order);
    }

    [Fact]
    public void Former_member_should_be_forgotten()
    {
        Start("get");
        var former = new ReplicaId(99);
        _host.Ranking.RecordLatency(A, 1);
        for (var read = 0; read < 9; read++) _host.Ranking.RecordLatency(former, SlowMilliseconds);
        Assert.Equal([(former, SlowMilliseconds)], _host.Ranking.Slow);

        _host.Ranking.Retain(_host.Ring!);

        Assert.Empty(_host.Ranking.Slow);
        Assert.Empty(_host.Ranking.Slow);
    }

    [Fact]
    public void Replica_that_was_always_fast_should_become_slow_and_recover()
    {
        Start("get");
        Record(A, 0);
        Record(C, 0);

        Record(C, SlowMilliseconds);
        Assert.Equal([(C, SlowMilliseconds)], _host.Ranking.Slow);

        Record(C, 0);
        Assert.Empty(_host.Ranking.Slow);

        void Record(ReplicaId replica, long milliseconds)
        {
            for (var read = 0; read < 20; read++) _host.Ranking.RecordLatency(replica, milliseconds);
        }
    }

    void ICoordinatorPort.Send(ReplicaId replica, ulong number, ReplicaRequest request, long deadline, long ringEpoch)
    {
        _asked.Add(replica);
        _events.After(100 + (replica == B ? 1_000 * _delayOfB : 0), () => _cluster.Simulation.NodeOf(replica).Replica.Handle(
            request, attempt: null, DotSet.Empty, (reply, _) => _events.After(0, () => _coordinator.OnResponse(number, reply)), ringEpoch, 1_000));
    }

    bool ICoordinatorPort.TryReadCached(RowId row, long ringEpoch, out CachedRecord record)
    {
        record = default;
        return false;
    }

    void ICoordinatorPort.Reply(ulong ticket, ClientReply reply)
    {
        Assert.False(reply is RequestFailure, $"The read failed: {reply}");
        _isAnswered = true;
    }

    private void Start(string kind)
    {
        var document = _cluster.Simulation.Ring.Document;
        if (kind is "strong get" or "vectored read") document = document with { ConflictRules = [new ConflictRule([], ConflictPolicy.Strong)] };
        _host = new ScriptedHost(A, new NodeClock(_events)) { Ring = new Ring(document) };
        _coordinator = _host.CreateCoordinator(this);
    }

    private IProtocolMessage RequestOf(string kind)
    {
        var get = new Get(_key);
        return kind switch
        {
            "vectored read" => new ReadKeys([get.Key]),
            "watch read" => new AgreedRead(get.Key, []),
            "scan" => new Scan { Cursor = RowKey.First(Token.Of(get.Key.Span)) },
            _ => get,
        };
    }

    /// <summary>Returns the request's duration in milliseconds.</summary>
    private long Run(IProtocolMessage request)
    {
        var startedAt = _coordinator.Now;
        _asked.Clear();
        _isAnswered = false;
        _coordinator.Start(++_lastTicket, request, startedAt + 5_000);
        while (!_isAnswered) Pass(milliseconds: 1);
        return _coordinator.Now - startedAt;
    }

    private void RunOncePerSecond(string kind, int times)
    {
        for (var read = 0; read < times; read++)
        {
            Run(RequestOf(kind));
            for (var tick = 0; tick < 100; tick++) Pass(milliseconds: 10);
        }
    }

    private void Pass(long milliseconds)
    {
        var hasPassed = false;
        _events.After(1_000 * milliseconds, () => hasPassed = true);
        while (!hasPassed)
        {
            _events.Step();
            _cluster.Simulation.RunUntilQuiet();
        }

        _coordinator.Sweep();
    }
}
