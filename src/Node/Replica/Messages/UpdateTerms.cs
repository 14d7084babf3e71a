using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>What a store needs from the coordinator to apply a <see cref="MergeableUpdate"/>; see <see cref="MergeableWrite"/>.</summary>
internal sealed record UpdateTerms(ConflictPolicy Policy, int ValueBytesLimit, bool IsSettled);

/// <summary>The update does not fit the key's value, and has changed nothing. Never leaves the process.</summary>
internal sealed record UpdateRejected(RequestFailure Failure) : ReplicaReply;
