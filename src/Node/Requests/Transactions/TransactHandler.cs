using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Validates and runs <see cref="Transact"/> requests. The caller checks access rights.</summary>
internal sealed class TransactHandler(TransactionEngine engine)
{
    private const long BytesLimit = 64 * 1024 * 1024;

    private readonly TransactionReservations _reservations = new(engine);
    private readonly MemoryAccount _memory = engine.Environment.Memory.Open("transaction-requests", BytesLimit);

    private IClusterClient Cluster => engine.Environment.Cluster;

    /// <summary>The event loop on which a request must run. The first has all reservations.</summary>
    public int LoopOf(Transact request)
    {
        var loops = engine.Environment.Loops;
        if (loops.LoopCount == 1 || request.ReservesFor > TimeSpan.Zero || request.Reservation != Guid.Empty) return 0;
        return loops.LoopOf(Token.Of(request.Keys.FirstOrDefault().Span));
    }

    /// <param name="request">The request.</param>
    /// <param name="remaining">The time until the client's deadline; null for the request's timeout, or else the node's default.</param>
    public async Task<ClientReply> RunAsync(Transact request, TimeSpan? remaining = null)
    {
        if (Validate(request) is { } invalid) return invalid;
        var (bytes, timeout) = (TransactionLimits.BytesOf(request), remaining ?? request.Timeout ?? Cluster.RequestTimeout);
        if (!_memory.TryTake(bytes)) return new Overloaded(TimeSpan.FromMilliseconds(100));
        try
        {
            var body = new ClientTransaction(request, engine);
            if (await CommitAsync(request, body, timeout).ConfigureAwait(false) is { } failure) return failure;

            // The restore may or may not have kept the transaction's effects, so neither success nor running it again would be safe.
            if (body.Replaced is { } replaced && await engine.Environment.MayRestoreHaveUndoneAsync(replaced).ConfigureAwait(false))
                return new RequestTimeout(0, 0) { Cause = RequestTimeout.RestoredKeys };
            return body.Reply!;
        }
        finally
        {
            _memory.Return(bytes);
        }
    }

    private Task<RequestFailure?> CommitAsync(Transact request, ClientTransaction body, TimeSpan timeout)
    {
        if (request is { ReservesFor.Ticks: > 0, IsReadOnly: true }) return _reservations.ReserveAsync(request, body, timeout);
        if (request.Reservation != Guid.Empty && _reservations.TryContinue(request.Reservation, body) is { } reserved) return reserved;
        return engine.RunAsync(body.ToTransaction(), timeout);
    }

    private RequestFailure? Validate(Transact request)
    {
        if (TransactionLimits.Validate(request, Cluster.ValueBytesLimit) is { } failure) return failure;
        if (request.Keys.Any(key => ReservedKeys.Contains(key.Span)))
            return new BadRequest("A key is reserved for the cluster's own state. Use another key.");
        if (request.Operations.Any(operation => CollectionTypes.IsReserved((operation as Put)?.ContentType)))
            return CollectionAccess.ReservedType;
        if (request is not { WriteId: { } id, IsReadOnly: false }) return null;
        if (!RegisterWriters.HasTimestamp(id))
            return new BadRequest("The number in a transaction's write ID must be a timestamp: Unix time in milliseconds, times 65536.");
        return RegisterWriters.ValidateLead(id, Cluster.Time);
    }
}
