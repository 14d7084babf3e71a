using AkkaKv.Protocol;
using Google.Protobuf;
using Wire = AkkaKv.Protocol.Wire;

namespace AkkaKv.Node;

/// <summary>Encodes a register's intent and before-image, which have their own field so that a scan finds them without decoding.</summary>
internal static class TransactionStateCodec
{
    /// <summary>Returns no bytes if the register has neither.</summary>
    public static byte[] Encode(RegisterRecord record)
    {
        var (intent, image) = (record.Register.Intent, record.Register.Image);
        if (intent is null && image is null) return [];
        return new Wire.TransactionState
        {
            Intent = intent is null ? null : IntentCodec.ToWire(intent),
            ImageSnapshot = image?.Snapshot ?? 0,
            Image = image is null ? ByteString.Empty : ClientCodec.Wrap(RegisterCodec.Encode(record with { Register = image.Register })),
        }.ToByteArray();
    }

    /// <summary>Adds the encoded state, if any, to a record.</summary>
    /// <exception cref="InvalidDataException">The state is invalid.</exception>
    public static RegisterRecord Decode(ReadOnlyMemory<byte> state, RegisterRecord record)
    {
        if (state.IsEmpty) return record;
        try
        {
            var wire = Wire.TransactionState.Parser.ParseFrom(state.Span);
            var intent = wire.Intent is null ? null : IntentCodec.FromWire(wire.Intent);
            var image = wire.ImageSnapshot == 0 ? null : new BeforeImage(wire.ImageSnapshot, DecodeImage(wire.Image.Memory));
            return record with { Register = record.Register with { Intent = intent, Image = image } };
        }
        catch (Exception e) when (e is InvalidProtocolBufferException or ArgumentException)
        {
            throw new InvalidDataException($"A strong key's transaction state is invalid: {e.Message}", e);
        }
    }

    private static Register DecodeImage(ReadOnlyMemory<byte> image) =>
        RecordOutline.Of(image.Span) is { IsRegister: true, HasTransactionState: false }
            ? RegisterCodec.Decode(image).Register
            : throw new InvalidDataException("A strong key's before-image is not a plain register.");
}
