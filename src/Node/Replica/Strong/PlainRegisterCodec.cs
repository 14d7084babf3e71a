using AkkaKv.Protocol;
using Wire = AkkaKv.Protocol.Wire;

namespace AkkaKv.Node;

/// <summary>
/// Reads and writes the ordinary part of a key that has only ever been strong, without building a <see cref="Record"/>. It has one vector
/// entry and one version, both of <see cref="VersionActor.Agreement"/>. The bytes are the same as those of <see cref="RecordCodec"/>.
/// </summary>
internal static class PlainRegisterCodec
{
    /// <summary>True if a register has nothing from an earlier period as an ordinary key.</summary>
    public static bool IsPlain(Register register) => register.Before is null && register.Past.IsEmpty;

    /// <summary>Writes the vector and the version.</summary>
    public static void Write(ref WireWriter writer, Register register, ulong counter)
    {
        var size = default(WireWriter);
        WriteEntry(ref size, counter);
        writer.Begin(Wire.Record.VectorFieldNumber, size.Length);
        WriteEntry(ref writer, counter);

        size = default;
        WriteVersion(ref size, register, counter);
        writer.Begin(Wire.Record.SiblingsFieldNumber, size.Length);
        WriteVersion(ref writer, register, counter);
    }

    /// <summary>Splits a record into its version, its Paxos state and any transaction state. False for any other shape.</summary>
    /// <exception cref="InvalidDataException">The bytes are not a record.</exception>
    public static bool TryRead(
        ReadOnlyMemory<byte> record, out WireSibling version, out ReadOnlyMemory<byte> state, out ReadOnlyMemory<byte> transaction)
    {
        (version, state, transaction) = (default, default, default);
        var reader = new WireReader(record);
        if (!IsNext(ref reader, Wire.Record.VectorFieldNumber)) return false;
        var (actor, counter) = RecordCodec.ReadEntry(reader.Part());
        if (actor != VersionActor.Agreement || counter == 0 || !IsNext(ref reader, Wire.Record.SiblingsFieldNumber)) return false;
        version = WireSibling.Read(reader.Part());
        if (version is not { ActorIndex: 0, HasPast: false, DroppedValueHash: null } || version.Counter != counter) return false;
        if (!IsNext(ref reader, Wire.Record.RegisterFieldNumber)) return false;
        state = reader.Bytes();
        if (!reader.HasMore) return true;
        if (!IsNext(ref reader, Wire.Record.TransactionFieldNumber)) return false;
        transaction = reader.Bytes();
        return !reader.HasMore;
    }

    private static bool IsNext(ref WireReader reader, int field) => reader.Next() && reader.Field == field && reader.Type == WireType.Bytes;

    private static void WriteEntry(ref WireWriter writer, ulong counter)
    {
        writer.Fixed64(Wire.VectorEntry.ReplicaFieldNumber, VersionActor.Agreement.Replica.Value);
        writer.Number(Wire.VectorEntry.CounterFieldNumber, counter);
    }

    private static void WriteVersion(ref WireWriter writer, Register register, ulong counter)
    {
        writer.Number(Wire.Sibling.CounterFieldNumber, counter);
        RecordCodec.WriteId(ref writer, Wire.Sibling.WriteIdFieldNumber, register.WrittenBy);
        writer.Fixed64(Wire.Sibling.TimestampFieldNumber, register.WrittenBy.Number);
        if (register.ExpiresAtUnixMilliseconds is { } end) writer.PresentNumber(Wire.Sibling.ExpiresAtFieldNumber, (ulong)end);
        writer.Text(Wire.Sibling.ContentTypeFieldNumber, register.ContentType);
        writer.Flag(Wire.Sibling.IsTombstoneFieldNumber, register.IsDeleted);
        writer.Bytes(Wire.Sibling.ValueFieldNumber, register.Value.Span);
    }
}
