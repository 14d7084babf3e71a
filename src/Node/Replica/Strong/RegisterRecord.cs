using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>
/// One replica's Paxos acceptor state for a strong key, and the acceptor's rules. Immutable. A replica makes a new record durable before it
/// responds.
/// </summary>
/// <remarks>
/// <para>A <see cref="Ballot"/> identifies one proposal by one process. The process generates its proposer ID at random on startup, so no
/// restart, restored disk or copied directory can reuse a ballot. It never proposes two registers under one ballot.</para>
/// <para>Invariant: after a promise, the replica accepts nothing with a lower ballot.</para>
/// </remarks>
/// <param name="Promised">The highest ballot that the replica has promised.</param>
/// <param name="Accepted">The ballot of the accepted register; the default if there is none.</param>
/// <param name="Register">The accepted register or, if there is none, one derived from the purge floor and any ordinary record.</param>
internal sealed record RegisterRecord(Ballot Promised, Ballot Accepted, Register Register)
{
    /// <summary>True if the replica has accepted a register.</summary>
    public bool HasAccepted => Accepted != default;

    /// <summary>True if the promise comes from a floor instead of a request for this key.</summary>
    public bool HasFloorPromise => Promised.Proposer == RegisterFloor.Proposer;

    /// <summary>True if the promise is the one that came with the accepted register, and not that of a later prepare.</summary>
    public bool HasSuccessorPromise => IsSuccessor(Promised, Accepted);

    /// <summary>The record for a replica that copies this one's register. It omits the promises of later prepares.</summary>
    public RegisterRecord AsCopy => HasSuccessorPromise ? this : Proposed(Accepted, Register);

    /// <summary>The bounds that stand in for this record once the deleted key is purged.</summary>
    public RegisterFloor Floor =>
        new(Promised.Round, Math.Max(Register.Remembered.HighestStamp(), Register.ForgottenUpTo), Register.Revision);

    /// <summary>
    /// True if a writer's clock was so far ahead that no correct writer may exceed its stamp. Purging the record would move that stamp to
    /// the floor, and every new key of the partition would reject such writers.
    /// </summary>
    /// <param name="now">Unix time in milliseconds.</param>
    public bool HasUnreachableStamp(long now) => RegisterWriters.IsTooFarAhead(Floor.Stamp, now);

    /// <summary>A replica's effective state for a key, from its stored row and the bounds that purges have left behind.</summary>
    /// <param name="row">The stored record, if any.</param>
    /// <param name="floor">The bounds that stand in for the partition's purged strong keys.</param>
    public static RegisterRecord Of(RegisterRecord? row, RegisterFloor floor)
    {
        if (row is { HasAccepted: true }) return row;
        var before = row?.Register.Before;
        if (before is not null) floor = floor.Merge(RegisterInheritance.FloorOf(before));
        var empty = Register.After(floor);
        return new RegisterRecord(
            Higher(row?.Promised ?? default, floor.Promised), default, before is null ? empty : empty.Inheriting(before));
    }

    /// <summary>The record that a replica holds after accepting a register. Accepting also promises the next ballot.</summary>
    public static RegisterRecord Proposed(Ballot ballot, Register register) => new(Next(ballot), ballot, register);

    /// <summary>
    /// The ballot that replicas implicitly promise when they accept this one. It is not the immediate successor: other processes' ballots
    /// can sort between the two.
    /// </summary>
    public static Ballot Next(Ballot ballot) => ballot with { Round = ballot.Round + 1 };

    /// <summary>True for the ballot of a floor, with which the holder of a partition promise creates keys.</summary>
    public static bool IsCreation(Ballot ballot) => ballot.Proposer == RegisterFloor.Proposer;

    /// <summary>True if a replica with these ballots has promised a prepare, but has not accepted its proposal or a later one.</summary>
    public static bool HasOpenPrepare(Ballot promised, Ballot accepted) =>
        promised > accepted && !IsSuccessor(promised, accepted) && promised.Proposer != RegisterFloor.Proposer;

    public static Ballot Higher(Ballot one, Ballot other) => one > other ? one : other;

    /// <summary>Returns the record after a promise, or null if the replica rejects the ballot.</summary>
    /// <remarks>
    /// A replica never promises two ballots with the same <see cref="RegisterCodec.CounterOf">counter</see>, so at most one of them wins a
    /// majority. Otherwise two values could share a dot, and neither Merkle trees nor ordinary merges could tell them apart.
    /// </remarks>
    public RegisterRecord? Promise(Ballot ballot) =>
        ballot > Accepted && (ballot == Promised || RegisterCodec.CounterOf(ballot) > RegisterCodec.CounterOf(Promised))
            ? this with { Promised = ballot }
            : null;

    /// <summary>True if the replica can accept a proposed record in place of this one, or has already accepted it.</summary>
    public bool Accepts(RegisterRecord proposed) => Accepts(Promised, Accepted, proposed.Accepted);

    /// <summary>True if a replica with these ballots can accept the proposed ballot, or has already accepted it.</summary>
    public static bool Accepts(Ballot promised, Ballot accepted, Ballot proposed) =>
        proposed == accepted || (proposed >= promised && proposed > accepted);

    private static bool IsSuccessor(Ballot promised, Ballot accepted) => accepted != default && promised.Round == accepted.Round + 1
        && (promised.Proposer == accepted.Proposer || (IsCreation(accepted) && ProposerIds.IsCreating(promised.Proposer)));
}
