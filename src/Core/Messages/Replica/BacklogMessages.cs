using System.Collections.Immutable;

namespace AkkaKv.Protocol;

/// <summary>
/// Asks a member about the writes that it has not delivered yet. The response is <see cref="BacklogReport"/>. Requires
/// <see cref="NodeFeature.Version040"/>.
/// </summary>
/// <param name="Targets">The members of the sender's data center that the sender can reach.</param>
internal sealed record BacklogQuery(ImmutableArray<ReplicaId> Targets) : ReplicaRequest;

/// <summary>The response to <see cref="BacklogQuery"/>.</summary>
/// <param name="AgeMilliseconds">The age of the oldest hint or unacknowledged write for any target; 0 if there is none.</param>
/// <param name="HasHints">True if any target has pending hints.</param>
internal sealed record BacklogReport(long AgeMilliseconds, bool HasHints) : ReplicaReply
{
    /// <summary>How far the responding node's data center is behind that of the targets.</summary>
    public long LagMilliseconds { get; init; }

    /// <summary>The members of the responding node's data center that are down.</summary>
    public ImmutableArray<MemberDowntime> Downtimes { get; init; } = [];
}

/// <summary>A lower bound of the time since a member was last heard from.</summary>
internal sealed record MemberDowntime(ReplicaId Member, long Milliseconds);
