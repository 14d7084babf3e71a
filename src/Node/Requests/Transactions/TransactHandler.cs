using System.Collections.Concurrent;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Validates and runs <see cref="Transact"/> requests. The caller checks access rights.</summary>
internal sealed class TransactHandler(TransactionEngine engine)
{
    private const long BytesLimit = 64 * 1024 * 1024;

    private readonly TransactionReservations _reservations = new(engine);
    private readonly MemoryAccount _memory = engine.Environment.Memory.Open("transaction-requests", BytesLimit);

    /// <summary>The large requests in progress. An entry is used only on its own loop.</summary>
    private readonly ConcurrentDictionary<(int Loop, WriteId Id), TaskCompletionSource> _running = new();

    private IClusterClient Cluster => engine.Environment.Cluster;

    /// <summary>Tells the operator if a request has failed because of its size.</summary>
    public static void ReportLimit(TransactionEnvironment environment, RequestFailure? failure)
    {
        if (failure is TooManyEntries or RequestTooLarge) environment.OnLimitExceeded("transaction-request", failure.Message);
    }

    /// <summary>The event loop on which a request must run. The first has all reservations.</summary>
    public int LoopOf(Transact request)
    {
        var loops = engine.Environment.Loops;
        if (loops.LoopCount == 1 || request.ReservesFor > TimeSpan.Zero || request.Reservation != Guid.Empty) return 0;
        return loops.LoopOf(Token.Of(request.Keys.FirstOrDefault().Span));
    }

    /// <param name="request">The request.</param>
    /// <param name="remaining">The time until the client's deadline; null for the request's timeout, or else the node's default.</param>
    public Task<ClientReply> RunAsync(Transact request, TimeSpan? remaining = null)
    {
        if (Validate(request) is { } invalid) return Task.FromResult<ClientReply>(invalid);
        var timeout = request.Timeout ?? Cluster.RequestTimeout;
        return TransactionLimits.IsLarge(request) ? RunLargeAsync(request, timeout) : RunSmallAsync(request, remaining ?? timeout);
    }

    private async Task<ClientReply> RunSmallAsync(Transact request, TimeSpan timeout)
    {
        var bytes = TransactionLimits.BytesOf(request);
        if (!_memory.TryTake(bytes)) return Overloaded.Of(OverloadReason.Memory);
        try
        {
            var body = new ClientTransaction(request, engine);
            if (TryRunReserved(request, body, timeout) is { } reserved)
            {
                // A transaction that locks its keys has lower limits. Beyond them, it runs without its reservation.
                var failure = await reserved.ConfigureAwait(false);
                if (!TransactionSize.IsExceededBy(failure)) return await ReplyOfAsync(body, failure).ConfigureAwait(false);
            }

            var outcome = await engine.RunAsync(body.ToTransaction(), timeout).ConfigureAwait(false);
            return await ReplyOfAsync(body, outcome).ConfigureAwait(false);
        }
        finally
        {
            _memory.Return(bytes);
        }
    }

    private Task<RequestFailure?>? TryRunReserved(Transact request, ClientTransaction body, TimeSpan timeout)
    {
        if (request is { ReservesFor.Ticks: > 0, IsReadOnly: true }) return _reservations.ReserveAsync(request, body, timeout);
        return request.Reservation == Guid.Empty ? null : _reservations.TryContinue(request.Reservation, body);
    }

    private async Task<ClientReply> RunLargeAsync(Transact request, TimeSpan timeout)
    {
        if (request.Reservation != Guid.Empty) _reservations.Release(request.Reservation);
        using var memory = (request.Memory as TransactMemory)?.Retain() ?? new TransactMemory(engine.Environment.Memory);
        var entries = request.Conditions.Length + request.Operations.Length;
        if (!memory.TryCover(TransactionLimits.BytesOf(request), entries)) return TransactMemory.Scarce;
        var body = new ClientTransaction(request, engine);
        var committing = request.WriteId is { } id
            ? RunAfterEarlierAttemptsAsync((LoopOf(request), id.AsFirst()), body, timeout)
            : engine.RunAsync(body.ToTransaction(), timeout);
        return await ReplyOfAsync(body, await committing.ConfigureAwait(false)).ConfigureAwait(false);
    }

    /// <summary>A retry waits for the attempt that is still running, and then finds its receipt.</summary>
    private async Task<RequestFailure?> RunAfterEarlierAttemptsAsync((int Loop, WriteId Id) key, ClientTransaction body, TimeSpan timeout)
    {
        // A task resumes only its first waiter on the completing thread, so each attempt waits for its direct predecessor.
        var previous = _running.GetValueOrDefault(key);
        var ended = new TaskCompletionSource();
        _running[key] = ended;
        try
        {
            if (previous is not null) await previous.Task.ConfigureAwait(false);
            return await engine.RunAsync(body.ToTransaction(), timeout).ConfigureAwait(false);
        }
        finally
        {
            _running.TryRemove(KeyValuePair.Create(key, ended));
            ended.SetResult();
        }
    }

    private async ValueTask<ClientReply> ReplyOfAsync(ClientTransaction body, RequestFailure? failure)
    {
        if (failure is not null) return body.Explain(failure);

        // The restore may or may not have kept the transaction's effects, so neither success nor running it again would be safe.
        if (body.Replaced is { } replaced && await engine.Environment.MayRestoreHaveUndoneAsync(replaced).ConfigureAwait(false))
            return RequestTimeout.OfRestoredKeys();
        return body.Reply!;
    }

    private RequestFailure? Validate(Transact request)
    {
        if (TransactionLimits.Validate(request, Cluster.ValueBytesLimit) is { } failure)
        {
            ReportLimit(engine.Environment, failure);
            return failure;
        }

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
