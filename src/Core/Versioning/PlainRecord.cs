namespace AkkaKv.Protocol;

/// <summary>
/// The fields of an encoded single-version record that determine whether a write replaces it, read without decoding the record. Most writes
/// replace one such record with another and need nothing else.
/// </summary>
internal readonly ref struct PlainRecord
{
    /// <summary>Records with more vector entries than this must be decoded.</summary>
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
            // An explicit past, a dropped value and an invalid string are rare, and need the decoder's checks.
            if (sibling is { HasPast: true } or { DroppedValueHash: not null } or { IsTextValid: false } || sibling.ActorIndex >= count)
                return false;
            var entry = buffer[(int)sibling.ActorIndex];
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
    /// True if merging the two records would yield exactly this one: its vector descends from the other's, the other has not seen its
    /// version, and the other's version was not written by a retry.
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
