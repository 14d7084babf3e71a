using System.Collections.Immutable;

namespace AkkaKv.Protocol;

/// <summary>
/// Asks a member about the writes that it has not delivered yet. The response is <see cref="BacklogReport"/>.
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

    /// <summary>The report includes the hints of the members that were removed up to this ring epoch.</summary>
    public long RingEpoch { get; init; }

    /// <summary>The number of the node's current start if it has recently started after a crash; otherwise 0.</summary>
    public ulong StartAfterCrash { get; init; }

    /// <summary>The other losses whose hints the report includes.</summary>
    public ImmutableArray<MemberLoss> TakenOver { get; init; } = [];
}

/// <summary>A failure of a member that may have cost hints.</summary>
/// <param name="Member">The member.</param>
/// <param name="StartAfterCrash">Identifies a crash from which the member has restarted; 0 while it is down.</param>
internal sealed record MemberLoss(ReplicaId Member, ulong StartAfterCrash = 0);
