using System.Diagnostics;

namespace AkkaKv.Protocol;

/// <summary>A request that has not completed: its encoded bytes and its retry state.</summary>
/// <remarks>
/// Created on the caller's thread and then owned by the dispatcher. Only cancellation is thread-safe. The body is a copy, so the caller
/// may reuse its memory immediately.
/// </remarks>
internal sealed class PendingRequest(MessageKind kind, byte[] body, Token token, long deadline) : IHedgeableRequest<LinkAttempt>
{
    private const int OutageReportLimit = 3;
    private const int ExtensionLimit = 2;

    private readonly TaskCompletionSource<ClientReply> _source = new();
    private int _outageReports;
    private int _extensions;

    /// <summary>When the first attempt that may have taken effect was sent. Valid while <see cref="IsUncertain"/>.</summary>
    private long _firstSentAt;
    private CancellationTokenRegistration _cancellation;
    private Action<PendingRequest>? _cancelled;
    private CancellationToken _cancellationToken;

    public Task<ClientReply> Task => _source.Task;

    public MessageKind Kind { get; } = kind;

    public byte[] Body { get; private set; } = body;

    public Token Token { get; } = token;

    /// <summary>Tagged with the responding node; null if tracing is off.</summary>
    public Activity? Span { get; init; }

    /// <summary>The caller's span, under which the nodes continue its trace; null unless it is sampled.</summary>
    public TraceParent? Trace { get; } = ClientTelemetry.CurrentTrace;

    /// <summary>The synchronous call whose thread completes the request; null for an asynchronous caller.</summary>
    public SynchronousCall? Caller { get; } = SynchronousCall.Current;

    /// <summary>The ID of a write and the pool that it came from; null for reads and for IDs that the caller has set.</summary>
    public (WriterPool Pool, WriteId Id)? Writer { get; set; }

    /// <summary>Monotonic milliseconds.</summary>
    public long Deadline { get; private set; } = deadline;

    /// <summary>True if <see cref="Deadline"/> does not apply while a node has the request, because the node tracks its progress.</summary>
    public bool IsLargeTransaction { get; init; }

    /// <summary>The <see cref="WriteRequest.AgeMilliseconds"/> of a write that the caller has marked as a retry; otherwise 0.</summary>
    public int AgeWhenTaken { get; init; }

    /// <summary>The link of the <see cref="SubmissionQueue"/>.</summary>
    public PendingRequest? Next { get; set; }

    public long TakenAt { get; set; }

    /// <summary>True to fail as soon as the cluster is unreachable, however short the outage has been.</summary>
    public bool FailsFast { get; init; }

    /// <summary>Why the latest attempt did not reach a node; null if it did, or is still in flight.</summary>
    public string? TransportError { get; set; }

    /// <summary>The number of the current attempt; 0 before the request is taken and after it has ended.</summary>
    public ulong Number { get; set; }

    /// <summary>True while the request is in flight.</summary>
    public bool IsSent { get; set; }

    /// <summary>The node that has the request, or had it last; it is not the first choice for the next attempt.</summary>
    public NodeLink? Link { get; set; }

    public long SentAt { get; set; }

    public int Attempts { get; set; }

    public bool IsUncertain { get; set; }

    public LinkAttempt? Hedged { get; set; }

    /// <summary>False, because a client does not know which keys are strong.</summary>
    public bool IsDeduplicated => false;

    public int BackoffCount { get; set; }

    public byte OverdueCount { get; set; }

    public KeyTurn Turn { get; set; }

    /// <summary>True if the caller is no longer waiting.</summary>
    public bool IsCanceled => _cancellationToken.IsCancellationRequested;

    public bool WritesOneKey =>
        Kind is MessageKind.Put or MessageKind.Delete or MessageKind.Add or MessageKind.AddWithExpiry
            or MessageKind.MergeableUpdate or MessageKind.Acquire or MessageKind.Release;

    public bool IsFirstAttempt =>
        ProtocolCodec.Decode(Kind, Body) is WriteRequest { WriteId.IsRetry: false } or Transact { WriteId.IsRetry: false };

    public bool IsWrite =>
        WritesOneKey || (Kind == MessageKind.Transact && ProtocolCodec.Decode(Kind, Body) is Transact { IsReadOnly: false });

    /// <summary>True if less than a quarter of its time is left.</summary>
    public bool IsLate(long now) => 4 * (Deadline - now) < Deadline - TakenAt;

    /// <summary>When the client stops waiting for an attempt that is sent at this time.</summary>
    public long DeadlineOfAttempt(long sentAt) =>
        IsLargeTransaction ? sentAt + (long)TransactionLimits.LongestRun.TotalMilliseconds : Deadline;

    /// <summary>Gives a large transaction back the time of an attempt whose connection was lost, so that it can be retried.</summary>
    public void DiscountLostAttempt(long now)
    {
        if (!IsLargeTransaction || _extensions == ExtensionLimit) return;
        _extensions++;
        Deadline += now - SentAt;
    }

    /// <summary>Lets the caller stop waiting. A node may still execute the request.</summary>
    /// <param name="cancelled">Called on cancellation, on any thread. It must end the request.</param>
    /// <param name="cancellationToken">Cancels the wait.</param>
    public void CancelWith(Action<PendingRequest> cancelled, CancellationToken cancellationToken)
    {
        if (!cancellationToken.CanBeCanceled) return;
        (_cancelled, _cancellationToken) = (cancelled, cancellationToken);
        _cancellation = cancellationToken.UnsafeRegister(static state => ((PendingRequest)state!)._cancelled!((PendingRequest)state), this);
    }

    /// <summary>A sloppy response does not win a race, because the other node may reach more of the key's owners.</summary>
    public bool IsReadResult(IProtocolMessage response) =>
        Kind == MessageKind.Get && response is Found { IsSloppy: false } or NotFound { IsSloppy: false };

    /// <summary>The body of an attempt that is sent now. A retry carries the time since the first attempt.</summary>
    public byte[] BodyAt(long now)
    {
        if (!(IsUncertain || AgeWhenTaken > 0) || !WritesOneKey) return Body;
        var firstSentAt = AgeWhenTaken > 0 ? TakenAt - AgeWhenTaken : _firstSentAt;
        var write = (WriteRequest)ProtocolCodec.Decode(Kind, Body);
        return ProtocolCodec.Encode(write with { AgeMilliseconds = WriteRetries.ToAge(now - firstSentAt) });
    }

    /// <summary>Sets the retry flag of a write, which also keeps it from being hedged.</summary>
    public void MarkAsRetry()
    {
        if (!IsUncertain) _firstSentAt = SentAt;
        var request = ProtocolCodec.Decode(Kind, Body);
        if (request is Transact { WriteId: { } id } transaction) Body = ProtocolCodec.Encode(transaction with { WriteId = id.AsRetry() });
        else if (request is WriteRequest write)
            Body = ProtocolCodec.Encode(write with { WriteId = write.WriteId!.Value.AsRetry() });
    }

    public LinkAttempt SaveAttempt() => new(Number, Body, Link!, SentAt);

    public void Restore(LinkAttempt attempt) => Body = attempt.Body;

    /// <summary>
    /// Counts a report that the key's replicas are down. One is not enough, because its node may be cut off from them. An uncertain write
    /// keeps waiting for its outcome.
    /// </summary>
    public bool ConfirmsOutage(RequestFailure failure) =>
        RetryRule.Classify(failure) == FailureClass.Outage && !IsUncertain && ++_outageReports >= OutageReportLimit;

    /// <summary>Gives a rejected write a later ID. False if the caller set the ID, or an earlier attempt may have taken effect.</summary>
    public bool TryRestamp(StaleWrite stale)
    {
        if (IsUncertain || Writer is not var (pool, rejected)) return false;
        var id = pool.Restamp(rejected, stale);
        Writer = (pool, id);
        Body = ProtocolCodec.Encode((WriteRequest)ProtocolCodec.Decode(Kind, Body) with { WriteId = id });
        return true;
    }

    /// <summary>Completes the caller's task, and runs its continuations. Never call it on the client's loop.</summary>
    public void Complete(ClientReply reply)
    {
        _cancellation.Unregister();
        if (Link?.Peer is { } peer) Span?.SetTag("network.peer.address", peer.IdnHost).SetTag("network.peer.port", peer.Port);
        reply = ReplyAnnotations.WithAttempts(reply, Attempts);
        if (Writer is var (pool, id)) pool.Complete(Token, id, reply);
        Writer = null;
        if (IsCanceled) _source.TrySetCanceled(_cancellationToken);
        else _source.TrySetResult(ReplyAnnotations.Add(reply, Kind, Body));
    }
}

/// <summary>A client's attempt, as it was sent on a link.</summary>
internal sealed record LinkAttempt(ulong Number, byte[] Body, NodeLink Link, long SentAt) : HedgedAttempt(Number);
