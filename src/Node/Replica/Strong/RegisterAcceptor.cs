using System.Diagnostics;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>The Paxos acceptor for strong keys, as pure functions over a replica's stored row.</summary>
internal static class RegisterAcceptor
{
    /// <summary>Computes a replica's vote and its new row.</summary>
    /// <param name="request">The request.</param>
    /// <param name="row">The key's stored row, if any.</param>
    /// <param name="floor">The bounds that stand in for the partition's purged strong keys.</param>
    /// <returns>
    /// The vote, and the new row (null if nothing changes). A granted vote may be sent only once both the old and the new row are durable.
    /// Neither result refers to the memory of <paramref name="row"/>.
    /// </returns>
    /// <exception cref="InvalidDataException">The row or the request does not contain a valid record.</exception>
    public static (RegisterVote Vote, ReadOnlyMemory<byte>? Row) Vote(
        RegisterRequest request, ReadOnlyMemory<byte>? row, RegisterFloor floor)
    {
        if (request is RegisterAccept accept)
        {
            var (promised, accepted) = BallotsOf(row, floor);
            var (next, ballot) = RegisterCodec.BallotsOf(accept.Record);
            if (!RegisterRecord.Accepts(promised, accepted, ballot)) return (new RegisterVote(false, promised), null);
            Debug.Assert(ballot == accepted || next >= promised, "Accepting a ballot must not lower the promise.");
            // A plain null would become an empty row, through the implicit conversion from an array.
            return (new RegisterVote(true, next), ballot == accepted ? default(ReadOnlyMemory<byte>?) : accept.Record);
        }

        if (request is RegisterQuery query && row is { } stored && TryDescribeAccepted(query, stored) is { } vote) return (vote, null);

        var held = HeldOf(row, floor);
        switch (request)
        {
            case RegisterPrepare prepare when held.Promise(prepare.Ballot) is { } promising:
                Debug.Assert(promising.Promised >= held.Promised, "A promise must never decrease.");
                var record = RegisterCodec.Encode(promising);
                var brief = BallotsIfLarger(record, prepare.RegisterLimitBytes);
                return (brief ?? new RegisterVote(true, promising.Promised) { Record = record }, record);
            case RegisterQuery:
                return (new RegisterVote(true, held.Promised) { Record = RegisterCodec.Encode(held), IsNewKey = row is null }, null);
            default:
                return (new RegisterVote(false, held.Promised), null);
        }
    }

    /// <summary>The vote for an accepted record that exceeds a <see cref="RegisterRequest.RegisterLimitBytes"/>; otherwise null.</summary>
    /// <exception cref="InvalidDataException">The record is invalid.</exception>
    public static RegisterVote? BallotsIfLarger(ReadOnlyMemory<byte> record, int limitBytes)
    {
        if (limitBytes <= 0 || record.Length <= limitBytes) return null;
        var (promised, accepted) = RegisterCodec.BallotsOf(record);
        return accepted == default ? null : new RegisterVote(true, promised) { Accepted = accepted };
    }

    /// <summary>
    /// Applies a record that another node sent for repair or for a partition move. This is a delayed accept of that record, so it must obey
    /// the same promises.
    /// </summary>
    /// <param name="record">The incoming record.</param>
    /// <param name="row">The key's stored row, if any.</param>
    /// <param name="floor">The bounds that stand in for the partition's purged strong keys.</param>
    /// <returns>The new row (null if nothing changes), and whether the record is newer but a promise forbids accepting it.</returns>
    /// <exception cref="InvalidDataException">The row or the incoming record is invalid.</exception>
    public static (ReadOnlyMemory<byte>? Row, bool IsForbidden) Repair(
        ReadOnlyMemory<byte> record, ReadOnlyMemory<byte>? row, RegisterFloor floor)
    {
        var held = HeldOf(row, floor);
        var sent = RegisterCodec.Decode(record);
        if (!sent.HasAccepted)
        {
            // Copy a promise-only record if there is no local row. Otherwise the Merkle trees would differ forever.
            if (row is not { } present) return (RowOf(RegisterRecord.Of(sent, floor)), false);
            return (sent.Register.Before is { } before ? Inherit(before, present) : null, false);
        }

        if (sent.Accepted <= held.Accepted) return (null, false);
        var isForbidden = !held.Accepts(sent);
        return (isForbidden ? null : RowOf(sent.AsCopy), isForbidden);

        // Do not return an array: a null array would become an empty row.
        static ReadOnlyMemory<byte>? RowOf(RegisterRecord next) => RegisterCodec.Encode(next);
    }

    /// <summary>
    /// The row that a partition's new owner stores for a streamed record, if it has no row for the key. The floor does not apply, because
    /// the new owner has only copied it (see <c>README.md</c> in this folder). Returns null if the record needs <see cref="Repair"/>.
    /// </summary>
    public static ReadOnlyMemory<byte>? FirstCopyOf(ReadOnlyMemory<byte> record)
    {
        try
        {
            if (!PlainRegisterCodec.TryRead(record, out _, out _, out var transaction) || !transaction.IsEmpty) return null;
            var sent = RegisterCodec.Decode(record);
            if (!sent.HasAccepted) return null;
            return sent.HasSuccessorPromise ? record : RegisterCodec.Encode(sent.AsCopy);
        }
        catch (InvalidDataException)
        {
            // The ordinary write path reports the corrupt record.
            return null;
        }
    }

    /// <summary>
    /// Stores a chosen register even below the replica's promise, which stays in force. This is safe because every proposal with a higher
    /// ballot already builds on that register. Returns the new row, or null if nothing changes.
    /// </summary>
    public static byte[]? Learn(RegisterRecord chosen, ReadOnlyMemory<byte>? row, RegisterFloor floor)
    {
        var held = HeldOf(row, floor);
        if (chosen.Accepted <= held.Accepted) return null;
        if (held is { HasAccepted: false, Register.Before: { } before } && RegisterInheritance.Supersedes(before, chosen)) return null;
        return RegisterCodec.Encode(chosen with { Promised = RegisterRecord.Higher(held.Promised, chosen.AsCopy.Promised) });
    }

    /// <summary>
    /// Merges a copy from before the key became strong into the row. Returns null if nothing changes. Once the replica has accepted a
    /// register, that register already reflects every write that was acknowledged earlier.
    /// </summary>
    /// <param name="before">The incoming copy.</param>
    /// <param name="row">The key's stored row: a register, or an ordinary record, which then becomes one.</param>
    public static ReadOnlyMemory<byte>? Inherit(Record before, ReadOnlyMemory<byte> row)
    {
        var held = RegisterCodec.Decode(row);
        if (held.HasAccepted)
        {
            // This replica may have missed every write since the key was last strong.
            if (RegisterCodec.RoundOf(before) != held.Accepted.Round || !RegisterInheritance.Supersedes(before, held)) return null;
            held = new RegisterRecord(held.Promised, default, new Register().Inheriting(RegisterCodec.OrdinaryOf(held)));
        }

        var all = held.Register.Before is { } earlier ? Record.Merge(earlier, before) : before;
        if (all.Equals(held.Register.Before)) return null;
        return RegisterCodec.Encode(held with { Register = held.Register.Inheriting(all) });
    }

    /// <summary>Responds to a query without decoding the row. Returns null if the replica has not accepted a register.</summary>
    private static RegisterVote? TryDescribeAccepted(RegisterQuery query, ReadOnlyMemory<byte> row)
    {
        var (promised, accepted) = RegisterCodec.BallotsOf(row);
        if (accepted == default) return null;
        return BallotsIfLarger(row, query.RegisterLimitBytes) ?? new RegisterVote(true, promised) { Record = row.ToArray() };
    }

    private static RegisterRecord HeldOf(ReadOnlyMemory<byte>? row, RegisterFloor floor) =>
        RegisterRecord.Of(row is { } bytes ? RegisterCodec.Decode(bytes) : null, floor);

    /// <summary>
    /// Reads the promised and accepted ballots. A record holds the results of many writes, so it is fully decoded only when necessary.
    /// </summary>
    private static (Ballot Promised, Ballot Accepted) BallotsOf(ReadOnlyMemory<byte>? row, RegisterFloor floor)
    {
        if (row is { } bytes && RegisterCodec.BallotsOf(bytes) is { Accepted: var accepted } ballots && accepted != default) return ballots;
        return (row is null ? floor.Promised : HeldOf(row, floor).Promised, default);
    }
}
