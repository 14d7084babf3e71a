namespace AkkaKv.Protocol;

/// <summary>What compaction, purges and the key index need to know about an encoded record, read without allocating.</summary>
internal struct RecordOutline
{
    private bool _hasOnlyTombstones;

    /// <summary>The length of the version vector.</summary>
    public int VectorEntries { get; private set; }

    /// <summary>The number of siblings; 0 if the bytes are not a record.</summary>
    public int Siblings { get; private set; }

    /// <summary>The siblings that are not tombstones and whose values have not been dropped.</summary>
    public int Values { get; private set; }

    /// <summary>The total size of those values.</summary>
    public int ValueBytes { get; private set; }

    /// <summary>When the last of them expires, in Unix milliseconds; <see cref="long.MaxValue"/> if one never does.</summary>
    public long LatestExpiry { get; private set; }

    /// <summary>The earliest expiry of any sibling, with or without a value; null if none expires.</summary>
    public long? EarliestExpiry { get; private set; }

    public bool HasSupersededRetries { get; private set; }

    /// <summary>True if a sibling is a counter, set or map, in either form.</summary>
    public bool HasMergeableValue { get; private set; }

    /// <summary>True if the record holds a strong key's consensus state.</summary>
    public bool IsRegister { get; private set; }

    /// <summary>True if the record holds an intent or a before-image, which its versions do not reflect.</summary>
    public bool HasTransactionState { get; private set; }

    /// <summary>True if the record belongs in the key index. A malformed record does, so that reading it reports the error.</summary>
    /// <remarks>
    /// A quorum read finds a value only if one of its replicas holds that value, so a replica need not list the keys that it has deleted.
    /// </remarks>
    public readonly bool IsIndexed => !_hasOnlyTombstones || HasTransactionState;

    /// <summary>Reads a record. Returns the default value if the bytes are malformed.</summary>
    public static RecordOutline Of(ReadOnlySpan<byte> record)
    {
        var outline = new RecordOutline { _hasOnlyTombstones = true };
        while (!record.IsEmpty)
        {
            if (!TryReadField(ref record, out var tag, out _, out var body)) return default;
            switch (tag)
            {
                case Wire.Record.VectorFieldNumber << 3 | (uint)WireType.Bytes:
                    outline.VectorEntries++;
                    break;
                case Wire.Record.SiblingsFieldNumber << 3 | (uint)WireType.Bytes:
                    if (!outline.TryAddSibling(body)) return default;
                    break;
                case Wire.Record.SupersededRetriesFieldNumber << 3 | (uint)WireType.Bytes:
                    outline.HasSupersededRetries = true;
                    break;
                case Wire.Record.RegisterFieldNumber << 3 | (uint)WireType.Bytes:
                    outline.IsRegister = true;
                    break;
                case Wire.Record.TransactionFieldNumber << 3 | (uint)WireType.Bytes:
                    outline.HasTransactionState = true;
                    break;
            }
        }

        return outline;
    }

    private bool TryAddSibling(ReadOnlySpan<byte> sibling)
    {
        var (isTombstone, isDropped, length, expiry) = (false, false, 0, long.MaxValue);
        while (!sibling.IsEmpty)
        {
            if (!TryReadField(ref sibling, out var tag, out var number, out var body)) return false;
            switch (tag)
            {
                case Wire.Sibling.ExpiresAtFieldNumber << 3 | (uint)WireType.Varint:
                    expiry = (long)number;
                    EarliestExpiry = Math.Min(EarliestExpiry ?? expiry, expiry);
                    break;
                case Wire.Sibling.ValueFieldNumber << 3 | (uint)WireType.Bytes:
                    length = body.Length;
                    break;
                case Wire.Sibling.ContentTypeFieldNumber << 3 | (uint)WireType.Bytes:
                    HasMergeableValue |= MergeableTypes.IsContentType(body);
                    break;
                case Wire.Sibling.IsTombstoneFieldNumber << 3 | (uint)WireType.Varint:
                    isTombstone = number != 0;
                    break;
                case Wire.Sibling.DroppedValueHashFieldNumber << 3 | (uint)WireType.Fixed64:
                    isDropped = true;
                    break;
            }
        }

        Siblings++;
        _hasOnlyTombstones &= isTombstone;
        if (isTombstone || isDropped) return true;
        (Values, ValueBytes, LatestExpiry) = (Values + 1, ValueBytes + length, Math.Max(LatestExpiry, expiry));
        return true;
    }

    private static bool TryReadField(ref ReadOnlySpan<byte> bytes, out uint tag, out ulong number, out ReadOnlySpan<byte> body)
    {
        (tag, number) = (0, 0);
        body = default;
        if (!TryReadVarint(ref bytes, out var key) || key >> 3 == 0 || key > uint.MaxValue) return false;
        tag = (uint)key;
        switch ((WireType)(tag & 7))
        {
            case WireType.Varint:
                return TryReadVarint(ref bytes, out number);
            case WireType.Fixed64:
                return TryTake(ref bytes, sizeof(ulong), out body);
            case WireType.Fixed32:
                return TryTake(ref bytes, sizeof(uint), out body);
            case WireType.Bytes:
                return TryReadVarint(ref bytes, out var length) && TryTake(ref bytes, length, out body);
            default:
                return false;
        }
    }

    private static bool TryTake(ref ReadOnlySpan<byte> bytes, ulong length, out ReadOnlySpan<byte> taken)
    {
        taken = default;
        if (length > (ulong)bytes.Length) return false;
        taken = bytes[..(int)length];
        bytes = bytes[(int)length..];
        return true;
    }

    private static bool TryReadVarint(ref ReadOnlySpan<byte> bytes, out ulong number)
    {
        number = 0;
        for (var i = 0; i < bytes.Length && i < 10; i++)
        {
            number |= (ulong)(bytes[i] & 0x7f) << (7 * i);
            if (bytes[i] >= 0x80) continue;
            bytes = bytes[(i + 1)..];
            return true;
        }

        return false;
    }
}
