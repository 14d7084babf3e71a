namespace AkkaKv.Protocol;

/// <summary>Decodes a write ID. If the field occurs twice, the occurrences are merged, as Protocol Buffers requires.</summary>
internal struct WireWriteId
{
    private ReadOnlyMemory<byte> _source;
    private ulong _number;
    private bool _isRetry;
    private bool _isGiven;

    /// <summary>Reads one occurrence of the field.</summary>
    public void Read(WireReader reader)
    {
        _isGiven = true;
        while (reader.Next())
        {
            switch (reader.Field, reader.Type)
            {
                case (Wire.WriteId.SourceFieldNumber, WireType.Bytes):
                    _source = reader.Bytes();
                    break;
                case (Wire.WriteId.NumberFieldNumber, WireType.Varint):
                    _number = reader.Varint();
                    break;
                case (Wire.WriteId.IsRetryFieldNumber, WireType.Varint):
                    _isRetry = reader.Flag();
                    break;
                default:
                    reader.Skip();
                    break;
            }
        }
    }

    /// <summary>The ID, or null if the field was absent. Throws <see cref="ArgumentException"/> if its source is not 16 bytes.</summary>
    public readonly WriteId? Given() => _isGiven ? new WriteId(new Guid(_source.Span), _number, _isRetry) : null;

    /// <summary>The ID. Throws <see cref="InvalidDataException"/> if the field was absent.</summary>
    public readonly WriteId Required() => Given() ?? throw new InvalidDataException("a version has no write ID");
}

/// <summary>Decodes the two lists that record where a sibling's past differs from the default. Most siblings have neither.</summary>
internal struct WirePast
{
    private List<uint>? _indexes;
    private List<ulong>? _counters;

    /// <summary>Reads one occurrence of either list: a packed list, or a single number.</summary>
    public void Read(scoped ref WireReader reader)
    {
        var isPlaces = reader.Field == Wire.Sibling.PastActorsFieldNumber;
        if (reader.Type == WireType.Varint)
        {
            Add(isPlaces, reader.Varint());
            return;
        }

        var list = reader.Part();
        while (list.HasMore) Add(isPlaces, list.Varint());
    }

    /// <summary>
    /// Stores the counters in the vector entries that they belong to. Throws <see cref="InvalidDataException"/> for an invalid index.
    /// </summary>
    public readonly void ApplyTo(VectorEntry[] past)
    {
        if ((_indexes?.Count ?? 0) != (_counters?.Count ?? 0))
            throw new InvalidDataException("a version's past has different numbers of actors and counters");
        for (var i = 0; i < (_indexes?.Count ?? 0); i++)
        {
            var index = _indexes![i];
            if (index >= past.Length) throw new InvalidDataException($"the vector has no entry {index}");
            past[index] = past[index] with { Counter = _counters![i] };
        }
    }

    private void Add(bool isPlaces, ulong number)
    {
        if (isPlaces) (_indexes ??= []).Add((uint)number);
        else (_counters ??= []).Add(number);
    }
}
