namespace AkkaKv.Protocol;

/// <summary>What compaction and purges need to know about an encoded record, read without allocating.</summary>
/// <param name="VectorEntries">The length of the version vector.</param>
/// <param name="Siblings">The number of siblings; 0 if the bytes are not a record.</param>
/// <param name="Values">The siblings that are not tombstones and whose values have not been dropped.</param>
/// <param name="ValueBytes">The total size of those values.</param>
/// <param name="LatestExpiry">When the last of them expires, in Unix milliseconds; <see cref="long.MaxValue"/> if one never does.</param>
/// <param name="HasSupersededRetries">True if the record remembers superseded retries.</param>
/// <param name="IsRegister">True if the record holds a strong key's consensus state.</param>
internal readonly record struct RecordOutline(
    int VectorEntries, int Siblings, int Values, int ValueBytes, long LatestExpiry, bool HasSupersededRetries, bool IsRegister)
{
    /// <summary>Reads a record. Returns the default value if the bytes are malformed.</summary>
    public static RecordOutline Of(ReadOnlySpan<byte> record)
    {
        var (entries, siblings, values, valueBytes, latestExpiry) = (0, 0, 0, 0, 0L);
        var (hasRetries, isRegister) = (false, false);
        while (!record.IsEmpty)
        {
            if (!RecordExpiry.TryReadField(ref record, out var tag, out _, out var body)) return default;
            switch (tag)
            {
                case Wire.Record.VectorFieldNumber << 3 | (uint)WireType.Bytes:
                    entries++;
                    break;
                case Wire.Record.SiblingsFieldNumber << 3 | (uint)WireType.Bytes:
                    if (!TryReadSibling(body, out var hasValue, out var length, out var expiry)) return default;
                    siblings++;
                    if (hasValue) (values, valueBytes, latestExpiry) = (values + 1, valueBytes + length, Math.Max(latestExpiry, expiry));
                    break;
                case Wire.Record.SupersededRetriesFieldNumber << 3 | (uint)WireType.Bytes:
                    hasRetries = true;
                    break;
                case Wire.Record.RegisterFieldNumber << 3 | (uint)WireType.Bytes:
                    isRegister = true;
                    break;
            }
        }

        return new RecordOutline(entries, siblings, values, valueBytes, latestExpiry, hasRetries, isRegister);
    }

    private static bool TryReadSibling(ReadOnlySpan<byte> sibling, out bool hasValue, out int valueBytes, out long expiry)
    {
        (hasValue, valueBytes, expiry) = (true, 0, long.MaxValue);
        while (!sibling.IsEmpty)
        {
            if (!RecordExpiry.TryReadField(ref sibling, out var tag, out var number, out var body)) return false;
            switch (tag)
            {
                case Wire.Sibling.ExpiresAtFieldNumber << 3 | (uint)WireType.Varint:
                    expiry = (long)number;
                    break;
                case Wire.Sibling.ValueFieldNumber << 3 | (uint)WireType.Bytes:
                    valueBytes = body.Length;
                    break;
                case Wire.Sibling.IsTombstoneFieldNumber << 3 | (uint)WireType.Varint when number != 0:
                case Wire.Sibling.DroppedValueHashFieldNumber << 3 | (uint)WireType.Fixed64:
                    hasValue = false;
                    break;
            }
        }

        return true;
    }
}
