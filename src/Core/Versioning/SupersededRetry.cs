namespace AkkaKv.Protocol;

/// <summary>A superseded version that was written by a retry. It supersedes all other copies of the same write.</summary>
/// <param name="Dot">The dot of that version.</param>
/// <param name="WriteId">Its write ID, without the retry flag.</param>
[Obsolete(NodesOnly.Reason, DiagnosticId = NodesOnly.Id)]
public readonly record struct SupersededRetry(Dot Dot, WriteId WriteId);
