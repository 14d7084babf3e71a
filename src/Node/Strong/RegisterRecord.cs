using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>
/// What one owner holds of a strong key, and its rules as a Paxos acceptor. Immutable. The owner makes a new record durable before it tells anybody.
/// </summary>
/// <remarks>
/// <para>A <see cref="Ballot"/> names one attempt of one process to have a register agreed on. The process draws the ballot's second half at random
/// when it starts, so no restart, restored disk or copied directory can use a ballot again. It never sends two registers under one ballot.</para>
/// <para>Invariant: after a promise, the owner accepts nothing with a lower ballot.</para>
/// </remarks>
/// <param name="Promised">The highest ballot that the owner has promised.</param>
/// <param name="Accepted">The ballot of the register that it has accepted; the default if it has accepted none.</param>
/// <param name="Register">That register; without one, what purges have left behind.</param>
internal sealed record RegisterRecord(Ballot Promised, Ballot Accepted, Register Register)
{
    /// <summary>True if the owner has accepted a register.</summary>
    public bool HasAccepted => Accepted != default;

    /// <summary>The floor that stands for the record once the deleted key is purged.</summary>
    public RegisterFloor Floor => new(
        Promised.Round, Register.Remembered.Select(write => write.Stamp).Append(Register.ForgottenUpTo).Max(), Register.Revision);

    /// <summary>What an owner holds of a key, by its row and by what purges have left behind.</summary>
    /// <param name="row">The record in the owner's store; null for none.</param>
    /// <param name="floor">The floor of the key's partition.</param>
    public static RegisterRecord Of(RegisterRecord? row, RegisterFloor floor)
    {
        if (row is { HasAccepted: true }) return row;
        var before = row?.Register.Before;
        if (before is not null) floor = floor.Merge(RegisterInheritance.FloorOf(before));
        var empty = Register.After(floor);
        return new RegisterRecord(
            Higher(row?.Promised ?? default, floor.Promised), default, before is null ? empty : empty.Inheriting(before));
    }

    /// <summary>The record that an owner holds after it has accepted a register. The consent is also a promise for the next ballot.</summary>
    public static RegisterRecord Proposed(Ballot ballot, Register register) => new(Next(ballot), ballot, register);

    /// <summary>
    /// The ballot that owners promise when they accept this one. REQUIRES: for equality only; ballots of other processes may lie between the two.
    /// </summary>
    public static Ballot Next(Ballot ballot) => ballot with { Round = ballot.Round + 1 };

    public static Ballot Higher(Ballot one, Ballot other) => one > other ? one : other;

    /// <summary>The record after a promise; null if the owner refuses it.</summary>
    /// <remarks>
    /// An owner never promises two ballots with the same <see cref="RegisterCodec.CounterOf">counter</see>, so at most one of them wins a
    /// majority. Otherwise two values could share a dot, and neither hash trees nor ordinary merges could tell them apart.
    /// </remarks>
    public RegisterRecord? Promise(Ballot ballot) =>
        ballot > Accepted && (ballot == Promised || RegisterCodec.CounterOf(ballot) > RegisterCodec.CounterOf(Promised))
            ? this with { Promised = ballot }
            : null;

    /// <summary>True if the owner accepts a proposed record in place of this one, or has done so already.</summary>
    public bool Accepts(RegisterRecord proposed) => Accepts(Promised, Accepted, proposed.Accepted);

    /// <summary>True if an owner that has promised and accepted these ballots accepts another one, or has done so already.</summary>
    public static bool Accepts(Ballot promised, Ballot accepted, Ballot proposed) => proposed == accepted || (proposed >= promised && proposed > accepted);
}
