using System.Collections.Immutable;

namespace AkkaKv.Protocol;

/// <summary>
/// Orders the states of a replica's life: a later one is greater. A suspicion of one incarnation says nothing about a later one.
/// </summary>
/// <param name="Starts">How many times the replica's data directory has been opened.</param>
/// <param name="Count">How many times since then the replica has refuted a suspicion or rebuilt its actor system.</param>
[Obsolete(NodesOnly.Reason, DiagnosticId = NodesOnly.Id)]
public readonly record struct Incarnation(ulong Starts, ulong Count) : IComparable<Incarnation>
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

/// <summary>The sender of a <see cref="SignOfLife"/> does not hear this member, or gets no echo from it.</summary>
/// <param name="Subject">The suspected member.</param>
/// <param name="Incarnation">The member's latest incarnation that the sender knows.</param>
[Obsolete(NodesOnly.Reason, DiagnosticId = NodesOnly.Id)]
public readonly record struct Suspicion(ReplicaId Subject, Incarnation Incarnation);

/// <summary>
/// A heartbeat between nodes: tells a member that the sender is alive, what the sender last heard from that member, and which members it suspects. Sent
/// a few times a second and never retransmitted. The member's own signs of life are the answer.
/// </summary>
/// <param name="ClusterId">The sender's cluster.</param>
/// <param name="Replica">The sender's replica id.</param>
/// <param name="Incarnation">The sender's incarnation.</param>
/// <param name="SentAt">The sender's monotonic clock, milliseconds; from 1.</param>
/// <param name="Echo">
/// The latest <see cref="SentAt"/> that the sender has received from the addressee; 0 for none. It tells the addressee that it is heard.
/// </param>
[Obsolete(NodesOnly.Reason, DiagnosticId = NodesOnly.Id)]
public sealed record SignOfLife(Guid ClusterId, ReplicaId Replica, Incarnation Incarnation, long SentAt, long Echo) : IProtocolMessage
{
    /// <summary>Most suspicions in one message; a sender that has more spreads them over the next ones.</summary>
    public const int SuspicionLimit = 256;

    /// <summary>The members that the sender itself does not reach. Suspicions of other members are not relayed.</summary>
    public ImmutableArray<Suspicion> Suspicions { get; init; } = [];

    /// <summary>True if the sender has more suspicions than this message holds.</summary>
    public bool IsPartial { get; init; }

    /// <summary>The unique id of the sender's actor system in Akka.</summary>
    public int AkkaUid { get; init; }

    /// <summary>Members of the ring in the sender's Akka cluster that are up and reachable, itself included; 0 while it is in none.</summary>
    public int AkkaMembers { get; init; }

    /// <summary>The lowest replica id among them; the default while it is in none.</summary>
    public ReplicaId AkkaLowest { get; init; }

    /// <summary>True if the addressee is in the sender's Akka cluster, as the sender sees it.</summary>
    public bool SharesAkka { get; init; }
}
