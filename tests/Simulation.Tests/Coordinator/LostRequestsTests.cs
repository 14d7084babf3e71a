using AkkaKv.Protocol;

namespace AkkaKv.Simulation.Tests;

/// <summary>A coordinates writes that B acknowledges, while C hangs.</summary>
public sealed class LostRequestsTests : ICoordinatorPort
{
    private readonly ScriptedCluster _cluster = new(nodes: 3);
    private readonly Queue<(ulong Number, ReplicaReply Reply)> _responses = new();
    private readonly Coordinator _coordinator;
    private readonly DotAssigned _assigned;
    private readonly string _key;
    private int _hints;

    public LostRequestsTests()
    {
        var time = new NodeClock(new EventQueue());
        var settings = ScriptedHost.ProductionDelays with { RequestLimit = 10_000 };
        _coordinator = new ScriptedHost(_cluster["A"].Id, time) { Settings = settings, Ring = _cluster.Simulation.Ring }.CreateCoordinator(this);
        _key = _cluster.KeyOf("A", "B", "C");
        _cluster.Send<Written>("A", _cluster.Put(_key, "value", w: 3));
        _assigned = new DotAssigned(_cluster["A"].Disk.RowOf(_key)!.Value);
    }

    [Theory]
    [InlineData(100)]
    [InlineData(10_000)]
    public void Hints_for_a_lost_peer_should_be_stored_in_batches(int writes)
    {
        for (var ticket = 1UL; ticket <= (ulong)writes; ticket++)
        {
            _coordinator.Start(ticket, new Put(_key, "value") { WriteId = _cluster.NextId() }, _coordinator.Now + 5_000);
            DeliverResponses();
        }

        Assert.Equal(writes, _coordinator.BackgroundCount);

        _coordinator.OnPeerLost(_cluster["C"].Id);
        _coordinator.Sweep();
        Assert.InRange(_hints, 1, writes / 3);

        for (var sweep = 1; sweep < LostRequests.BatchLimit; sweep++) _coordinator.Sweep();
        DeliverResponses();
        Assert.Equal(writes, _hints);
        Assert.True(_coordinator.IsIdle);
    }

    void ICoordinatorPort.Send(ReplicaId replica, ulong number, ReplicaRequest request, long deadline, long ringEpoch)
    {
        if (replica == _cluster["C"].Id) return;
        if (request is StoreHintsRequest) _hints++;
        if (request is AssignDotRequest) _responses.Enqueue((number, _assigned));
        _responses.Enqueue((number, request is ReplicaRead ? new ReplicaRecord(0, default) : new ReplicaStored()));
    }

    bool ICoordinatorPort.TryReadCached(RowId row, long ringEpoch, out CachedRecord record)
    {
        record = default;
        return false;
    }

    void ICoordinatorPort.Reply(ulong ticket, ClientReply reply) => Assert.IsType<Written>(DeferredReply.Expand(reply));

    private void DeliverResponses()
    {
        while (_responses.TryDequeue(out var response)) _coordinator.OnResponse(response.Number, response.Reply);
    }
}
