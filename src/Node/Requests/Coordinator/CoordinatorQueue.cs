using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Owns a <see cref="Node.Coordinator"/>, and makes its requests with large rows wait. Not thread-safe.</summary>
/// <remarks>
/// A request passes the <see cref="UpdateCombiner"/>, the <see cref="SiblingPacer"/> and then the <see cref="LargeReadWindow"/>. Most wait
/// in none of them. The queue is the coordinator's port, so that it sees every message that ends a wait.
/// </remarks>
internal sealed class CoordinatorQueue : ICoordinatorPort
{
    private readonly Coordinator _coordinator;
    private readonly IRequestHost _host;
    private readonly ICoordinatorPort _port;
    private readonly Admission _admission;
    private readonly UpdateCombiner _updates;
    private readonly SiblingPacer _pacer;
    private readonly LargeReadWindow _largeReads;
    private readonly Func<ulong, IProtocolMessage?> _requestOf;

    /// <summary>The ticket of the large read that is starting; otherwise null.</summary>
    private ulong? _startingRead;

    public CoordinatorQueue(RequestSettings settings, IRequestHost host, ICoordinatorPort port, Func<ulong, IProtocolMessage?> requestOf)
    {
        _host = host;
        _port = port;
        _requestOf = requestOf;
        _admission = host.Admission;
        _coordinator = new Coordinator(new CoordinatorEnvironment(settings, host), this);
        _updates = new UpdateCombiner(EstimateBytes, settings.RequestLimit);
        _pacer = new SiblingPacer(EstimateBytes, new SpareRate(() => host.BusyTime), settings.RequestLimit);
        _largeReads = new LargeReadWindow(settings.LargeReadBytes, settings.RequestLimit);
    }

    /// <summary>Client requests, responses and sweeps must reach it through this queue.</summary>
    public Coordinator Coordinator => _coordinator;

    /// <inheritdoc cref="Coordinator.Ring"/>
    public Ring? Ring
    {
        get => _coordinator.Ring;
        set => _coordinator.Ring = value;
    }

    /// <summary>True if requests wait for time to pass.</summary>
    public bool HasPacedRequests => _pacer.HasWaiting;

    /// <summary>True if <see cref="Sweep"/> has nothing to do.</summary>
    public bool IsIdle => _coordinator.IsIdle && !HasPacedRequests;

    /// <inheritdoc cref="Coordinator.Start"/>
    public void Add(ulong ticket, IProtocolMessage request, long deadline)
    {
        if (request is MergeableUpdate { KeepsExpiry: true, TimeToLive: not null } expiring) request = WithEnabledExpiry(expiring);
        if (request is MergeableUpdate update && IsOrdinary(update) && _updates.TryHold(new(ticket, update, deadline))) return;
        var mayAddSibling = request is WriteRequest write && _coordinator.Ring is { } ring && MayAddSibling(write, ring);
        if ((mayAddSibling || _pacer.HasKeys) && request is ClientRequest single)
        {
            var paced = new PacedRequest(ticket, single, deadline, _coordinator.Now) { MayAddSibling = mayAddSibling };
            if (_pacer.TryHold(paced)) return;
        }

        StartUnlessLarge(ticket, request, deadline);
    }

    /// <summary>Starts or rejects the waiting requests whose time has come. Call it after every event.</summary>
    public void Advance()
    {
        if (_pacer.HasWaiting) AdvancePacedRequests();

        // A large update that is rejected at once lets further updates start.
        do
        {
            while (_updates.HasReady && _updates.TryTake(_coordinator.Now, out var next))
                StartUnlessLarge(next.Ticket, next.Update, next.Deadline);
            AdvanceLargeReads();
        }
        while (_updates.HasReady);
    }

    /// <inheritdoc cref="Coordinator.Sweep"/>
    public void Sweep()
    {
        _coordinator.Sweep();
        _pacer.Sweep(_coordinator.Now);
    }

    /// <inheritdoc cref="Coordinator.OnResponse"/>
    public void OnResponse(ulong number, ReplicaReply reply)
    {
        _largeReads.OnResponse(number, reply);
        _coordinator.OnResponse(number, reply);
    }

    void ICoordinatorPort.Send(ReplicaId replica, ulong number, ReplicaRequest request, long deadline, long ringEpoch)
    {
        if (_startingRead is { } ticket) _largeReads.OnSent(ticket, number);
        _port.Send(replica, number, request, deadline, ringEpoch);
    }

    bool ICoordinatorPort.TryReadCached(RowId row, long ringEpoch, out CachedRecord record) =>
        _port.TryReadCached(row, ringEpoch, out record);

    /// <inheritdoc/>
    public void Reply(ulong ticket, ClientReply reply)
    {
        _largeReads.OnAnswered(ticket);
        _pacer.OnAnswered(ticket);
        if (!_updates.OnResponse(ticket, reply, out var followers)) return;
        if (SiblingPacer.ShowsSiblings(reply) && _requestOf(ticket) is ClientRequest request)
            reply = _pacer.OnResponse(request, reply, _coordinator.Now);
        _port.Reply(ticket, reply);
        foreach (var follower in followers) _port.Reply(follower.Ticket, reply);
    }

    private static bool MayAddSibling(WriteRequest write, Ring ring)
    {
        var key = write.Key.Span;
        if (write is MergeableUpdate || write.Condition.Kind != WriteConditionKind.None || ring.Conflicts.IsStrong(key)) return false;
        var policy = ring.Conflicts.Of(key);
        return policy == ConflictPolicy.KeepConcurrent || (policy != ConflictPolicy.LastWriteWins && !write.Context.IsEmpty);
    }

    /// <summary>Nodes of the previous release always extend the expiry, so all nodes do until the upgrade is finalized.</summary>
    private MergeableUpdate WithEnabledExpiry(MergeableUpdate update) =>
        _coordinator.Ring is { } ring && !VersionGate.InitialExpiry.IsOpenIn(ring.Document)
            ? update with { KeepsExpiry = false }
            : update;

    private bool IsOrdinary(ClientRequest request) => Ring?.Conflicts.IsStrong(request.Key.Span) == false;

    private void AdvanceLargeReads()
    {
        while (_largeReads.HasWaiting && _largeReads.TryStart(_coordinator.Now, out var read))
        {
            if (TryPaceInstead(read)) continue;
            _startingRead = read.Ticket;
            _coordinator.Start(read.Ticket, read.Request, read.Deadline);
            _startingRead = null;
        }
    }

    /// <summary>Returns a read to the pacer if its key has shown many siblings while it waited.</summary>
    private bool TryPaceInstead(in LargeRead read)
    {
        if (read is not { UnpacedKey: not null, Request: Get get }) return false;
        if (!_pacer.TryHold(new PacedRequest(read.Ticket, get, read.Deadline, _coordinator.Now))) return false;
        _largeReads.OnAnswered(read.Ticket);
        return true;
    }

    private void AdvancePacedRequests()
    {
        var now = _coordinator.Now;
        while (_pacer.TryTake(now, out var paced)) StartUnlessLarge(paced.Ticket, paced.Request, paced.Deadline);
        var isNodeFull = _admission.Count >= _admission.Limit * 3 / 4;
        while (_pacer.TryShed(now, isNodeFull, out var excess)) Reply(excess.Ticket, Overloaded.Of(OverloadReason.HotKey));
    }

    private void StartUnlessLarge(ulong ticket, IProtocolMessage request, long deadline)
    {
        var estimate = request is ClientRequest read && LargeReadWindow.AppliesTo(read) ? EstimateBytes(RowId.Of(read.Key)) : 0;
        var bytes = estimate ?? _coordinator.Environment.ValueBytesLimit;
        if (bytes < Admission.LargeBytes)
        {
            _coordinator.Start(ticket, request, deadline);
            return;
        }

        var large = new LargeRead(ticket, request, deadline, bytes) { UnpacedKey = estimate is null ? null : UnpacedKeyOf(request) };
        if (!_largeReads.TryEnqueue(large)) Reply(ticket, Overloaded.Of(OverloadReason.Reads));
    }

    private Token? UnpacedKeyOf(IProtocolMessage request)
    {
        if (request is MergeableUpdate) return LargeReadWindow.AllUpdates;
        if (request is not Get get || _coordinator.Ring!.Conflicts.IsStrong(get.Key.Span)) return null;
        var row = RowId.Of(get.Key);
        return _pacer.IsPaced(row, _coordinator.Now) ? null : row.Token;
    }

    /// <summary>Null unless the local replica owns the row and knows its size. One that is catching up may lack a large row.</summary>
    private int? EstimateBytes(RowId row)
    {
        var environment = _coordinator.Environment;
        var isOwner = _coordinator.Ring is { } ring && ring.OwnerIdsOf(ring.PartitionOf(row.Token)).Contains(environment.Self);
        var bytes = isOwner ? _host.EstimateBytes(row) : null;
        return bytes == 0 && environment.IsCatchingUp(row.Token) ? null : bytes;
    }
}
