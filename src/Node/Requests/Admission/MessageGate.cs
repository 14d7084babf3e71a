using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Adapts the <see cref="RequestMonitor"/> to the messages of HTTP, lanes and actors. Thread-safe.</summary>
internal sealed class MessageGate(RequestMonitor monitor)
{
    /// <summary>Bounds the waiting requests of a tenant that sends them one by one.</summary>
    private const int WaitingCostLimit = 16_384;

    /// <summary>How many keys of a sampled request count toward the hot keys.</summary>
    private const int SampledKeys = 32;

    public RequestMonitor Monitor => monitor;

    /// <summary>True for requests that the node makes for itself through a client's interface.</summary>
    public static bool IsInternal(IProtocolMessage request) =>
        request is ClientRequest one && (one.IsFromNode || ReservedKeys.IsInternal(one.Key.Span));

    /// <summary>Copies a request with another timeout.</summary>
    public static IProtocolMessage Within(IProtocolMessage request, TimeSpan left) => request switch
    {
        ClientRequest one => one with { Timeout = left },
        MultiRequest several => several with { Timeout = left },
        IListing listing => listing.WithTimeout(left),
        Transact transaction => transaction with { Timeout = left },
        _ => request,
    };

    public static string NameOf(IProtocolMessage request) => request switch
    {
        MultiGet => "multi-get",
        MultiPut => "multi-put",
        ListKeys => "list",
        QueryIndex => "query",
        MergeableUpdate => "update",
        _ => request.GetType().Name.ToLowerInvariant(),
    };

    public RequestTicket Arrive(RequestSource source, IProtocolMessage request, TimeSpan timeout) =>
        new(source, MessageSizes.Of(request), monitor.Time.GetTimestamp()) { Request = request, Timeout = timeout, IsTimed = true };

    /// <summary>The time that a request had left at its start.</summary>
    public TimeSpan RemainingOf(in RequestTicket ticket) =>
        ticket.Timeout - monitor.Time.GetElapsedTime(ticket.ArrivedAt, ticket.StartedAt);

    /// <summary>Ends a message that has been started or rejected.</summary>
    public void Finish(in RequestTicket ticket, IProtocolMessage response)
    {
        var request = ticket.Request!;
        var error = RequestErrors.CodeOf(response);
        var now = monitor.Time.GetTimestamp();
        monitor.Finish(ticket, MessageSizes.OfResponse(response), error is not null, now);
        if (ticket.Span is { } span) NodeTracer.End(span, response);
        // An invalid request may have no keys, or keys of any length.
        if (response is BadRequest or KeyTooLarge or RateLimited) return;
        if (ticket.Source.Connection.SamplesNext()) SampleKeys(request);
        if (!monitor.NeedsLogging(ticket, now)) return;
        monitor.SlowLog.Add(ticket, now, new SlowOperation(NameOf(request), RequestKeys.Of(request), error)
        {
            Prefix = (request as ListKeys)?.Prefix ?? (request as Scan)?.Prefix,
            TraceId = ticket.Span?.TraceId.ToHexString(),
        });
    }

    /// <summary>Counts a request that access control has denied, and returns the denial.</summary>
    public RequestFailure Deny(RequestSource source, IProtocolMessage request, RequestFailure denial)
    {
        if (denial is Overloaded overloaded) monitor.Meters.Refuse(overloaded);
        var size = MessageSizes.Of(request);
        source.Count(new Usage(size.Keys, size.Bytes, Errors: 1, 0));
        return denial;
    }

    /// <summary>Admits, sends and finishes a request that is not ordered with others.</summary>
    /// <param name="ticket">From <see cref="Arrive"/>, for a request that the sender has the right to make.</param>
    /// <param name="send">Sends the request with its remaining time. It is called on the caller's event loop, if there is one.</param>
    /// <param name="backlog">Shared by the requests of a connection that has many in flight; null to wait alone.</param>
    public async Task<ClientReply> SendAsync(
        RequestTicket ticket, Func<IProtocolMessage, TimeSpan, Task<ClientReply>> send, AsyncBacklog? backlog = null)
    {
        if (monitor.Admit(ref ticket, QueuePosition.First) == Verdict.Wait) ticket = await WaitAsync(ticket, backlog).ConfigureAwait(false);
        var timeout = RemainingOf(ticket);
        var request = ticket.HasWaited ? Within(ticket.Request!, timeout) : ticket.Request!;
        ClientReply reply;
        try
        {
            reply = ticket.Rejection ?? await send(request, timeout).ConfigureAwait(false);
        }
        catch
        {
            monitor.Abandon(ticket);
            throw;
        }

        Finish(ticket, reply);
        return reply;
    }

    /// <summary>Holds a request, and rejects it if it has had no turn after half of its timeout.</summary>
    private Task<RequestTicket> WaitAsync(RequestTicket ticket, AsyncBacklog? shared)
    {
        var limit = ticket.Timeout / 2;
        if (ticket.Share.WaitingCost < WaitingCostLimit && limit > TimeSpan.Zero && limit <= RequestLimits.MaximumTimeout)
            return shared?.TryHold(ticket) ?? new AsyncBacklog(monitor).TryHold(ticket)!;
        ticket.StartedAt = monitor.Time.GetTimestamp();
        monitor.Reject(ref ticket, Overloaded.Of(OverloadReason.FairShare));
        return Task.FromResult(ticket);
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
}
