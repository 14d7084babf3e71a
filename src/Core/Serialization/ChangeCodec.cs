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

    public static Wire.ChangeBatch ToWire(ChangeBatch batch) => new()
    {
        Changes =
        {
            batch.Changes.Select(change =>
                new Wire.CommittedChange { Position = change.Position, Key = Wrap(change.Key), Hash = change.Hash }),
        },
        Through = batch.Through,
    };

    public static ChangeBatch FromWire(Wire.ChangeBatch wire) =>
        new([.. wire.Changes.Select(change => new CommittedChange(change.Position, change.Key.Memory, change.Hash))], wire.Through);

    public static Wire.ChangeReplay ToWire(ChangeReplay request) =>
        new() { Prefix = Wrap(request.Prefix), After = request.After, From = Wrap(request.From) };

    public static ChangeReplay FromWire(Wire.ChangeReplay wire) => new(wire.Prefix.Memory, wire.After, wire.From.Memory);

    private static Wire.KeyFilter ToWire(KeyFilter filter) => new() { Key = Wrap(filter.Key), IsPrefix = filter.IsPrefix };

    private static KeyFilter FromWire(Wire.KeyFilter wire) => new(wire.Key.Memory, wire.IsPrefix);

    private static ByteString Wrap(ReadOnlyMemory<byte> bytes) => UnsafeByteOperations.UnsafeWrap(bytes);
}
