namespace AkkaKv.Protocol;

// Messages between members, for status pages that show all of them.

/// <summary>Asks a member for what it says of itself. Answered by <see cref="NodeReport"/>.</summary>
/// <param name="WithHistory">True for its load of the last minutes, too.</param>
[Obsolete(NodesOnly.Reason, DiagnosticId = NodesOnly.Id)]
public sealed record NodeReportQuery(bool WithHistory) : IControlMessage;

/// <summary>What a member says of itself: its load, disk space, repair, clock, hints and moves.</summary>
/// <param name="Replica">The member.</param>
/// <param name="Json">A JSON object with the same fields as in the status of the member. Later releases add fields.</param>
[Obsolete(NodesOnly.Reason, DiagnosticId = NodesOnly.Id)]
public sealed record NodeReport(ulong Replica, byte[] Json) : IControlMessage;
