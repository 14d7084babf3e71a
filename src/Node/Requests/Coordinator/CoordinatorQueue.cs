using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Starts requests at a <see cref="Coordinator"/>, and makes those with large rows wait. Not thread-safe.</summary>
/// <remarks>A request passes the <see cref="SiblingPacer"/> and then the <see cref="LargeReadWindow"/>. Most wait in neither.</remarks>
internal sealed class CoordinatorQueue
{
    private readonly Coordinator _coordinator;
    private readonly ICoordinatorPort _port;
    private readonly Admission _admission;
    private readonly Func<RowId, int?> _localBytesOf;
    private readonly SiblingPacer _pacer;
    private readonly LargeReadWindow _largeReads;

    /// <summary>The ticket of the large read that is starting; otherwise null.</summary>
    private ulong? _startingRead;

    /// <param name="coordinator">Runs the requests.</param>
    /// <param name="port">Responds to rejected requests.</param>
    /// <param name="admission">The node's requests in flight, which include the first ones that wait here for a key.</param>
    /// <param name="localBytesOf">Estimates the size of a row in the local store; null if it is unknown.</param>
    /// <param name="rate">The rate of keys with many siblings.</param>
    /// <param name="largeReadBytes">The limit of the <see cref="LargeReadWindow"/>.</param>
    public CoordinatorQueue(
        Coordinator coordinator, ICoordinatorPort port, Admission admission, Func<RowId, int?> localBytesOf, SpareRate rate,
        long largeReadBytes)
    {
        _coordinator = coordinator;
        _port = port;
        _admission = admission;
        _localBytesOf = localBytesOf;
        _pacer = new SiblingPacer(EstimateBytes, rate, coordinator.Environment.RequestLimit);
        _largeReads = new LargeReadWindow(largeReadBytes, coordinator.Environment.RequestLimit);
    }

    /// <summary>True if requests wait for time to pass.</summary>
    public bool HasPacedRequests => _pacer.HasWaiting;

    /// <inheritdoc cref="Coordinator.Start"/>
    public void Add(ulong ticket, IProtocolMessage request, long deadline)
    {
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
        while (_largeReads.HasWaiting && _largeReads.TryStart(_coordinator.Now, out var read))
        {
            if (TryPaceInstead(read)) continue;
            _startingRead = read.Ticket;
            _coordinator.Start(read.Ticket, read.Request, read.Deadline);
            _startingRead = null;
        }
    }

    public void Sweep() => _pacer.Sweep(_coordinator.Now);

    /// <summary>The coordinator has sent a request to a replica.</summary>
    public void OnSent(ulong number)
    {
        if (_startingRead is { } ticket) _largeReads.OnSent(ticket, number);
    }

    public void OnReplicaResponse(ulong number, ReplicaReply reply) => _largeReads.OnResponse(number, reply);

    /// <summary>Returns the response for a client, marked if its key is paced.</summary>
    public ClientReply OnAnswered(ulong ticket, IProtocolMessage request, ClientReply reply)
    {
        _largeReads.OnAnswered(ticket);
        return _pacer.OnResponse(ticket, request, reply, _coordinator.Now);
    }

    private static bool MayAddSibling(WriteRequest write, Ring ring)
    {
        var key = write.Key.Span;
        if (write.Condition.Kind != WriteConditionKind.None || ring.Conflicts.IsStrong(key)) return false;
        var policy = ring.Conflicts.Of(key);
        return policy == ConflictPolicy.KeepConcurrent || (policy != ConflictPolicy.LastWriteWins && !write.Context.IsEmpty);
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
        while (_pacer.TryShed(now, isNodeFull, out var excess)) _port.Reply(excess.Ticket, Overloaded.Of(OverloadReason.HotKey));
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
        if (!_largeReads.TryEnqueue(large)) _port.Reply(ticket, Overloaded.Of(OverloadReason.Reads));
    }

    private Token? UnpacedKeyOf(IProtocolMessage request)
    {
        if (request is not Get get || _coordinator.Ring!.Conflicts.IsStrong(get.Key.Span)) return null;
        var row = RowId.Of(get.Key);
        return _pacer.IsPaced(row, _coordinator.Now) ? null : row.Token;
    }

    /// <summary>Null unless the local replica owns the row and knows its size. One that is catching up may lack a large row.</summary>
    private int? EstimateBytes(RowId row)
    {
        var environment = _coordinator.Environment;
        var isOwner = _coordinator.Ring is { } ring && ring.OwnerIdsOf(ring.PartitionOf(row.Token)).Contains(environment.Self);
        var bytes = isOwner ? _localBytesOf(row) : null;
        return bytes == 0 && environment.IsCatchingUp(row.Token) ? null : bytes;
    }
}
