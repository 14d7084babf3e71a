using Google.Protobuf;

namespace AkkaKv.Protocol;

/// <summary>Encodes and decodes a <see cref="Record"/>. The wire, the commit log and SSTables use the same encoding.</summary>
internal static class RecordCodec
{
    /// <summary>
    /// The limit on siblings times vector entries, far above that of any real record. Each decoded sibling has a past as long as the
    /// vector, so memory grows with this product, not with the encoded size.
    /// </summary>
    internal const int MaximumPastEntries = 1 << 20;

    /// <summary>Encodes a record.</summary>
    public static byte[] Encode(Record record)
    {
        var size = default(WireWriter);
        Write(ref size, record);
        var bytes = GC.AllocateUninitializedArray<byte>(size.Length);
        var writer = new WireWriter(bytes);
        Write(ref writer, record);
        return bytes;
    }

    /// <summary>Encodes a <see cref="PlainRecord"/>.</summary>
    /// <param name="vector">The vector, in ascending order of its actors.</param>
    /// <param name="writer">The index of the entry that is the version's dot.</param>
    /// <param name="content">The version.</param>
    internal static byte[] EncodePlain(ReadOnlySpan<VectorEntry> vector, int writer, in VersionContent content)
    {
        var version = default(WireWriter);
        Write(ref version, writer, vector[writer].Counter, content);
        var size = default(WireWriter);
        Write(ref size, vector);
        size.Begin(Wire.Record.SiblingsFieldNumber, version.Length);

        var bytes = GC.AllocateUninitializedArray<byte>(size.Length + version.Length);
        var output = new WireWriter(bytes);
        Write(ref output, vector);
        output.Begin(Wire.Record.SiblingsFieldNumber, version.Length);
        Write(ref output, writer, vector[writer].Counter, content);
        Invariant.Assert(output.Length == bytes.Length);
        return bytes;
    }

    /// <summary>
    /// Decodes a record. Its values share memory with <paramref name="bytes"/>. Throws <see cref="InvalidDataException"/> if the bytes are
    /// not a valid record.
    /// </summary>
    public static Record Decode(ReadOnlyMemory<byte> bytes)
    {
        try
        {
            // Siblings refer to vector entries by index, and the vector may follow them, so the vector is read first.
            var (vectorLength, siblingsLength, copiesLength) = CountParts(bytes);
            if ((long)vectorLength * siblingsLength > MaximumPastEntries)
                throw new InvalidDataException($"{siblingsLength} siblings are too many for a vector of {vectorLength} entries");
            var entries = vectorLength == 0 ? [] : new VectorEntry[vectorLength];
            ReadVector(bytes, entries);
            var siblings = new Sibling[siblingsLength];
            var copies = copiesLength == 0 ? [] : new SupersededRetry[copiesLength];
            (siblingsLength, copiesLength) = (0, 0);
            var reader = new WireReader(bytes);
            while (reader.Next())
            {
                switch (reader.Field, reader.Type)
                {
                    case (Wire.Record.SiblingsFieldNumber, WireType.Bytes):
                        siblings[siblingsLength++] = ReadSibling(reader.Part(), entries);
                        break;
                    case (Wire.Record.SupersededRetriesFieldNumber, WireType.Bytes):
                        copies[copiesLength++] = ReadSupersededRetry(reader.Part(), entries);
                        break;
                    default:
                        reader.Skip();
                        break;
                }
            }

            return Record.Of(VersionVector.OfOwned(entries), siblings, copies);
        }
        catch (Exception e) when (e is InvalidDataException or ArgumentException or OverflowException)
        {
            throw new InvalidDataException($"Cannot decode {bytes.Length} bytes as a record: {e.Message}", e);
        }
    }

    internal static Wire.WriteId ToWire(WriteId id) => new()
    {
        Source = ByteString.CopyFrom(id.Source.ToByteArray()),
        Number = id.Number,
        IsRetry = id.IsRetry,
    };

    internal static WriteId FromWire(Wire.WriteId wire) => new(new Guid(wire.Source.Span), wire.Number, wire.IsRetry);

    /// <summary>Writes a write ID as a field of a message.</summary>
    internal static void WriteId(ref WireWriter writer, int field, WriteId id)
    {
        var size = default(WireWriter);
        Write(ref size, id);
        writer.Begin(field, size.Length);
        Write(ref writer, id);
    }

    /// <summary>Writes the fields of a record.</summary>
    internal static void Write(ref WireWriter writer, Record record)
    {
        Write(ref writer, record.Vector.Entries.AsSpan());
        foreach (var sibling in record.Siblings)
        {
            var size = default(WireWriter);
            Write(ref size, sibling, record.Vector);
            writer.Begin(Wire.Record.SiblingsFieldNumber, size.Length);
            Write(ref writer, sibling, record.Vector);
        }

        foreach (var copy in record.SupersededCopies)
        {
            var size = default(WireWriter);
            Write(ref size, copy, record.Vector);
            writer.Begin(Wire.Record.SupersededRetriesFieldNumber, size.Length);
            Write(ref writer, copy, record.Vector);
        }
    }

    private static void Write(ref WireWriter writer, scoped ReadOnlySpan<VectorEntry> vector)
    {
        foreach (var entry in vector)
        {
            var size = default(WireWriter);
            Write(ref size, entry);
            writer.Begin(Wire.Record.VectorFieldNumber, size.Length);
            Write(ref writer, entry);
        }
    }

    private static void Write(ref WireWriter writer, VectorEntry entry)
    {
        writer.Fixed64(Wire.VectorEntry.ReplicaFieldNumber, entry.Actor.Replica.Value);
        writer.Number(Wire.VectorEntry.EpochFieldNumber, entry.Actor.Epoch);
        writer.Number(Wire.VectorEntry.CounterFieldNumber, entry.Counter);
    }

    private static void Write(ref WireWriter writer, WriteId id)
    {
        writer.Guid(Wire.WriteId.SourceFieldNumber, id.Source);
        writer.Number(Wire.WriteId.NumberFieldNumber, id.Number);
        writer.Flag(Wire.WriteId.IsRetryFieldNumber, id.IsRetry);
    }

    private static void Write(ref WireWriter writer, Sibling sibling, VersionVector vector)
    {
        Write(ref writer, vector.IndexOf(sibling.Dot.Actor), sibling.Dot.Counter, new VersionContent(
            sibling.WriteId, sibling.Timestamp, sibling.ExpiresAtUnixMilliseconds, sibling.ContentType, sibling.IsTombstone,
            sibling.Value));
        WritePast(ref writer, sibling, vector);
        if (sibling.DroppedValueHash is { } hash) writer.PresentFixed64(Wire.Sibling.DroppedValueHashFieldNumber, hash);
    }

    private static void Write(ref WireWriter writer, int actor, ulong counter, scoped in VersionContent content)
    {
        writer.Number(Wire.Sibling.ActorFieldNumber, (uint)actor);
        writer.Number(Wire.Sibling.CounterFieldNumber, counter);
        WriteId(ref writer, Wire.Sibling.WriteIdFieldNumber, content.WriteId);
        writer.Fixed64(Wire.Sibling.TimestampFieldNumber, content.Timestamp.Value);
        if (content.ExpiresAtUnixMilliseconds is { } end) writer.PresentNumber(Wire.Sibling.ExpiresAtFieldNumber, (ulong)end);
        writer.Text(Wire.Sibling.ContentTypeFieldNumber, content.ContentType);
        writer.Flag(Wire.Sibling.IsTombstoneFieldNumber, content.IsTombstone);
        writer.Bytes(Wire.Sibling.ValueFieldNumber, content.Value.Span);
    }

    private static void Write(ref WireWriter writer, SupersededRetry copy, VersionVector vector)
    {
        writer.Number(Wire.SupersededRetry.ActorFieldNumber, (uint)vector.IndexOf(copy.Dot.Actor));
        writer.Number(Wire.SupersededRetry.CounterFieldNumber, copy.Dot.Counter);
        WriteId(ref writer, Wire.SupersededRetry.WriteIdFieldNumber, copy.WriteId);
    }

    /// <summary>
    /// Writes two packed lists: the indexes of the vector entries where the past differs from <see cref="UsualPast"/>, and its counters
    /// there.
    /// </summary>
    private static void WritePast(ref WireWriter writer, Sibling sibling, VersionVector vector)
    {
        var places = default(WireWriter);
        AppendPast(ref places, sibling, vector, isPlaces: true);
        if (places.Length == 0) return;
        var counters = default(WireWriter);
        AppendPast(ref counters, sibling, vector, isPlaces: false);
        writer.Begin(Wire.Sibling.PastActorsFieldNumber, places.Length);
        AppendPast(ref writer, sibling, vector, isPlaces: true);
        writer.Begin(Wire.Sibling.PastCountersFieldNumber, counters.Length);
        AppendPast(ref writer, sibling, vector, isPlaces: false);
    }

    private static void AppendPast(ref WireWriter writer, Sibling sibling, VersionVector vector, bool isPlaces)
    {
        for (var index = 0; index < vector.Entries.Length; index++)
        {
            var counter = sibling.Past.CounterOf(vector.Entries[index].Actor);
            if (counter != UsualPast(vector.Entries[index], sibling.Dot)) writer.Varint(isPlaces ? (ulong)index : counter);
        }
    }

    /// <summary>The past of a write without concurrent versions: everything that the record has seen, except the write itself.</summary>
    private static ulong UsualPast(VectorEntry entry, Dot written) =>
        entry.Actor == written.Actor ? written.Counter - 1 : entry.Counter;

    private static (int Vector, int Siblings, int Copies) CountParts(ReadOnlyMemory<byte> bytes)
    {
        var (vector, siblings, copies) = (0, 0, 0);
        var reader = new WireReader(bytes);
        while (reader.Next())
        {
            switch (reader.Field, reader.Type)
            {
                case (Wire.Record.VectorFieldNumber, WireType.Bytes):
                    vector++;
                    break;
                case (Wire.Record.SiblingsFieldNumber, WireType.Bytes):
                    siblings++;
                    break;
                case (Wire.Record.SupersededRetriesFieldNumber, WireType.Bytes):
                    copies++;
                    break;
            }

            reader.Skip();
        }

        return (vector, siblings, copies);
    }

    private static void ReadVector(ReadOnlyMemory<byte> bytes, VectorEntry[] entries)
    {
        var at = 0;
        var reader = new WireReader(bytes);
        while (at < entries.Length && reader.Next())
        {
            if ((reader.Field, reader.Type) is (Wire.Record.VectorFieldNumber, WireType.Bytes)) entries[at++] = ReadEntry(reader.Part());
            else reader.Skip();
        }
    }

    internal static VectorEntry ReadEntry(WireReader reader)
    {
        var (replica, epoch, counter) = (0UL, 0U, 0UL);
        while (reader.Next())
        {
            switch (reader.Field, reader.Type)
            {
                case (Wire.VectorEntry.ReplicaFieldNumber, WireType.Fixed64):
                    replica = reader.Fixed64();
                    break;
                case (Wire.VectorEntry.EpochFieldNumber, WireType.Varint):
                    epoch = reader.Number32();
                    break;
                case (Wire.VectorEntry.CounterFieldNumber, WireType.Varint):
                    counter = reader.Varint();
                    break;
                default:
                    reader.Skip();
                    break;
            }
        }

        return new VectorEntry(new VersionActor(new ReplicaId(replica), epoch), counter);
    }

    private static SupersededRetry ReadSupersededRetry(WireReader reader, VectorEntry[] entries)
    {
        var (actor, counter) = (0U, 0UL);
        var id = default(WireWriteId);
        while (reader.Next())
        {
            switch (reader.Field, reader.Type)
            {
                case (Wire.SupersededRetry.ActorFieldNumber, WireType.Varint):
                    actor = reader.Number32();
                    break;
                case (Wire.SupersededRetry.CounterFieldNumber, WireType.Varint):
                    counter = reader.Varint();
                    break;
                case (Wire.SupersededRetry.WriteIdFieldNumber, WireType.Bytes):
                    id.Read(reader.Part());
                    break;
                default:
                    reader.Skip();
                    break;
            }
        }

        return new SupersededRetry(new Dot(ActorAt(entries, actor), counter), id.Required());
    }

    private static Sibling ReadSibling(WireReader reader, VectorEntry[] entries)
    {
        var sibling = WireSibling.Read(reader);
        var dot = new Dot(ActorAt(entries, sibling.ActorIndex), sibling.Counter);
        return new Sibling
        {
            Dot = dot,
            Past = PastOf(sibling.Past, dot, entries),
            WriteId = sibling.WriteId,
            Timestamp = new HybridTimestamp(sibling.Timestamp),
            ExpiresAtUnixMilliseconds = sibling.ExpiresAt,
            ContentType = sibling.ContentTypeText(),
            IsTombstone = sibling.IsTombstone,
            Value = sibling.Value,
            DroppedValueHash = sibling.DroppedValueHash,
        };
    }

    private static VersionVector PastOf(WirePast unusual, Dot dot, VectorEntry[] entries)
    {
        var past = new VectorEntry[entries.Length];
        for (var i = 0; i < past.Length; i++) past[i] = entries[i] with { Counter = UsualPast(entries[i], dot) };
        unusual.ApplyTo(past);
        return VersionVector.OfOwned(past);
    }

    private static VersionActor ActorAt(VectorEntry[] entries, uint index) =>
        index < entries.Length ? entries[index].Actor : throw new InvalidDataException($"the vector has no entry {index}");
}
