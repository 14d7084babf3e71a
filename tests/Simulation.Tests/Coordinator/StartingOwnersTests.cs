using AkkaKv.Protocol;

namespace AkkaKv.Simulation.Tests;

/// <summary>A coordinates a write to a partition that is moving to several new members, none of which is ready.</summary>
public sealed class StartingOwnersTests : ICoordinatorPort
{
    private readonly ScriptedCluster _cluster = new(nodes: 3);
    private readonly EventQueue _events = new();
    private readonly Queue<(ulong Number, ReplicaReply Reply)> _responses = new();
    private readonly HashSet<ReplicaId> _newMembers = [.. Enumerable.Range(1_000, 6).Select(node => new ReplicaId((ulong)node))];
    private readonly HashSet<ReplicaId> _stored = [];
    private readonly Coordinator _coordinator;
    private readonly DotAssigned _assigned;
    private readonly string _key;
    private bool _areConnected;
    private bool _areReady;
    private ClientReply? _reply;

    public StartingOwnersTests()
    {
        var before = _cluster.Simulation.Ring.Document;
        var place = before.Members[0];
        var joins = _newMembers.Select(id => new JoinEdit(new($"n{id}", id.Value, "new", (int)id.Value, place.DataCenter, place.Rack, 1)));
        var ring = new Ring(RingChange.Apply(before, [.. joins]));
        _key = Enumerable.Range(0, 1_000).Select(number => $"key-{number}").First(key => NewOwnersOf(ring, key).Count >= 2);
        _cluster.Send<Written>("A", _cluster.Put(_key, "value", w: 3));
        _assigned = new DotAssigned(_cluster["A"].Disk.RowOf(_key)!.Value);

        _coordinator = new ScriptedHost(_cluster["A"].Id, new NodeClock(_events)) { Reaches = IsReachable, Ring = ring }.CreateCoordinator(this);
    }

    [Theory]
    [InlineData(false, false)]
    [InlineData(false, true)]
    [InlineData(true, false)]
    [InlineData(true, true)]
    public void Write_should_wait_until_the_new_owners_are_ready(bool areConnected, bool isStrict)
    {
        _areConnected = areConnected;
        Start(isStrict);
        Pass(milliseconds: 1_000);
        Assert.Null(_reply);

        _areConnected = _areReady = true;
        Pass(milliseconds: 200);

        Assert.IsType<Written>(_reply);
        Assert.Superset(NewOwnersOf(_coordinator.Ring!, _key), _stored);
        Assert.True(_coordinator.IsIdle);
    }

    [Fact]
    public void Write_should_time_out_if_the_new_owners_never_become_ready()
    {
        _areConnected = true;
        Start(isStrict: false);

        Pass(milliseconds: 10_000);

        Assert.IsType<RequestTimeout>(_reply);
        Assert.True(_coordinator.IsIdle);
    }

    [Fact]
    public void Write_should_be_rejected_at_once_if_the_new_owners_have_been_down_for_long()
    {
        Pass(StartingOwners.WindowMilliseconds);

        Start(isStrict: true);

        Assert.IsType<NotEnoughReplicas>(_reply);
    }

    void ICoordinatorPort.Send(ReplicaId replica, ulong number, ReplicaRequest request, long deadline, long ringEpoch)
    {
        if (_newMembers.Contains(replica) && !_areReady)
        {
            _responses.Enqueue((number, new ReplicaRefusal(RefusalReason.Unconfirmed, "the node is starting")));
            return;
        }

        if (request is ReplicaStore) _stored.Add(replica);
        if (request is AssignDotRequest) _responses.Enqueue((number, _assigned));
        _responses.Enqueue((number, request is ReplicaRead ? new ReplicaRecord(0, default) : new ReplicaStored()));
    }

    bool ICoordinatorPort.TryReadCached(RowId row, long ringEpoch, out CachedRecord record)
    {
        record = default;
        return false;
    }

    void ICoordinatorPort.Reply(ulong ticket, ClientReply reply) => _reply = DeferredReply.Expand(reply);

    private HashSet<ReplicaId> NewOwnersOf(Ring ring, string key) =>
        [.. ring.WriteOwnerIdsOf(ring.PartitionOf(Token.Of(System.Text.Encoding.UTF8.GetBytes(key)))).Where(_newMembers.Contains)];

    private bool IsReachable(ReplicaId replica) => _areConnected || !_newMembers.Contains(replica);

    private void Start(bool isStrict) =>
        _coordinator.Start(1, new Put(_key, "value") { WriteId = _cluster.NextId(), IsStrict = isStrict }, _coordinator.Now + 5_000);

    private void Pass(long milliseconds)
    {
        for (var passed = 0; passed < milliseconds; passed += 10)
        {
            while (_responses.TryDequeue(out var response)) _coordinator.OnResponse(response.Number, response.Reply);
            _events.After(10_000, _coordinator.Sweep);
            _events.Step();
        }
    }
}
