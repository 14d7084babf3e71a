using System.ComponentModel;

namespace AkkaKv.Protocol;

// Messages between the autoscaler and the members.

/// <summary>Asks a member for its load. The response is <see cref="LoadReport"/>.</summary>
/// <param name="Epoch">The epoch of the sender's ring.</param>
[Obsolete(NodesOnly.Reason, DiagnosticId = NodesOnly.Id)]
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record LoadQuery(long Epoch) : IControlMessage;

/// <summary>A member's load and free disk space.</summary>
/// <param name="Replica">The member.</param>
/// <param name="RequestsPerSecond">Reads and writes that it has coordinated, over the last ten seconds.</param>
/// <param name="P99Microseconds">The 99th percentile of their latency.</param>
/// <param name="DataBytes">The size of its stores.</param>
/// <param name="FreeBytes">Free space on its disk; 0 if unknown.</param>
[Obsolete(NodesOnly.Reason, DiagnosticId = NodesOnly.Id)]
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record LoadReport(
    ulong Replica, long RequestsPerSecond, long P99Microseconds, long DataBytes, long FreeBytes) : IControlMessage;
