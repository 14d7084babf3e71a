using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>How an owner of a strong key answers a coordinator. Pure.</summary>
internal static class RegisterAcceptor
{
    /// <summary>An owner's vote, and the row that it holds from then on.</summary>
    /// <param name="request">The request.</param>
    /// <param name="row">The key's row in the owner's store; null for none.</param>
    /// <param name="floor">The floor of the key's partition.</param>
    /// <returns>
    /// The vote, and the new row; no row if nothing changes. The owner tells a consent only when everything that it has seen here is durable.
    /// </returns>
    /// <exception cref="InvalidDataException">The row or the request is no record of a strong key.</exception>
    public static (RegisterVote Vote, ReadOnlyMemory<byte>? Row) Vote(RegisterRequest request, ReadOnlyMemory<byte>? row, RegisterFloor floor)
    {
        if (request is RegisterAccept accept)
        {
            var (promised, accepted) = BallotsOf(row, floor);
            var (next, ballot) = RegisterCodec.BallotsOf(accept.Record);
            if (!RegisterRecord.Accepts(promised, accepted, ballot)) return (new RegisterVote(false, promised), null);
            // A plain null would become an empty row, because a null array converts to one.
            return (new RegisterVote(true, next), ballot == accepted ? default(ReadOnlyMemory<byte>?) : accept.Record);
        }

        var held = HeldOf(row, floor);
        switch (request)
        {
            case RegisterPrepare prepare when held.Promise(prepare.Ballot) is { } promising:
                var record = RegisterCodec.Encode(promising);
                return (new RegisterVote(true, promising.Promised) { Record = record }, record);
            case RegisterQuery:
                return (new RegisterVote(true, held.Promised) { Record = RegisterCodec.Encode(held) }, null);
            default:
                return (new RegisterVote(false, held.Promised), null);
        }
    }

    /// <summary>
    /// The row that an owner holds after another node has sent it a record to repair it, or to fill a new owner; no row if nothing changes. This is the
    /// accept of that record, come late, and obeys the same promises.
    /// </summary>
    /// <param name="record">The record.</param>
    /// <param name="row">The key's row in the owner's store; null for none.</param>
    /// <param name="floor">The floor of the key's partition.</param>
    /// <returns>The row; and true if the record is newer than the owner's, but a promise forbids to accept it.</returns>
    /// <exception cref="InvalidDataException">The row or the record is not that of a strong key.</exception>
    public static (ReadOnlyMemory<byte>? Row, bool IsForbidden) Repair(ReadOnlyMemory<byte> record, ReadOnlyMemory<byte>? row, RegisterFloor floor)
    {
        var held = HeldOf(row, floor);
        var sent = RegisterCodec.Decode(record);
        if (!sent.HasAccepted)
        {
            // A mere promise is taken over where there is no row. Otherwise hash trees with and without it would differ for ever.
            if (row is not { } present) return (RowOf(RegisterRecord.Of(sent, floor)), false);
            return (sent.Register.Before is { } before ? Inherit(before, present) : null, false);
        }

        if (sent.Accepted <= held.Accepted) return (null, false);
        var isForbidden = !held.Accepts(sent);
        return (isForbidden ? null : RowOf(RegisterRecord.Proposed(sent.Accepted, sent.Register)), isForbidden);

        // Not an array: a null one would become an empty row.
        static ReadOnlyMemory<byte>? RowOf(RegisterRecord next) => RegisterCodec.Encode(next);
    }

    /// <summary>
    /// The row that an owner holds after another node has sent it a copy from before the key became strong; null if nothing changes. Once the owner has
    /// accepted a register, that has taken over all writes that were acknowledged before.
    /// </summary>
    /// <param name="before">The copy.</param>
    /// <param name="row">The key's row in the owner's store. REQUIRES: a <see cref="RegisterCodec.IsRegister">register</see>.</param>
    public static ReadOnlyMemory<byte>? Inherit(Record before, ReadOnlyMemory<byte> row)
    {
        var held = RegisterCodec.Decode(row);
        if (held.HasAccepted)
        {
            // The owner may have missed every write since the key was last strong.
            if (RegisterCodec.RoundOf(before) != held.Accepted.Round || !RegisterInheritance.Supersedes(before, held)) return null;
            held = new RegisterRecord(held.Promised, default, new Register().Inheriting(RegisterCodec.OrdinaryOf(held)));
        }

        var all = held.Register.Before is { } earlier ? Record.Merge(earlier, before) : before;
        return all.Equals(held.Register.Before) ? default(ReadOnlyMemory<byte>?) : RegisterCodec.Encode(held with { Register = held.Register.Inheriting(all) });
    }

    private static RegisterRecord HeldOf(ReadOnlyMemory<byte>? row, RegisterFloor floor) =>
        RegisterRecord.Of(row is { } bytes ? RegisterCodec.Decode(bytes) : null, floor);

    /// <summary>
    /// What the owner has promised and accepted. A record holds the results of many writes, so it is decoded only where it must be.
    /// </summary>
    private static (Ballot Promised, Ballot Accepted) BallotsOf(ReadOnlyMemory<byte>? row, RegisterFloor floor)
    {
        if (row is { } bytes && RegisterCodec.BallotsOf(bytes) is { Accepted: var accepted } ballots && accepted != default) return ballots;
        return (HeldOf(row, floor).Promised, default);
    }
}
