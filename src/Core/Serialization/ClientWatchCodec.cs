using Google.Protobuf;
using EventCase = AkkaKv.Protocol.Wire.WatchEvent.EventOneofCase;

namespace AkkaKv.Protocol;

/// <summary>Converts the messages between a watcher and its node to and from their wire types.</summary>
internal static class ClientWatchCodec
{
    public static Wire.WatchKeys ToWire(WatchKeys watch) => new()
    {
        Key = UnsafeByteOperations.UnsafeWrap(watch.Key),
        IsPrefix = watch.IsPrefix,
        IncludesExisting = watch.IncludesExisting,
        OmitsValues = watch.OmitsValues,
        IgnoresExpiry = watch.IgnoresExpiry,
        Part = (uint)watch.Part.Index,
        Parts = (uint)watch.Part.Count,
        ResumeToken = watch.ResumeToken,
        Id = watch.Id,
    };

    public static WatchKeys FromWire(Wire.WatchKeys wire) => new(wire.Key.Memory)
    {
        IsPrefix = wire.IsPrefix,
        IncludesExisting = wire.IncludesExisting,
        OmitsValues = wire.OmitsValues,
        IgnoresExpiry = wire.IgnoresExpiry,
        Part = new KeyPart((int)wire.Part, (int)wire.Parts),
        ResumeToken = wire.ResumeToken,
        Id = wire.Id,
    };

    public static Wire.WatchBatch ToWire(WatchBatch batch)
    {
        var wire = new Wire.WatchBatch { ResumeToken = batch.ResumeToken };
        foreach (var item in batch.Events) wire.Events.Add(ToWire(item));
        return wire;
    }

    public static WatchBatch FromWire(Wire.WatchBatch wire) => new([.. wire.Events.Select(FromWire)], wire.ResumeToken);

    public static Wire.WatchUpdate ToWire(WatchUpdate update) => update.Reply switch
    {
        WatchBatch batch => new() { Id = update.Id, Batch = ToWire(batch) },
        RequestFailure failure => new() { Id = update.Id, Failure = FailureCodec.ToWire(failure) },
        _ => throw new ArgumentException($"A watch cannot deliver a {update.Reply.GetType().Name}.", nameof(update)),
    };

    public static WatchUpdate FromWire(Wire.WatchUpdate wire) => new(wire.Id, wire switch
    {
        { Batch: { } batch } => FromWire(batch),
        { Failure: { } failure } => FailureCodec.FromWire(failure),
        _ => throw new InvalidDataException("The update has neither a batch nor a failure."),
    });

    private static Wire.WatchEvent ToWire(WatchEvent item) => item switch
    {
        KeyChanged changed => new() { Changed = ClientCodec.ToWire(new ScanRow(changed.Key, changed.Row)) },
        KeyDeleted deleted => new() { Deleted = UnsafeByteOperations.UnsafeWrap(deleted.Key) },
        WatchReset reset => new() { Reset = (int)reset.Reason },
        WatchCaughtUp => new() { CaughtUp = true },
        _ => throw new ArgumentException($"{item.GetType()} has no schema.", nameof(item)),
    };

    private static WatchEvent FromWire(Wire.WatchEvent wire) => wire.EventCase switch
    {
        EventCase.Changed when ClientCodec.FromWire(wire.Changed) is var row => new KeyChanged(row.Key, row.Row),
        EventCase.Deleted => new KeyDeleted(wire.Deleted.Memory),
        EventCase.Reset => new WatchReset((WatchResetReason)wire.Reset),
        EventCase.CaughtUp => new WatchCaughtUp(),
        _ => throw new InvalidDataException("The batch contains an unknown kind of event."),
    };
}
