using System.Collections.Immutable;

namespace AkkaKv.Protocol;

/// <summary>
/// A replica's incarnation number, which only increases. A suspicion of one incarnation does not apply to a later one.
/// </summary>
/// <param name="Starts">How many times the replica's data directory has been opened.</param>
/// <param name="Count">How many times since then the replica has refuted a suspicion or rebuilt its actor system.</param>
internal readonly record struct Incarnation(ulong Starts, ulong Count) : IComparable<Incarnation>
{
    /// <inheritdoc/>
    public int CompareTo(Incarnation other) => Starts != other.Starts ? Starts.CompareTo(other.Starts) : Count.CompareTo(other.Count);

    /// <inheritdoc/>
    public override string ToString() => FormattableString.Invariant($"{Starts}.{Count}");

    /// <summary>Compares by <see cref="CompareTo"/>.</summary>
    public static bool operator >(Incarnation left, Incarnation right) => left.CompareTo(right) > 0;

    /// <inheritdoc cref="op_GreaterThan"/>
    public static bool operator <(Incarnation left, Incarnation right) => left.CompareTo(right) < 0;

    /// <inheritdoc cref="op_GreaterThan"/>
    public static bool operator >=(Incarnation left, Incarnation right) => left.CompareTo(right) >= 0;

    /// <inheritdoc cref="op_GreaterThan"/>
    public static bool operator <=(Incarnation left, Incarnation right) => left.CompareTo(right) <= 0;
}

/// <summary>The sender of a <see cref="SignOfLife"/> receives no heartbeats from this member, or no echo of its own.</summary>
/// <param name="Subject">The suspected member.</param>
/// <param name="Incarnation">The member's latest incarnation that the sender knows.</param>
internal readonly record struct Suspicion(ReplicaId Subject, Incarnation Incarnation);

/// <summary>
/// A heartbeat between nodes. It shows that the sender is alive, echoes the recipient's latest heartbeat, and lists the members that the
/// sender suspects. A recipient that does not send regular heartbeats to the sender replies with one (<see cref="IsReply"/>).
/// </summary>
/// <param name="ClusterId">The sender's cluster.</param>
/// <param name="Replica">The sender's replica ID.</param>
/// <param name="Incarnation">The sender's incarnation.</param>
/// <param name="SentAt">The sender's monotonic clock, milliseconds; from 1.</param>
/// <param name="Echo">
/// The latest <see cref="SentAt"/> received from the recipient; 0 for none. It confirms that the recipient's heartbeats arrive.
/// </param>
internal sealed record SignOfLife(Guid ClusterId, ReplicaId Replica, Incarnation Incarnation, long SentAt, long Echo) : IProtocolMessage
{
    /// <summary>The maximum number of suspicions in one heartbeat. Any others are spread over the following heartbeats.</summary>
    public const int SuspicionLimit = 256;

    /// <summary>The members that the sender itself cannot reach. Other members' suspicions are not relayed.</summary>
    public ImmutableArray<Suspicion> Suspicions { get; init; } = [];

    /// <summary>True if the sender has more suspicions than this message holds.</summary>
    public bool IsPartial { get; init; }

    /// <summary>The unique ID of the sender's actor system in Akka.</summary>
    public int AkkaUid { get; init; }

    /// <summary>
    /// The number of ring members that are up and reachable in the sender's Akka cluster, including the sender; 0 if it has not joined one.
    /// </summary>
    public int AkkaMembers { get; init; }

    /// <summary>The lowest replica ID among <see cref="AkkaMembers"/>; the default if the sender has not joined a cluster.</summary>
    public ReplicaId AkkaLowest { get; init; }

    /// <summary>True if the recipient is in the sender's Akka cluster, as the sender sees it.</summary>
    public bool SharesAkka { get; init; }

    /// <summary>True if this heartbeat replies to one from the recipient, and so needs no reply itself.</summary>
    public bool IsReply { get; init; }

    /// <summary>The state of the sender's disk.</summary>
    internal SpaceLevel Space { get; init; }

    /// <summary>True if the sender is still loading the indexes of its tables, so other owners should coordinate its keys.</summary>
    internal bool IsLoading { get; init; }
}
