using Google.Protobuf;

namespace AkkaKv.Protocol;

/// <summary>Converts publish/subscribe messages to and from their wire types.</summary>
internal static class ChannelCodec
{
    public static Wire.ChannelPublish ToWire(ChannelPublish publish) =>
        new() { Stream = publish.Stream, Sequence = publish.Sequence, Messages = { publish.Messages.Select(ToWire) } };

    public static ChannelPublish FromWire(Wire.ChannelPublish wire) => new(wire.Stream, wire.Sequence, [.. wire.Messages.Select(FromWire)]);

    public static Wire.ChannelCountQuery ToWire(ChannelCountQuery query) =>
        new() { Kind = (uint)query.Kind, Names = { query.Names.Select(Wrap) } };

    public static ChannelCountQuery FromWire(Wire.ChannelCountQuery wire) => new(KindOf(wire.Kind), [.. wire.Names.Select(Unwrap)]);

    public static Wire.ChannelListQuery ToWire(ChannelListQuery query) => new() { Kind = (uint)query.Kind, Pattern = Wrap(query.Pattern) };

    public static ChannelListQuery FromWire(Wire.ChannelListQuery wire) => new(KindOf(wire.Kind), wire.Pattern.Memory);

    public static Wire.ChannelCounts ToWire(ChannelCounts counts) => new() { Counts = { counts.Counts } };

    public static ChannelCounts FromWire(Wire.ChannelCounts wire) => new([.. wire.Counts]);

    public static Wire.ChannelNames ToWire(ChannelNames names) =>
        new() { Names = { names.Names.Select(Wrap) }, IsTooLarge = names.IsTooLarge };

    public static ChannelNames FromWire(Wire.ChannelNames wire) => new([.. wire.Names.Select(Unwrap)], wire.IsTooLarge);

    private static Wire.ChannelMessage ToWire(ChannelMessage message) => new()
    {
        Channel = Wrap(message.Channel),
        Payload = Wrap(message.Payload),
        IsSharded = message.IsSharded,
    };

    private static ChannelMessage FromWire(Wire.ChannelMessage wire) =>
        new(wire.Channel.Memory, wire.Payload.Memory) { IsSharded = wire.IsSharded };

    private static SubscriptionKind KindOf(uint number) => Enum.IsDefined((SubscriptionKind)number)
        ? (SubscriptionKind)number
        : throw new InvalidDataException($"Unknown subscription kind {number}.");

    private static ByteString Wrap(ReadOnlyMemory<byte> bytes) => UnsafeByteOperations.UnsafeWrap(bytes);

    private static ReadOnlyMemory<byte> Unwrap(ByteString bytes) => bytes.Memory;
}
