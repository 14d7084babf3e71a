namespace AkkaKv.Protocol;

/// <summary>
/// A Paxos ballot for a ring change or a strong key's value. A higher round wins, and the proposer breaks ties.
/// </summary>
/// <param name="Round">From 1; 0 means no ballot.</param>
/// <param name="Proposer">The proposer's replica ID for a ring change, or a random process ID for a strong key.</param>
internal readonly record struct Ballot(ulong Round, ulong Proposer) : IComparable<Ballot>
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
