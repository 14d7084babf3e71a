using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Creates write IDs that strong keys store under one writer. Thread-safe.</summary>
internal sealed class NodeWriter(TimeProvider time, Func<Guid> newId)
{
    private WriteIdSource _source = new(newId()) { Time = time };

    /// <summary>If the node's clock was set back after it stamped a request, the request only needs a new stamp.</summary>
    public static RequestFailure Interpret(RequestFailure failure) =>
        failure.CauseCode == CauseCode.StampAhead ? new StaleWrite(0) : failure;

    /// <param name="above">A stamp that this and all later IDs must exceed.</param>
    public WriteId Next(ulong above = 0)
    {
        var source = Volatile.Read(ref _source);
        var id = source.NextStamp(above);
        if (RegisterWriters.ValidateLead(id, time) is null) return id.StoredForm;

        // A writer's stamps never decrease, so a corrected clock needs a new writer.
        Interlocked.CompareExchange(ref _source, new WriteIdSource(newId()) { Time = time }, source);
        return Volatile.Read(ref _source).NextStamp().StoredForm;
    }
}
