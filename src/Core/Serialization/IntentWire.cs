namespace AkkaKv.Protocol;

/// <summary>Reads and writes intents, and the steps that stage and resolve them, without the generated types.</summary>
/// <remarks>A step's timeout travels in its frame.</remarks>
internal static class IntentWire
{
    public static void Write(ref WireWriter writer, StageIntent stage)
    {
        writer.Bytes(Wire.StageIntent.KeyFieldNumber, stage.Key.Span);
        if (stage.WriteId is { } id) RecordCodec.WriteId(ref writer, Wire.StageIntent.WriteIdFieldNumber, id);
        Write(ref writer, Wire.StageIntent.IntentFieldNumber, stage.Intent);
        if (stage.ExpectedTag is { } tag) writer.PresentNumber(Wire.StageIntent.ExpectedTagFieldNumber, tag);
        writer.Flag(Wire.StageIntent.IsFirstLockFieldNumber, stage.IsFirstLock);
    }

    public static StageIntent ReadStage(WireReader reader)
    {
        ReadOnlyMemory<byte> key = default;
        var id = default(WireWriteId);
        var intent = default(WireIntent);
        ulong? expectedTag = null;
        var isFirstLock = false;
        while (reader.Next())
        {
            switch (reader.Field, reader.Type)
            {
                case (Wire.StageIntent.KeyFieldNumber, WireType.Bytes):
                    key = reader.Bytes();
                    break;
                case (Wire.StageIntent.WriteIdFieldNumber, WireType.Bytes):
                    id.Read(reader.Part());
                    break;
                case (Wire.StageIntent.IntentFieldNumber, WireType.Bytes):
                    intent.Read(reader.Part());
                    break;
                case (Wire.StageIntent.ExpectedTagFieldNumber, WireType.Varint):
                    expectedTag = reader.Varint();
                    break;
                case (Wire.StageIntent.IsFirstLockFieldNumber, WireType.Varint):
                    isFirstLock = reader.Flag();
                    break;
                default:
                    reader.Skip();
                    break;
            }
        }

        return new StageIntent(key, intent.Given() ?? throw new InvalidDataException("a stage has no intent"))
        {
            WriteId = id.Given(),
            ExpectedTag = expectedTag,
            IsFirstLock = isFirstLock,
        };
    }

    public static void Write(ref WireWriter writer, ResolveIntent resolve)
    {
        writer.Bytes(Wire.ResolveIntent.KeyFieldNumber, resolve.Key.Span);
        if (resolve.WriteId is { } id) RecordCodec.WriteId(ref writer, Wire.ResolveIntent.WriteIdFieldNumber, id);
        writer.Guid(Wire.ResolveIntent.DecisionFieldNumber, resolve.Attempt.Decision);
        writer.Number(Wire.ResolveIntent.AttemptFieldNumber, resolve.Attempt.Number);
        writer.Flag(Wire.ResolveIntent.IsCommittedFieldNumber, resolve.IsCommitted);
        writer.Fixed64(Wire.ResolveIntent.EndedSnapshotFieldNumber, resolve.EndedSnapshot);
    }

    public static ResolveIntent ReadResolve(WireReader reader)
    {
        ReadOnlyMemory<byte> key = default;
        ReadOnlyMemory<byte> decision = default;
        var id = default(WireWriteId);
        var attempt = 0UL;
        var isCommitted = false;
        var endedSnapshot = 0UL;
        while (reader.Next())
        {
            switch (reader.Field, reader.Type)
            {
                case (Wire.ResolveIntent.KeyFieldNumber, WireType.Bytes):
                    key = reader.Bytes();
                    break;
                case (Wire.ResolveIntent.WriteIdFieldNumber, WireType.Bytes):
                    id.Read(reader.Part());
                    break;
                case (Wire.ResolveIntent.DecisionFieldNumber, WireType.Bytes):
                    decision = reader.Bytes();
                    break;
                case (Wire.ResolveIntent.AttemptFieldNumber, WireType.Varint):
                    attempt = reader.Varint();
                    break;
                case (Wire.ResolveIntent.IsCommittedFieldNumber, WireType.Varint):
                    isCommitted = reader.Flag();
                    break;
                case (Wire.ResolveIntent.EndedSnapshotFieldNumber, WireType.Fixed64):
                    endedSnapshot = reader.Fixed64();
                    break;
                default:
                    reader.Skip();
                    break;
            }
        }

        return new ResolveIntent(key, new AttemptId(new Guid(decision.Span), attempt), isCommitted)
        {
            WriteId = id.Given(),
            EndedSnapshot = endedSnapshot,
        };
    }

    /// <summary>Writes an intent as a field of a message.</summary>
    public static void Write(ref WireWriter writer, int field, Intent intent)
    {
        var size = default(WireWriter);
        Write(ref size, intent);
        writer.Begin(field, size.Length);
        Write(ref writer, intent);
    }

    private static void Write(ref WireWriter writer, Intent intent)
    {
        writer.Guid(Wire.Intent.DecisionFieldNumber, intent.Attempt.Decision);
        writer.Number(Wire.Intent.AttemptFieldNumber, intent.Attempt.Number);
        writer.Number(Wire.Intent.ChangesFieldNumber, intent.Changes);
        if (intent.Value is { } value)
        {
            var size = default(WireWriter);
            Write(ref size, value);
            writer.Begin(Wire.Intent.ValueFieldNumber, size.Length);
            Write(ref writer, value);
        }

        writer.Fixed64(Wire.Intent.SnapshotFieldNumber, intent.Snapshot);
        writer.Fixed64(Wire.Intent.StartedAtFieldNumber, intent.StartedAt);
        if (intent.StagedBy != default) RecordCodec.WriteId(ref writer, Wire.Intent.StagedByFieldNumber, intent.StagedBy);
    }

    private static void Write(ref WireWriter writer, StoredValue value)
    {
        writer.Bytes(Wire.StoredValue.ValueFieldNumber, value.Bytes.Span);
        writer.Text(Wire.StoredValue.ContentTypeFieldNumber, value.ContentType);
        if (value.ExpiresAt is { } end) writer.PresentNumber(Wire.StoredValue.ExpiresAtFieldNumber, (ulong)end);
    }
}
