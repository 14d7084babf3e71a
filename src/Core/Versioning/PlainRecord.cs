namespace AkkaKv.Protocol;

/// <summary>
/// The parts of an encoded record with a single version that decide an overwrite, read without decoding the record. Most writes replace one such
/// record by another, and need nothing more of either.
/// </summary>
internal readonly ref struct PlainRecord
{
    /// <summary>Most vector entries; records with more must be decoded.</summary>
    public const int EntryLimit = 16;

    private readonly ReadOnlySpan<VectorEntry> _entries;

    private PlainRecord(ReadOnlySpan<VectorEntry> entries, Dot dot, bool isRetry)
    {
        _entries = entries;
        (Dot, IsRetry) = (dot, isRetry);
    }

    /// <summary>The dot of the record's version.</summary>
    public Dot Dot { get; }

    /// <summary>True if the version was written by a retry.</summary>
    public bool IsRetry { get; }

    /// <summary>
    /// Reads a record. False if it must be decoded: it has several versions or a long vector, or is invalid, which the decoder reports.
    /// </summary>
    /// <param name="bytes">The encoded record.</param>
    /// <param name="buffer">Memory for the vector; <see cref="EntryLimit"/> entries.</param>
    /// <param name="record">The result.</param>
    /// <exception cref="InvalidDataException">The bytes are not a record.</exception>
    public static bool TryRead(ReadOnlyMemory<byte> bytes, Span<VectorEntry> buffer, out PlainRecord record)
    {
        record = default;
        if (!RecordHashReader.TryReadVector(bytes, buffer, out var count, out var siblings) || siblings != 1) return false;
        var reader = new WireReader(bytes);
        while (reader.Next())
        {
            if ((reader.Field, reader.Type) is not (Wire.Record.SiblingsFieldNumber, WireType.Bytes))
            {
                reader.Skip();
                continue;
            }

            var sibling = WireSibling.Read(reader.Part());
            // An unusual past, a dropped value and invalid texts are rare, and need the checks of the decoder.
            if (sibling is { HasPast: true } or { DroppedValueHash: not null } or { IsTextValid: false } || sibling.Place >= count) return false;
            var entry = buffer[(int)sibling.Place];
            if (sibling.Counter == 0 || sibling.Counter > entry.Counter) return false;
            record = new PlainRecord(buffer[..count], new Dot(entry.Actor, sibling.Counter), sibling.WriteId.IsRetry);
            return true;
        }

        return false;
    }

    /// <summary>The highest counter seen of an actor; 0 if none.</summary>
    public ulong CounterOf(VersionActor actor)
    {
        foreach (var entry in _entries)
        {
            if (entry.Actor == actor) return entry.Counter;
        }

        return 0;
    }

    /// <summary>
    /// True if merging the two records would leave exactly this one: it has seen everything that the other one has, its version is new to the other
    /// one, and the other version was not written by a retry.
    /// </summary>
    public bool Supersedes(PlainRecord held)
    {
        foreach (var entry in held._entries)
        {
            if (CounterOf(entry.Actor) < entry.Counter) return false;
        }

        return !held.IsRetry && Dot.Counter > held.CounterOf(Dot.Actor);
    }
}
