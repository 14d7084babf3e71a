using System.Collections.Immutable;

namespace AkkaKv.Protocol;

/// <summary>A replica that receives a write through a relay.</summary>
/// <param name="Replica">The replica.</param>
/// <param name="Number">The number of the origin's request to that replica, which its response must carry.</param>
internal readonly record struct RelayTarget(ReplicaId Replica, ulong Number);

/// <summary>
/// A write for several replicas in one data center. The receiver passes it to the targets and executes it. Each replica responds directly
/// to the origin, as if it had received <paramref name="Request"/> from there.
/// </summary>
/// <param name="Origin">The node that made the request.</param>
/// <param name="Request">A <see cref="ReplicaStore"/>, <see cref="RegisterAccept"/> or <see cref="RecordPush"/>.</param>
/// <param name="Targets">The other replicas; empty on the way from the relay to one of them.</param>
internal sealed record RelayedWrite(ReplicaId Origin, ReplicaRequest Request, ImmutableArray<RelayTarget> Targets) : ReplicaRequest
{
    /// <summary>More than a data center's old and new owners of a partition together.</summary>
    public const int MaximumTargets = 256;
}
