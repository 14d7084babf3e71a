using Google.Protobuf;

namespace AkkaKv.Protocol;

/// <summary>Converts the messages of the change feed to and from their wire types.</summary>
internal static class ChangeCodec
{
    public static Wire.ChangeSubscribe ToWire(ChangeSubscribe request) => new()
    {
        Session = request.Session,
        Sequence = request.Sequence,
        Added = { request.Added.Select(ToWire) },
        Removed = { request.Removed.Select(ToWire) },
    };

    public static ChangeSubscribe FromWire(Wire.ChangeSubscribe wire) =>
        new(wire.Session, wire.Sequence, [.. wire.Added.Select(FromWire)], [.. wire.Removed.Select(FromWire)]);

    public static Wire.ChangeSubscribed ToWire(ChangeSubscribed reply) => new() { Position = reply.Position };

    public static ChangeSubscribed FromWire(Wire.ChangeSubscribed wire) => new(wire.Position);

    public static Wire.ChangePoll ToWire(ChangePoll request) => new() { Session = request.Session, After = request.After };

    public static ChangePoll FromWire(Wire.ChangePoll wire) => new(wire.Session, wire.After);

    public static Wire.ChangeBatch ToWire(ChangeBatch batch) =>
        new() { Changes = { batch.Changes.Select(ToWire) }, Through = batch.Through };

    public static ChangeBatch FromWire(Wire.ChangeBatch wire) => new([.. wire.Changes.Select(FromWire)], wire.Through);

    public static Wire.ChangeRead ToWire(ChangeRead request) => new()
    {
        Prefix = Wrap(request.Prefix),
        Origin = request.Origin.Value,
        After = request.After,
        Until = request.Until,
        Limit = (uint)request.Limit,
        Part = (uint)request.Part.Index,
        Parts = (uint)request.Part.Count,
        AfterTime = request.AfterTime ?? 0,
    };

    public static ChangeRead FromWire(Wire.ChangeRead wire) =>
        new(wire.Prefix.Memory, new ReplicaId(wire.Origin), wire.After, wire.Until, (int)wire.Limit)
        {
            Part = new KeyPart((int)wire.Part, (int)wire.Parts),
            AfterTime = wire.AfterTime > 0 ? wire.AfterTime : null,
        };

    public static Wire.ChangePage ToWire(ChangePage page) =>
        new() { Changes = { page.Changes.Select(ToWire) }, Through = page.Through, NextTime = page.NextTime, HasGap = page.HasGap };

    public static ChangePage FromWire(Wire.ChangePage wire) =>
        new([.. wire.Changes.Select(FromWire)], wire.Through) { NextTime = wire.NextTime, HasGap = wire.HasGap };

    public static Wire.ChangeImport ToWire(ChangeImport request) =>
        new() { Rows = { request.Rows.Select(row => new Wire.ChangeLogRow { Key = Wrap(row.Key), Value = Wrap(row.Value) }) } };

    public static ChangeImport FromWire(Wire.ChangeImport wire) =>
        new([.. wire.Rows.Select(row => new ChangeLogRow(row.Key.Memory, row.Value.Memory))]);

    private static Wire.CommittedChange ToWire(CommittedChange change) =>
        new() { Position = change.Position, Key = Wrap(change.Key), Hash = change.Hash, Time = change.Time };

    private static CommittedChange FromWire(Wire.CommittedChange wire) =>
        new(wire.Position, wire.Key.Memory, wire.Hash) { Time = wire.Time };

    private static Wire.KeyFilter ToWire(KeyFilter filter) => new() { Key = Wrap(filter.Key), IsPrefix = filter.IsPrefix };

    private static KeyFilter FromWire(Wire.KeyFilter wire) => new(wire.Key.Memory, wire.IsPrefix);

    private static ByteString Wrap(ReadOnlyMemory<byte> bytes) => UnsafeByteOperations.UnsafeWrap(bytes);
}
