using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>The state machine of one client request. The <see cref="Node.Coordinator"/> delivers its events, one at a time.</summary>
internal abstract class Operation
{
    public const int NoSlot = -1;

    /// <summary>Creates an operation for one request.</summary>
    protected Operation(Coordinator coordinator, ulong ticket, Ring ring, long deadline)
        : this(coordinator) => Reset(ticket, ring, deadline);

    /// <summary>Creates an operation for an <see cref="OperationPool{T}"/>.</summary>
    protected Operation(Coordinator coordinator) => Coordinator = coordinator;

    /// <summary>Identifies the client's request in the response.</summary>
    public ulong Ticket { get; private set; }

    /// <summary>When <see cref="OnDeadline"/> is called, in monotonic milliseconds.</summary>
    public long Deadline { get; protected set; }

    /// <summary>When the operation gets its next tick or its deadline. Set by the coordinator.</summary>
    public long CheckAt { get; set; }

    /// <summary>When the operation needs a tick, if that is sooner than usual; otherwise the maximum.</summary>
    public virtual long WakeAt => long.MaxValue;

    /// <summary>The operation's place in <see cref="ActiveOperations"/>, which maintains it.</summary>
    public int Slot { get; set; } = NoSlot;

    /// <summary>False once the operation has ended.</summary>
    public bool IsInFlight => Slot != NoSlot;

    /// <summary>True if the client has its response and the operation continues in the background. Set by the coordinator.</summary>
    public bool HasResponded { get; set; }

    /// <summary>The numbers of the replica requests in flight. Maintained by the coordinator.</summary>
    public List<ulong> PendingRequests { get; } = new(4);

    /// <summary>The version number of <see cref="Ring"/>.</summary>
    public long RingEpoch => Ring.Epoch;

    /// <summary>The ring under which the operation began, or the latest one that changed the owners of <see cref="Tokens"/>.</summary>
    protected Ring Ring { get; private set; } = null!;

    /// <summary>The tokens (key hashes) that the operation reads or writes: one, or a range within one partition.</summary>
    protected abstract TokenRange Tokens { get; }

    protected Coordinator Coordinator { get; }

    public abstract void Begin();

    /// <summary>Handles a replica's response to the request with that number, or a local failure to deliver the request.</summary>
    public abstract void OnResponse(ulong number, ReplicaId from, ReplicaReply reply);

    /// <summary>
    /// Called every few milliseconds until the client has its response, so that the operation can work around slow replicas.
    /// </summary>
    public virtual void OnTick()
    {
    }

    public virtual void OnDeadline() => RespondAndEnd(TimedOut());

    /// <summary>
    /// A replica rejected a request because it has a newer ring. This node has that ring by now, or will receive it soon.
    /// </summary>
    public virtual void OnStaleRing()
    {
    }

    /// <summary>Switches to a newer ring if it changes the owners of <see cref="Tokens"/>.</summary>
    public void UseRing(Ring newer)
    {
        if (!IsInFlight || RingFence.ChangedIn(newer, Tokens) <= Ring.Epoch) return;
        Ring = newer;
        OnRingChanged();
    }

    /// <summary>The response to send if the deadline passes.</summary>
    public abstract ClientReply TimedOut();

    /// <summary>Releases the request and the records of an ended operation that is about to be pooled.</summary>
    public virtual void Clear() => Ring = null!;

    /// <summary>Assigns a new request to this object.</summary>
    protected void Reset(ulong ticket, Ring ring, long deadline) =>
        (Ticket, Ring, Deadline, HasResponded) = (ticket, ring, deadline, false);

    /// <summary>The owners have changed, so the current step must be repeated.</summary>
    protected abstract void OnRingChanged();

    /// <summary>Passes on the response to a read, with JSON in place of a collection's head, unless the operation ends first.</summary>
    protected void Present(ReadOnlyMemory<byte> key, Found head, Action<ClientReply> then) => Coordinator.Environment.PresentCollection(
        new ScanRow(key, head), TimeSpan.FromMilliseconds(Math.Max(1, Deadline - Coordinator.Now)), reply =>
        {
            if (IsInFlight) then(reply);
        });

    /// <summary>Responds to the client and ends the operation.</summary>
    protected void RespondAndEnd(ClientReply reply) => Coordinator.RespondAndEnd(this, reply);
}
