using AkkaKv.Protocol;
using Wire = AkkaKv.Protocol.Wire;

namespace AkkaKv.Node;

/// <summary>Encodes a register's intent and before-image, which have their own field so that a scan finds them without decoding.</summary>
internal static class TransactionStateCodec
{
    /// <summary>Returns no bytes if the register has no before-image.</summary>
    public static byte[] EncodeImage(RegisterRecord record) =>
        record.Register.Image is { } image ? RegisterCodec.Encode(record with { Register = image.Register }) : [];

    /// <summary>Writes the field of a record, unless the register has neither an intent nor a before-image.</summary>
    /// <param name="writer">The record's writer.</param>
    /// <param name="register">The register.</param>
    /// <param name="image">The result of <see cref="EncodeImage"/>.</param>
    public static void WriteField(ref WireWriter writer, Register register, byte[] image)
    {
        if (register is { Intent: null, Image: null }) return;
        var size = default(WireWriter);
        Write(ref size, register, image);
        writer.Begin(Wire.Record.TransactionFieldNumber, size.Length);
        Write(ref writer, register, image);
    }

    /// <summary>Adds the encoded state, if any, to a record. The result shares memory with <paramref name="state"/>.</summary>
    /// <exception cref="InvalidDataException">The state is invalid.</exception>
    public static RegisterRecord Decode(ReadOnlyMemory<byte> state, RegisterRecord record)
    {
        if (state.IsEmpty) return record;
        var intent = default(WireIntent);
        var snapshot = 0UL;
        ReadOnlyMemory<byte> image = default;
        var reader = new WireReader(state);
        while (reader.Next())
        {
            switch (reader.Field, reader.Type)
            {
                case (Wire.TransactionState.IntentFieldNumber, WireType.Bytes):
                    intent.Read(reader.Part());
                    break;
                case (Wire.TransactionState.ImageSnapshotFieldNumber, WireType.Fixed64):
                    snapshot = reader.Fixed64();
                    break;
                case (Wire.TransactionState.ImageFieldNumber, WireType.Bytes):
                    image = reader.Bytes();
                    break;
                default:
                    reader.Skip();
                    break;
            }
        }

        try
        {
            var beforeImage = snapshot == 0 ? null : new BeforeImage(snapshot, DecodeImage(image));
            return record with { Register = record.Register with { Intent = intent.Given(), Image = beforeImage } };
        }
        catch (ArgumentException e)
        {
            throw new InvalidDataException($"A strong key's transaction state is invalid: {e.Message}", e);
        }
    }

    private static void Write(ref WireWriter writer, Register register, byte[] image)
    {
        if (register.Intent is { } intent) IntentWire.Write(ref writer, Wire.TransactionState.IntentFieldNumber, intent);
        writer.Fixed64(Wire.TransactionState.ImageSnapshotFieldNumber, register.Image?.Snapshot ?? 0);
        writer.Bytes(Wire.TransactionState.ImageFieldNumber, image);
    }

    private static Register DecodeImage(ReadOnlyMemory<byte> image) =>
        RecordOutline.Of(image.Span) is { IsRegister: true, HasTransactionState: false }
            ? RegisterCodec.Decode(image).Register
            : throw new InvalidDataException("A strong key's before-image is not a plain register.");
}
