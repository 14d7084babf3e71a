using System.Diagnostics;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>A client message that has started.</summary>
/// <param name="Ticket">Its measurements.</param>
/// <param name="Request">The message to pass on, which names <paramref name="Span"/> as its parent.</param>
/// <param name="Span">Null unless the request is traced.</param>
internal readonly record struct StartedMessage(RequestTicket Ticket, IProtocolMessage Request, Activity? Span);

/// <summary>Passes the messages of HTTP, lanes and actors through the <see cref="RequestMonitor"/>, and traces them. Thread-safe.</summary>
internal sealed class MessageGate(NodeContext node, RequestMonitor monitor, Admission admission)
{
    /// <summary>Bounds a tenant's waiting requests.</summary>
    private const int WaitingCostLimit = 16_384;

    /// <summary>How many keys of a sampled request count toward the hot keys.</summary>
    private const int SampledKeys = 32;

    private readonly Lock _gate = new();
    private double _tracesFullAt;

    /// <summary>The response to a request that cannot wait any longer for its turn.</summary>
    public static Overloaded Rejection { get; } = Overloaded.Of(OverloadReason.FairShare);

    /// <summary>True for requests that the node makes for itself through a client's interface.</summary>
    public static bool IsInternal(IProtocolMessage request) =>
        request is ClientRequest one && (one.IsFromNode || ReservedKeys.IsInternal(one.Key.Span));

    /// <summary>Copies a request with another timeout.</summary>
    public static IProtocolMessage Within(IProtocolMessage request, TimeSpan left) => request switch
    {
        ClientRequest one => one with { Timeout = left },
        MultiRequest several => several with { Timeout = left },
        ListKeys list => list with { Timeout = left },
        Scan scan => scan with { Timeout = left },
        Transact transaction => transaction with { Timeout = left },
        _ => request,
    };

    public RequestTicket Arrive(RequestSource source, IProtocolMessage request) =>
        new(source, MessageSizes.Of(request), node.Time.GetTimestamp()) { IsPaced = admission.IsPaced(request) };

    /// <param name="ticket">The request's ticket.</param>
    /// <param name="request">The request.</param>
    /// <param name="hasWaited">True if it has waited for its turn.</param>
    /// <param name="header">The parent in an HTTP header, for a request that carries none itself.</param>
    public StartedMessage Start(in RequestTicket ticket, IProtocolMessage request, bool hasWaited, TraceParent? header = null)
    {
        // The key may have become paced during the wait.
        var started = monitor.Start(hasWaited ? ticket with { IsPaced = admission.IsPaced(request) } : ticket, hasWaited);
        if ((TraceParent.In(request) ?? header) is not { } parent) return new StartedMessage(started, request, null);
        var span = StartSpan(started, request, parent);
        return new StartedMessage(started, TraceParent.Attach(request, TraceParent.Of(span)), span);
    }

    public void Finish(in StartedMessage message, IProtocolMessage response)
    {
        var (ticket, request, span) = message;
        var error = RequestErrors.CodeOf(response);
        var now = node.Time.GetTimestamp();
        monitor.Finish(ticket, MessageSizes.OfResponse(response), error is not null, now);
        if (span is not null) NodeTracer.End(span, response);
        // An invalid request may have no keys, or keys of any length.
        if (response is BadRequest or KeyTooLarge) return;
        if (ticket.Source.Connection.SamplesNext()) SampleKeys(request);
        if (!monitor.NeedsLogging(ticket, now)) return;
        monitor.SlowLog.Add(ticket, now, new SlowOperation(NameOf(request), RequestKeys.Of(request), error)
        {
            Prefix = (request as ListKeys)?.Prefix ?? (request as Scan)?.Prefix,
            TraceId = span?.TraceId.ToHexString(),
        });
    }

    /// <summary>Ends a request that has not started, because it was denied or has waited in vain.</summary>
    public RequestFailure Reject(RequestTicket ticket, IProtocolMessage request, RequestFailure failure)
    {
        // The duration of such a request says nothing about the node's queues.
        monitor.Abandon(ticket);
        ticket = ticket with { Admitted = default };
        if (failure is not Overloaded overloaded)
        {
            monitor.Finish(ticket, response: default, isError: true, ticket.ArrivedAt);
            return failure;
        }

        node.Meters.Refuse(overloaded);
        Finish(new StartedMessage(ticket with { StartedAt = node.Time.GetTimestamp() }, request, null), failure);
        return failure;
    }

    /// <summary>Admits, sends and measures a request. It waits for its turn for at most half of its timeout.</summary>
    /// <param name="source">The sender.</param>
    /// <param name="request">A request that the sender has the right to make.</param>
    /// <param name="timeout">The request's timeout.</param>
    /// <param name="send">Sends the request with its remaining time. It is called on the caller's event loop, if there is one.</param>
    /// <param name="header">The parent in an HTTP header; null for none.</param>
    public Task<ClientReply> SendAsync(
        RequestSource source, IProtocolMessage request, TimeSpan timeout, Func<IProtocolMessage, TimeSpan, Task<ClientReply>> send,
        TraceParent? header = null)
    {
        var ticket = Arrive(source, request);
        if (monitor.CheckRate(ticket) is { } limited) return Task.FromResult<ClientReply>(limited);
        if (!ticket.IsPaced && !monitor.Fairness.MayEnter(ticket.Share, ticket.ArrivedAt))
            return SendInTurnAsync(ticket, request, timeout, send, header);
        var started = Start(ticket, request, hasWaited: false, header);
        return FinishAsync(started, send(started.Request, timeout));
    }

    private static string NameOf(IProtocolMessage request) => request switch
    {
        MultiGet => "multi-get",
        MultiPut => "multi-put",
        ListKeys => "list",
        _ => request.GetType().Name.ToLowerInvariant(),
    };

    private async Task<ClientReply> SendInTurnAsync(
        RequestTicket ticket, IProtocolMessage request, TimeSpan timeout, Func<IProtocolMessage, TimeSpan, Task<ClientReply>> send,
        TraceParent? header)
    {
        var turn = await WaitForTurnAsync(ticket, timeout / 2).ConfigureAwait(false);
        timeout -= node.Time.GetElapsedTime(ticket.ArrivedAt);
        if (turn is not { } reserved || timeout <= TimeSpan.Zero) return Reject(ticket, request, Rejection);
        var started = Start(ticket, Within(request, timeout), hasWaited: true, header);
        monitor.Fairness.Return(ticket.Share, reserved);
        return await FinishAsync(started, send(started.Request, timeout)).ConfigureAwait(false);
    }

    private async Task<ClientReply> FinishAsync(StartedMessage started, Task<ClientReply> sending)
    {
        var reply = await sending.ConfigureAwait(false);
        Finish(started, reply);
        return reply;
    }

    private void SampleKeys(IProtocolMessage request)
    {
        if (request is ClientRequest one)
        {
            monitor.HotKeys.Note(one.Key);
            return;
        }

        foreach (var key in RequestKeys.Of(request).Take(SampledKeys)) monitor.HotKeys.Note(key);
    }

    /// <summary>Returns null if the queue is full or the time has passed.</summary>
    private async ValueTask<Permit?> WaitForTurnAsync(RequestTicket ticket, TimeSpan limit)
    {
        if (ticket.Share.WaitingCost >= WaitingCostLimit || limit <= TimeSpan.Zero || limit > RequestLimits.MaximumTimeout) return null;
        var loop = EventLoop.Current;
        var turn = new TaskCompletionSource<Permit?>();
        monitor.Fairness.Wait(ticket.Share, ticket.Cost, permit =>
        {
            if (loop is null) ThreadPool.UnsafeQueueUserWorkItem(Deliver, permit, preferLocal: false);
            else loop.Post(_ => Deliver(permit), turn);
        });
        using var expiry = node.Time.CreateTimer(_ => turn.TrySetResult(null), null, limit, Timeout.InfiniteTimeSpan);
        return await turn.Task.ConfigureAwait(false);

        void Deliver(Permit permit)
        {
            if (!turn.TrySetResult(permit)) monitor.Fairness.Return(ticket.Share, permit);
        }
    }

    private Activity? StartSpan(in RequestTicket ticket, IProtocolMessage request, TraceParent parent)
    {
        var rate = node.Settings.Telemetry.TracesPerSecond;
        if (rate == 0 || !node.Meters.Tracer.IsOn) return null;
        lock (_gate)
        {
            if (!new TokenBucket(rate, 1000.0 / rate).TryTake(ref _tracesFullAt, Monotonic.Milliseconds(node.Time))) return null;
        }

        var waited = node.Time.GetElapsedTime(ticket.ArrivedAt, ticket.StartedAt);
        return node.Meters.Tracer.Start(NameOf(request), parent, waited)
            ?.SetTag("user.name", ticket.Source.Tenant.Id.User)
            .SetTag("client.address", ticket.Source.Host)
            .SetTag("akkakv.protocol", ticket.Source.Connection.Protocol)
            .SetTag("akkakv.admission_ms", waited.TotalMilliseconds);
    }
}
