using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Runs puts and gets through a coordinator of its own, so that the runtime loads and compiles their code.</summary>
/// <remarks>
/// The first real requests, and the first failure of a peer, would otherwise do that on an event loop and delay all others. The replicas
/// are one record in memory: nothing is sent, stored or measured.
/// </remarks>
internal sealed class CoordinatorWarmUp : ICoordinatorPort, IEpochs
{
    private const int TimeoutMilliseconds = 60_000;

    private readonly Coordinator _coordinator;
    private readonly RecordMerge _merge;
    private readonly Queue<(ulong Number, ReplicaReply Reply)> _responses = new();
    private ReadOnlyMemory<byte>? _record;
    private ClientReply? _reply;

    /// <summary>The replica that no longer responds, if any.</summary>
    private ReplicaId? _lost;

    private CoordinatorWarmUp(Ring ring, ReplicaId owner, RequestSettings settings, TimeProvider time)
    {
        // Compiling can take longer than the usual delays.
        var patient = settings with { ValueBytesLimit = Admission.LargeBytes, HedgeAfterMilliseconds = TimeoutMilliseconds };
        var environment = new CoordinatorEnvironment(patient, new WarmUpHost(owner, ring, time));
        _coordinator = new Coordinator(environment, this) { Ring = ring };
        _merge = new RecordMerge(owner, this, new HybridLogicalClock(time));
    }

    /// <summary>Returns the responses to a put, a get, and the same again while a replica fails; none if every key is strong.</summary>
    public static IReadOnlyList<ClientReply> Run(Ring ring, RequestSettings settings, TimeProvider time)
    {
        var key = "warm-up"u8.ToArray();
        if (ring.Conflicts.IsStrong(key)) return [];

        var owners = ring.OwnerIdsOf(ring.PartitionOf(Token.Of(key)));
        var warmUp = new CoordinatorWarmUp(ring, owners[0], settings, time);
        var ids = new WriteIdSource();
        var put = new Put(key, new byte[1_024]);
        var written = warmUp.Execute(put with { WriteId = ids.Next() });
        var read = warmUp.Execute(new Get(key));
        warmUp._lost = owners.Length > 1 ? owners[1] : null;
        var rewritten = warmUp.Execute(put with { WriteId = ids.Next(), Context = (read as Found)?.Context ?? default });
        return [written, read, rewritten, warmUp.Execute(new Get(key))];
    }

    void ICoordinatorPort.Send(ReplicaId replica, ulong number, ReplicaRequest request, long deadline, long ringEpoch)
    {
        if (replica == _lost) return;
        if (request is AssignDotRequest write) _responses.Enqueue((number, AssignDot(write)));
        ReplicaReply reply = request is ReplicaRead read ? ReplicaReads.ResponseTo(Copy(read), _record, 0) : new ReplicaStored();
        _responses.Enqueue((number, Copy(reply)));
    }

    bool ICoordinatorPort.TryReadCached(RowId row, long ringEpoch, out CachedRecord record)
    {
        record = default;
        return false;
    }

    void ICoordinatorPort.Reply(ulong ticket, ClientReply reply)
    {
        if (reply is DeferredReply deferred) deferred.WriteTo(new byte[deferred.MaximumBytes]);
        _reply = Copy(DeferredReply.Expand(reply));
    }

    uint IEpochs.Of(Token token) => 1;

    void IEpochs.AdvanceAllEpochs() => throw new NotSupportedException();

    void IEpochs.AdvancePartitionEpoch(Token token) => throw new NotSupportedException();

    void IEpochs.AdvanceRangeEpochs(TokenRange range) => throw new NotSupportedException();

    /// <summary>Encodes and decodes a message, as a lane does.</summary>
    private static T Copy<T>(T message)
        where T : IProtocolMessage => (T)ProtocolCodec.Decode(ProtocolCodec.KindOf(message), ProtocolCodec.Encode(message));

    private ClientReply Execute(ClientRequest request)
    {
        _reply = null;
        _coordinator.Start(ticket: 1, Copy(request), _coordinator.Now + TimeoutMilliseconds);
        _coordinator.Sweep();
        DeliverResponses();
        if (_lost is { } lost) _coordinator.OnPeerLost(lost);
        DeliverResponses();
        return _reply ?? new RequestTimeout(0, 0);
    }

    private void DeliverResponses()
    {
        while (_responses.TryDequeue(out var response)) _coordinator.OnResponse(response.Number, response.Reply);
    }

    private DotAssigned AssignDot(AssignDotRequest request)
    {
        if (_merge.AssignDotToPlain(Token.Of(request.Key.Span), (_record ?? default).Span, request) is { } plain)
        {
            _record = plain;
            return new DotAssigned(plain);
        }

        var record = _merge.AssignDot(_record is { } stored ? RecordCodec.Decode(stored) : null, request).Record!;
        _record = RecordCodec.Encode(record);
        return new DotAssigned(record, _record.Value);
    }
}
