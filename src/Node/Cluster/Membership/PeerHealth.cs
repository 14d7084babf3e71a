using System.Collections.Immutable;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>A node's verdict about a member.</summary>
internal enum HealthState
{
    /// <summary>This node has no reason to suspect the member.</summary>
    Up,

    /// <summary>This node cannot reach the member, but no other member confirms it. Most likely the link between them is cut.</summary>
    Suspected,

    /// <summary>At least two witnesses cannot reach the member, or this node cannot and has no other member to consult.</summary>
    Down,
}

/// <summary>The verdict about a member, and the evidence for it.</summary>
/// <param name="Replica">The member.</param>
/// <param name="Kind">The verdict. It affects only request routing, and never removes a member from the ring.</param>
/// <param name="Witnesses">
/// The members that cannot reach this one, in ascending order: live members that report it, and this node if it suspects the member.
/// </param>
/// <param name="IsHint">True if Akka reports the member as unreachable. Akka does not say which node cannot reach it.</param>
/// <param name="Since">When the verdict last changed. Used only for display.</param>
/// <param name="Reason">A human-readable description of the problem, from local evidence; empty if there is none.</param>
internal sealed record PeerHealth(
    ReplicaId Replica, HealthState Kind, ImmutableArray<ReplicaId> Witnesses, bool IsHint, DateTimeOffset Since, string Reason);
