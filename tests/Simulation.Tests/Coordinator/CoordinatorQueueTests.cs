using AkkaKv.Protocol;

namespace AkkaKv.Simulation.Tests;

/// <summary>The replicas never respond, so every request that has started stays in flight.</summary>
public sealed class CoordinatorQueueTests : ICoordinatorPort
{
    private const int Writers = 100;
    private const int RowBytes = 256 * 1024;

    private readonly ScriptedCluster _cluster = new();
    private readonly Dictionary<ulong, IProtocolMessage> _requests = [];
    private readonly List<ClientReply> _replies = [];
    private readonly Coordinator _coordinator;
    private readonly CoordinatorQueue _queue;
    private ulong _lastTicket;

    public CoordinatorQueueTests()
    {
        var time = new NodeClock(new EventQueue());
        var host = new ScriptedHost(_cluster["A"].Id, time) { Ring = _cluster.Simulation.Ring, RowBytes = RowBytes };
        _queue = host.Pipeline.CreateCoordinator(this, ticket => _requests[ticket]);
        _coordinator = _queue.Coordinator;
    }

    [Theory]
    [InlineData("cart", true, SiblingPacer.ManySiblings)]
    [InlineData("each-cart", false, SiblingPacer.ManySiblings)]
    [InlineData("cart", false, Writers)]
    [InlineData("last-cart", true, Writers)]
    public void Only_writes_that_add_siblings_should_wait_for_each_other(string key, bool hasContext, int started)
    {
        var context = hasContext ? _cluster.Send<NotFound>("A", ScriptedCluster.Get(key)).Context : default;

        for (var writer = 0; writer < Writers; writer++) Put(key, context);
        Assert.Equal(started, _coordinator.Count);

        Put("other", context: default);
        Assert.Equal(started + 1, _coordinator.Count);
        Assert.Empty(_replies);
    }

    [Theory]
    [InlineData(1, false)]
    [InlineData(PacedKeys.ManyReadSiblings, true)]
    public void Burst_of_large_reads_should_be_paced_once_the_first_ones_show_siblings(int siblings, bool isPaced)
    {
        const int First = (int)(LargeReadWindow.KeyBytes / RowBytes);
        var get = new Get("cart");
        for (var reader = 0; reader < 400; reader++) Add(get);
        _queue.Advance();
        Assert.Equal(First, _coordinator.Count);

        var found = new Found([.. Enumerable.Repeat(new VersionedValue(default, "", false, ""), siblings)], default, "", "", false);
        for (var ticket = 1UL; ticket <= First; ticket++) _queue.Reply(ticket, found);
        _queue.Advance();

        Assert.Equal(isPaced ? First + 1 : 2 * First, _coordinator.Count);
        Assert.Equal(isPaced, _queue.HasPacedRequests);
    }

    void ICoordinatorPort.Send(ReplicaId replica, ulong number, ReplicaRequest request, long deadline, long ringEpoch)
    {
    }

    bool ICoordinatorPort.TryReadCached(RowId row, long ringEpoch, out CachedRecord record)
    {
        record = default;
        return false;
    }

    void ICoordinatorPort.Reply(ulong ticket, ClientReply reply) => _replies.Add(reply);

    private void Put(string key, ReadOnlyMemory<byte> context)
    {
        Add(new Put(key, "value") { Context = context, WriteId = _cluster.NextId() });
        _queue.Advance();
    }

    private void Add(IProtocolMessage request)
    {
        _requests.Add(++_lastTicket, request);
        _queue.Add(_lastTicket, request, _coordinator.Now + 5_000);
    }
}
