using System.Diagnostics;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>The size of a request.</summary>
/// <param name="Keys">How many requests it counts as; at least 1.</param>
/// <param name="Bytes">Its keys and values.</param>
internal readonly record struct RequestSize(int Keys, int Bytes)
{
    /// <summary>True if its keys run separately, so that its own latency says little about the queues.</summary>
    public bool IsSplit { get; init; }

    public int Cost => FairAdmission.CostOf(Keys, Bytes);
}

/// <summary>The size of a response.</summary>
/// <param name="Bytes">Its keys and values.</param>
/// <param name="Rows">The rows of a listing, or the elements of a Redis array.</param>
internal readonly record struct ResponseSize(long Bytes, int Rows)
{
    private const int RowsPerCost = 16;

    /// <summary>The work beyond that of an ordinary request, in requests.</summary>
    public long Cost => (Bytes / FairAdmission.BytesPerCost) + (Rows / RowsPerCost);
}

/// <summary>The result of <see cref="RequestMonitor.Admit"/>.</summary>
internal enum Verdict : byte
{
    /// <summary>The request has only arrived.</summary>
    None,
    Start,
    Wait,
    Reject,
}

/// <summary>Where a request stands among those of its connection.</summary>
internal enum QueuePosition : byte
{
    First,

    /// <summary>Earlier requests are waiting, and it must not pass them.</summary>
    Behind,

    /// <summary>It does not wait, whether or not its tenant's window has room.</summary>
    InTurn,
}

/// <summary>A client request between its arrival and its response, with all that it holds of the node's limits.</summary>
/// <remarks>Its listener owns it, and ends it exactly once, whatever the verdict.</remarks>
/// <param name="Source">The sender.</param>
/// <param name="Size">Its size.</param>
/// <param name="ArrivedAt">A timestamp of the node's clock.</param>
internal record struct RequestTicket(RequestSource Source, RequestSize Size, long ArrivedAt)
{
    /// <summary>Its part of the node's limits.</summary>
    public AdmissionPermit Admitted;

    /// <summary>Its part of its tenant's window.</summary>
    public Permit Permit { get; set; }

    /// <summary>The message to pass on, which names <see cref="Span"/> as its parent; null for a Redis command.</summary>
    public IProtocolMessage? Request { get; set; }

    /// <summary>The number that a lane's client gave it.</summary>
    public ulong Number { get; set; }

    public TimeSpan Timeout { get; init; } = TimeSpan.MaxValue;

    /// <summary>The size of the message in memory, unless <see cref="Admitted"/> has covered it before its upload.</summary>
    public int BufferBytes { get; set; }

    /// <summary>The cost of earlier requests that this one carries out.</summary>
    public int DeferredCost { get; init; }

    /// <summary>False if its duration says nothing about the node's load. It then takes no part of its tenant's window.</summary>
    public bool IsTimed { get; set; }

    /// <summary>The parent in an HTTP header, for a message that carries none itself.</summary>
    public TraceParent? TraceHeader { get; init; }

    /// <summary>Null unless the request is traced.</summary>
    public Activity? Span { get; set; }

    public Verdict Verdict { get; set; }

    /// <summary>The response to a rejected request.</summary>
    public RequestFailure? Rejection { get; set; }

    /// <summary>Later than <see cref="ArrivedAt"/> only if the request has waited for admission or a rate limit.</summary>
    public long StartedAt { get; set; } = ArrivedAt;

    public readonly bool HasWaited => StartedAt > ArrivedAt;

    public readonly FairShare Share => Source.Tenant.Share;

    /// <summary>How much of its tenant's window the request would take now.</summary>
    public readonly int Cost => Size.Cost + DeferredCost + Share.ResponseCost;
}
