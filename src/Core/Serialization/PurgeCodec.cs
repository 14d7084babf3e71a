using Google.Protobuf;

namespace AkkaKv.Protocol;

/// <summary>Converts purge messages to and from their wire types.</summary>
internal static class PurgeCodec
{
    public static Wire.PurgeCommand ToWire(PurgeRequest request)
    {
        var wire = new Wire.PurgeCommand
        {
            Range = ToWire(request.Range),
            Ticket = new Wire.PurgeTicket
            {
                Number = request.Ticket.Number,
                Id = request.Ticket.Id,
                RingEpoch = (ulong)request.Ticket.RingEpoch,
                RingDigest = request.Ticket.RingDigest,
            },
        };
        if (request is PurgeList list) (wire.FromToken, wire.Limit) = (list.FromToken, list.Limit);
        if (request is PurgeRemove remove)
        {
            wire.Tokens.AddRange(remove.Tokens);
            wire.Hashes.AddRange(remove.Hashes);
        }

        if (request is PurgeClose close)
        {
            wire.Cleared.AddRange(close.Cleared.Select(holder => holder.Value));
            wire.SurveyedTerm = close.SurveyedTerm;
        }

        if (request is PurgePrune prune) wire.Keys.AddRange(prune.Keys.Select(ToWire));
        return wire;
    }

    /// <summary>Also used for the purge numbers that a node stores.</summary>
    internal static Wire.PrunedKey ToWire(PrunedKey key)
    {
        var wire = new Wire.PrunedKey { Token = key.Token, Hash = key.Hash };
        wire.Replicas.AddRange(key.Actors.Select(actor => actor.Replica.Value));
        wire.Epochs.AddRange(key.Actors.Select(actor => actor.Epoch));
        return wire;
    }

    /// <summary>Throws <see cref="InvalidDataException"/> if the lists of replicas and epochs differ in length.</summary>
    internal static PrunedKey FromWire(Wire.PrunedKey wire) => wire.Replicas.Count == wire.Epochs.Count
        ? new PrunedKey(
            wire.Token,
            wire.Hash,
            [.. wire.Replicas.Zip(wire.Epochs, (replica, epoch) => new VersionActor(new ReplicaId(replica), epoch))])
        : throw new InvalidDataException("the lists of replicas and epochs differ in length");

    /// <summary>Omits the floor of a partition without purged strong keys.</summary>
    internal static Wire.RegisterFloor? ToWire(RegisterFloor floor) =>
        floor == default ? null : new Wire.RegisterFloor { Round = floor.Round, Stamp = floor.Stamp, Revision = floor.Revision };

    internal static RegisterFloor FromWire(Wire.RegisterFloor? wire) =>
        wire is null ? default : new RegisterFloor(wire.Round, wire.Stamp, wire.Revision);

    public static PurgePrune PruneFromWire(Wire.PurgeCommand wire) =>
        new(RangeOf(wire.Range), TicketOf(wire), [.. wire.Keys.Select(FromWire)]);

    public static PurgeRaise RaiseFromWire(Wire.PurgeCommand wire) => new(RangeOf(wire.Range), TicketOf(wire));

    public static PurgeList ListFromWire(Wire.PurgeCommand wire) => new(RangeOf(wire.Range), TicketOf(wire), wire.FromToken, wire.Limit);

    public static PurgeRemove RemoveFromWire(Wire.PurgeCommand wire) =>
        new(RangeOf(wire.Range), TicketOf(wire), [.. wire.Tokens], [.. wire.Hashes]);

    public static PurgeClose CloseFromWire(Wire.PurgeCommand wire) => new(RangeOf(wire.Range), TicketOf(wire))
    {
        Cleared = [.. wire.Cleared.Select(holder => new ReplicaId(holder))],
        SurveyedTerm = wire.SurveyedTerm,
    };

    public static Wire.PurgeNumbersQuery ToWire(PurgeNumbersQuery query) =>
        new() { RingEpoch = (ulong)query.RingEpoch, Range = ToWire(query.Range) };

    public static PurgeNumbersQuery FromWire(Wire.PurgeNumbersQuery wire) => new(RangeOf(wire.Range), (long)wire.RingEpoch);

    public static Wire.PurgeRaised ToWire(PurgeRaised raised) => new()
    {
        HoldsCopies = raised.HoldsCopies,
        Holders = { raised.Holders.Select(holder => holder.Value) },
        SurveyedTerm = raised.SurveyedTerm,
    };

    public static PurgeRaised FromWire(Wire.PurgeRaised wire) => new(wire.HoldsCopies)
    {
        Holders = [.. wire.Holders.Select(holder => new ReplicaId(holder))],
        SurveyedTerm = wire.SurveyedTerm,
    };

    public static Wire.HoldingsQuery ToWire(HoldingsQuery query) =>
        new() { Partitions = { query.Partitions.Select(ToWire) }, Term = query.Term, Range = ToWire(query.Range) };

    public static HoldingsQuery FromWire(Wire.HoldingsQuery wire) =>
        new([.. wire.Partitions.Select(RangeOf)], wire.Term) { Range = RangeOf(wire.Range) };

    public static Wire.HoldingsReport ToWire(HoldingsReport report) => new() { Held = { report.Held } };

    public static HoldingsReport FromWire(Wire.HoldingsReport wire) => new([.. wire.Held]);

    public static Wire.PurgeRemoved ToWire(PurgeRemoved removed) => new() { Count = removed.Count };

    public static PurgeRemoved FromWire(Wire.PurgeRemoved wire) => new(wire.Count);

    public static Wire.PurgeNumbersReply ToWire(PurgeNumbers numbers) =>
        new() { Encoded = UnsafeByteOperations.UnsafeWrap(numbers.Encoded) };

    public static PurgeNumbers FromWire(Wire.PurgeNumbersReply wire) => new(wire.Encoded.Memory);

    private static Wire.LeafRange ToWire(RepairRange range) =>
        new() { From = range.FromLeaf, Until = range.UntilLeaf, LeafBits = range.LeafBits };

    private static RepairRange RangeOf(Wire.LeafRange? range) =>
        range is null ? default : new RepairRange(range.From, range.Until, range.LeafBits);

    private static PurgeTicket TicketOf(Wire.PurgeCommand wire) =>
        wire.Ticket is { } ticket ? new PurgeTicket(ticket.Number, ticket.Id, (long)ticket.RingEpoch, ticket.RingDigest) : default;
}
