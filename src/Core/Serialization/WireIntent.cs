namespace AkkaKv.Protocol;

/// <summary>Decodes an intent. If the field occurs twice, the occurrences are merged, as Protocol Buffers requires.</summary>
internal struct WireIntent
{
    private bool _isGiven;
    private ReadOnlyMemory<byte> _decision;
    private ulong _attempt;
    private uint _changes;
    private StoredValue? _value;
    private ulong _snapshot;
    private ulong _startedAt;
    private WireWriteId _stagedBy;

    /// <summary>Reads one occurrence of the field.</summary>
    public void Read(WireReader reader)
    {
        _isGiven = true;
        while (reader.Next())
        {
            switch (reader.Field, reader.Type)
            {
                case (Wire.Intent.DecisionFieldNumber, WireType.Bytes):
                    _decision = reader.Bytes();
                    break;
                case (Wire.Intent.AttemptFieldNumber, WireType.Varint):
                    _attempt = reader.Varint();
                    break;
                case (Wire.Intent.ChangesFieldNumber, WireType.Varint):
                    _changes = reader.Number32();
                    break;
                case (Wire.Intent.ValueFieldNumber, WireType.Bytes):
                    _value = ReadValue(reader.Part(), _value);
                    break;
                case (Wire.Intent.SnapshotFieldNumber, WireType.Fixed64):
                    _snapshot = reader.Fixed64();
                    break;
                case (Wire.Intent.StartedAtFieldNumber, WireType.Fixed64):
                    _startedAt = reader.Fixed64();
                    break;
                case (Wire.Intent.StagedByFieldNumber, WireType.Bytes):
                    _stagedBy.Read(reader.Part());
                    break;
                default:
                    reader.Skip();
                    break;
            }
        }
    }

    /// <summary>The intent, or null if the field was absent. Throws <see cref="ArgumentException"/> if an ID is not 16 bytes.</summary>
    public readonly Intent? Given()
    {
        if (!_isGiven) return null;
        return new Intent(new AttemptId(new Guid(_decision.Span), _attempt))
        {
            Changes = _changes,
            Value = _value,
            Snapshot = _snapshot,
            StartedAt = _startedAt,
            StagedBy = _stagedBy.Given() ?? default,
        };
    }

    private static StoredValue ReadValue(WireReader reader, StoredValue? earlier)
    {
        var bytes = earlier?.Bytes ?? default;
        var contentType = earlier?.ContentType ?? "";
        var expiresAt = earlier?.ExpiresAt;
        while (reader.Next())
        {
            switch (reader.Field, reader.Type)
            {
                case (Wire.StoredValue.ValueFieldNumber, WireType.Bytes):
                    bytes = reader.Bytes();
                    break;
                case (Wire.StoredValue.ContentTypeFieldNumber, WireType.Bytes):
                    contentType = reader.Text();
                    break;
                case (Wire.StoredValue.ExpiresAtFieldNumber, WireType.Varint):
                    expiresAt = (long)reader.Varint();
                    break;
                default:
                    reader.Skip();
                    break;
            }
        }

        return new StoredValue(bytes, contentType, expiresAt);
    }
}
