using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>One client request at its coordinator: a small state machine whose handlers stand in protocol order.</summary>
internal abstract class Operation
{
    protected Operation(Coordinator coordinator, ulong ticket, Ring ring, long deadline)
    {
        Coordinator = coordinator;
        Ticket = ticket;
        Ring = ring;
        Deadline = deadline;
    }

    /// <summary>Identifies the client's request when it is answered.</summary>
    public ulong Ticket { get; }

    /// <summary>Monotonic milliseconds.</summary>
    public long Deadline { get; protected set; }

    /// <summary>False once the operation has ended. Set by the coordinator.</summary>
    public bool IsInFlight { get; set; } = true;

    /// <summary>True if the client is answered and the operation goes on. Set by the coordinator.</summary>
    public bool IsAnswered { get; set; }

    /// <summary>Numbers of the open requests to replicas. Kept by the coordinator.</summary>
    public List<ulong> Asks { get; } = new(4);

    /// <summary>The epoch of the ring that the operation uses.</summary>
    public long RingEpoch => Ring.Epoch;

    /// <summary>The ring that the operation uses: the one at its beginning, until a newer ring changes the partition's owners.</summary>
    protected Ring Ring { get; private set; }

    /// <summary>The tokens that the operation reads or writes: one, or a range within one partition.</summary>
    protected abstract TokenRange Tokens { get; }

    protected Coordinator Coordinator { get; }

    public abstract void Begin();

    /// <summary>Takes a replica's answer, or a refusal made by this node, to the request with that number.</summary>
    public virtual void Answer(ulong number, ReplicaId from, ReplicaReply reply) => Answer(from, reply);

    /// <summary>Takes a replica's answer, or a refusal made by this node.</summary>
    public abstract void Answer(ReplicaId from, ReplicaReply reply);

    /// <summary>Called while answers are late.</summary>
    public virtual void Late()
    {
    }

    /// <summary>A newer ring is known. If it changes the owners of the operation's tokens, the operation repeats its current step under it.</summary>
    public void Use(Ring ring)
    {
        if (!IsInFlight || RingFence.ChangedIn(ring, Tokens) <= Ring.Epoch) return;
        Ring = ring;
        OnRing();
    }

    /// <summary>A replica refused a request because its ring is newer. This node has that ring by now, or will get it soon.</summary>
    public virtual void Stale()
    {
    }

    /// <summary>The owners have changed: repeats the current step.</summary>
    protected abstract void OnRing();

    /// <summary>The answer if the deadline passes.</summary>
    public abstract ClientReply TimedOut();

    /// <summary>The deadline has passed.</summary>
    public virtual void Expire() => Finish(TimedOut());

    /// <summary>Answers the client and ends the operation.</summary>
    protected void Finish(ClientReply reply) => Coordinator.Finish(this, reply);
}
