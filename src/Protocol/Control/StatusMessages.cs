namespace AkkaKv.Protocol;

// Messages that members exchange to build cluster-wide status pages.

/// <summary>Requests a member's status. The response is <see cref="NodeReport"/>.</summary>
/// <param name="WithHistory">True to include the load history for the last few minutes.</param>
internal sealed record NodeReportQuery(bool WithHistory) : IControlMessage;

/// <summary>A member's status: load, disk space, repair, clock, hints and partition moves.</summary>
/// <param name="Replica">The member.</param>
/// <param name="Json">A JSON object with the same fields as in the status of the member. Later releases add fields.</param>
internal sealed record NodeReport(ulong Replica, byte[] Json) : IControlMessage;

/// <summary>
/// Requests the progress of a member's forced compaction. The response is a <see cref="NodeReport"/> with that progress.
/// </summary>
/// <param name="Run">The run to start, if the member is idle and its latest run has a lower number; 0 starts none.</param>
internal sealed record CompactionQuery(long Run) : IControlMessage;

/// <summary>
/// Asks a member about its clients, slow requests or keys. The response is a <see cref="NodeReport"/>.
/// </summary>
/// <param name="Topic">Selects the form of the question and of the response.</param>
/// <param name="Json">The question.</param>
internal sealed record DiagnosticQuery(string Topic, byte[] Json) : IControlMessage;
