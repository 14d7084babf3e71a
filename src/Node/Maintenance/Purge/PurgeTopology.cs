using System.Collections.Immutable;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>What a purge needs to know about a partition in one ring.</summary>
internal sealed record PurgeTopology
{
    public required RepairRange Range { get; init; }

    public required long RingEpoch { get; init; }

    /// <summary>The ring's mark term.</summary>
    public required uint Term { get; init; }

    /// <summary>The old and new owners.</summary>
    public required ImmutableArray<ReplicaId> Owners { get; init; }

    /// <summary>All other members.</summary>
    public required ImmutableArray<ReplicaId> Others { get; init; }

    /// <summary>True for a replica that was lost or removed.</summary>
    public required Func<ReplicaId, bool> IsFormer { get; init; }

    public required Func<ReplicaId, string> NameOf { get; init; }

    public Func<ReadOnlyMemory<byte>, bool> IsLastWriteWins { get; init; } = _ => false;

    public TokenRange Tokens => TokenRange.Of(Range);

    /// <summary>True if a purge may leave out some members.</summary>
    public bool IsLocal => !Others.IsEmpty;

    public static PurgeTopology Of(Ring ring, int partition, LeafShape shape) => new()
    {
        Range = shape.RepairRangeOf(partition, ring.Document.Partitions.Length),
        RingEpoch = ring.Epoch,
        Term = ring.MarkTerm,
        Owners = ring.WriteOwnerIdsOf(partition),
        Others = [.. ring.Members.Select(member => member.ReplicaId).Except(ring.WriteOwnerIdsOf(partition))],
        IsFormer = replica => ring.StateOf(replica) is not null && ring.MemberOf(replica) is null,
        NameOf = ring.Names,
        IsLastWriteWins = key => ring.Conflicts.Of(key.Span) == ConflictPolicy.LastWriteWins,
    };

    /// <summary>True for the replica of a dot that a node other than the owners has assigned.</summary>
    public bool IsOutsider(ReplicaId replica) =>
        !Owners.Contains(replica) && replica != VersionActor.Agreement.Replica && replica != VersionActor.Restore;
}
