namespace AkkaKv.Protocol;

/// <summary>
/// The Paxos ballot of an attempt to agree on something: a ring, or the value of a strong key. A higher round wins; the proposer breaks ties.
/// </summary>
/// <param name="Round">From 1; 0 means no ballot.</param>
/// <param name="Proposer">The replica id of a ring's proposer; random bits of the process that proposes a value.</param>
[Obsolete(NodesOnly.Reason, DiagnosticId = NodesOnly.Id)]
public readonly record struct Ballot(ulong Round, ulong Proposer) : IComparable<Ballot>
{
    /// <inheritdoc/>
    public int CompareTo(Ballot other) => Round != other.Round ? Round.CompareTo(other.Round) : Proposer.CompareTo(other.Proposer);

    /// <summary>A later ballot is greater.</summary>
    public static bool operator <(Ballot left, Ballot right) => left.CompareTo(right) < 0;

    /// <inheritdoc cref="op_LessThan"/>
    public static bool operator >(Ballot left, Ballot right) => left.CompareTo(right) > 0;

    /// <inheritdoc cref="op_LessThan"/>
    public static bool operator <=(Ballot left, Ballot right) => left.CompareTo(right) <= 0;

    /// <inheritdoc cref="op_LessThan"/>
    public static bool operator >=(Ballot left, Ballot right) => left.CompareTo(right) >= 0;
}
