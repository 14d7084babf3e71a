using System.Collections.Immutable;
using System.Runtime.InteropServices;

namespace AkkaKv.Protocol;

/// <summary>Reads and writes the messages of vectored reads, without the generated types.</summary>
internal static class VectorWire
{
    public static void Write(ref WireWriter writer, RegisterVectorQuery query)
    {
        foreach (var key in query.Keys)
        {
            writer.Begin(Wire.RegisterVectorQuery.KeysFieldNumber, key.Length);
            writer.Raw(key.Span);
        }

        writer.Flag(Wire.RegisterVectorQuery.WantsRecordsFieldNumber, query.WantsRecords);
        writer.Flag(Wire.RegisterVectorQuery.IsAtomicFieldNumber, query.IsAtomic);
    }

    public static RegisterVectorQuery ReadQuery(WireReader reader)
    {
        var keys = new ReadOnlyMemory<byte>[CountOf(reader, Wire.RegisterVectorQuery.KeysFieldNumber)];
        var count = 0;
        var wantsRecords = false;
        var isAtomic = false;
        while (reader.Next())
        {
            switch (reader.Field, reader.Type)
            {
                case (Wire.RegisterVectorQuery.KeysFieldNumber, WireType.Bytes):
                    keys[count++] = reader.Bytes();
                    break;
                case (Wire.RegisterVectorQuery.WantsRecordsFieldNumber, WireType.Varint):
                    wantsRecords = reader.Flag();
                    break;
                case (Wire.RegisterVectorQuery.IsAtomicFieldNumber, WireType.Varint):
                    isAtomic = reader.Flag();
                    break;
                default:
                    reader.Skip();
                    break;
            }
        }

        return new RegisterVectorQuery(AsImmutable(keys)) { WantsRecords = wantsRecords, IsAtomic = isAtomic };
    }

    public static void Write(ref WireWriter writer, RegisterVector vector)
    {
        foreach (ref readonly var entry in vector.Entries.AsSpan())
        {
            var size = default(WireWriter);
            Write(ref size, entry);
            writer.Begin(Wire.RegisterVector.EntriesFieldNumber, size.Length);
            Write(ref writer, entry);
        }
    }

    public static RegisterVector ReadVector(WireReader reader)
    {
        var entries = new RegisterEntry[CountOf(reader, Wire.RegisterVector.EntriesFieldNumber)];
        var count = 0;
        while (reader.Next())
        {
            if ((reader.Field, reader.Type) is (Wire.RegisterVector.EntriesFieldNumber, WireType.Bytes))
                entries[count++] = ReadEntry(reader.Part());
            else
                reader.Skip();
        }

        return new RegisterVector(AsImmutable(entries));
    }

    private static void Write(ref WireWriter writer, in RegisterEntry entry)
    {
        writer.Number(Wire.RegisterEntry.RoundFieldNumber, entry.Accepted.Round);
        writer.Fixed64(Wire.RegisterEntry.ProposerFieldNumber, entry.Accepted.Proposer);
        writer.Bytes(Wire.RegisterEntry.RecordFieldNumber, entry.Record.Span);
        writer.Flag(Wire.RegisterEntry.IsMissingFieldNumber, entry.IsMissing);
        writer.Number(Wire.RegisterEntry.PurgeNumberFieldNumber, entry.PurgeNumber);
        writer.Number(Wire.RegisterEntry.FloorRevisionFieldNumber, entry.FloorRevision);
        writer.Number(Wire.RegisterEntry.OmittedBytesFieldNumber, entry.OmittedBytes);
    }

    private static RegisterEntry ReadEntry(WireReader reader)
    {
        var entry = default(RegisterEntry);
        while (reader.Next())
        {
            switch (reader.Field, reader.Type)
            {
                case (Wire.RegisterEntry.RoundFieldNumber, WireType.Varint):
                    entry = entry with { Accepted = entry.Accepted with { Round = reader.Varint() } };
                    break;
                case (Wire.RegisterEntry.ProposerFieldNumber, WireType.Fixed64):
                    entry = entry with { Accepted = entry.Accepted with { Proposer = reader.Fixed64() } };
                    break;
                case (Wire.RegisterEntry.RecordFieldNumber, WireType.Bytes):
                    entry = entry with { Record = reader.Bytes() };
                    break;
                case (Wire.RegisterEntry.IsMissingFieldNumber, WireType.Varint):
                    entry = entry with { IsMissing = reader.Flag() };
                    break;
                case (Wire.RegisterEntry.PurgeNumberFieldNumber, WireType.Varint):
                    entry = entry with { PurgeNumber = reader.Varint() };
                    break;
                case (Wire.RegisterEntry.FloorRevisionFieldNumber, WireType.Varint):
                    entry = entry with { FloorRevision = reader.Varint() };
                    break;
                case (Wire.RegisterEntry.OmittedBytesFieldNumber, WireType.Varint):
                    entry = entry with { OmittedBytes = (uint)reader.Varint() };
                    break;
                default:
                    reader.Skip();
                    break;
            }
        }

        return entry;
    }

    /// <summary>Counts the items of a repeated field, so that they can be read into an array of the right size.</summary>
    private static int CountOf(WireReader reader, int field)
    {
        var count = 0;
        while (reader.Next())
        {
            if (reader.Field == field && reader.Type == WireType.Bytes) count++;
            reader.Skip();
        }

        return count <= RegisterVectorQuery.MaximumKeys ? count : throw new InvalidDataException($"a vector has {count} keys");
    }

    private static ImmutableArray<T> AsImmutable<T>(T[] items) => ImmutableCollectionsMarshal.AsImmutableArray(items);
}
