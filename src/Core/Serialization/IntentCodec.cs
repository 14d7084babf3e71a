namespace AkkaKv.Protocol;

/// <summary>Converts intents and the steps of a transaction to and from their wire types. A step's timeout travels in its frame.</summary>
internal static class IntentCodec
{
    public static Wire.Intent ToWire(Intent intent) => new()
    {
        Decision = ClientCodec.ToWire(intent.Attempt.Decision),
        Attempt = intent.Attempt.Number,
        Changes = intent.Changes,
        Value = ToWire(intent.Value),
        Snapshot = intent.Snapshot,
        StartedAt = intent.StartedAt,
        StagedBy = intent.StagedBy == default ? null : RecordCodec.ToWire(intent.StagedBy),
    };

    public static Intent FromWire(Wire.Intent wire) => new(new AttemptId(new Guid(wire.Decision.Span), wire.Attempt))
    {
        Changes = wire.Changes,
        Value = FromWire(wire.Value),
        Snapshot = wire.Snapshot,
        StartedAt = wire.StartedAt,
        StagedBy = FromWire(wire.StagedBy) ?? default,
    };

    public static Wire.ReadKey ToWire(ReadKey read) => new() { Key = ClientCodec.Wrap(read.Key), IsValidation = read.IsValidation };

    public static ReadKey FromWire(Wire.ReadKey wire) => new(wire.Key.Memory) { IsValidation = wire.IsValidation };

    public static Wire.StageIntent ToWire(StageIntent stage)
    {
        var wire = new Wire.StageIntent { Key = ClientCodec.Wrap(stage.Key), WriteId = IdOf(stage), Intent = ToWire(stage.Intent) };
        if (stage.ExpectedTag is { } tag) wire.ExpectedTag = tag;
        wire.IsFirstLock = stage.IsFirstLock;
        return wire;
    }

    public static StageIntent FromWire(Wire.StageIntent wire) => new(wire.Key.Memory, FromWire(ClientCodec.Given(wire.Intent)))
    {
        WriteId = FromWire(wire.WriteId),
        ExpectedTag = wire.HasExpectedTag ? wire.ExpectedTag : null,
        IsFirstLock = wire.IsFirstLock,
    };

    public static Wire.ResolveIntent ToWire(ResolveIntent resolve) => new()
    {
        Key = ClientCodec.Wrap(resolve.Key),
        WriteId = IdOf(resolve),
        Decision = ClientCodec.ToWire(resolve.Attempt.Decision),
        Attempt = resolve.Attempt.Number,
        IsCommitted = resolve.IsCommitted,
        EndedSnapshot = resolve.EndedSnapshot,
    };

    public static ResolveIntent FromWire(Wire.ResolveIntent wire) =>
        new(wire.Key.Memory, new AttemptId(new Guid(wire.Decision.Span), wire.Attempt), wire.IsCommitted)
        {
            WriteId = FromWire(wire.WriteId),
            EndedSnapshot = wire.EndedSnapshot,
        };

    public static Wire.KeyRead ToWire(KeyRead read) => new()
    {
        Status = (uint)read.Status,
        Revision = read.Revision,
        Value = ToWire(read.Value),
        IsUnwritten = read.IsUnwritten,
        HasSiblings = read.HasSiblings,
        FencingToken = read.FencingToken,
        ImageSnapshot = read.ImageSnapshot,
    };

    public static KeyRead FromWire(Wire.KeyRead wire) => new(wire.Revision)
    {
        Status = (StepStatus)wire.Status,
        Value = FromWire(wire.Value),
        IsUnwritten = wire.IsUnwritten,
        HasSiblings = wire.HasSiblings,
        FencingToken = wire.FencingToken,
        ImageSnapshot = wire.ImageSnapshot,
    };

    private static Wire.WriteId? IdOf(WriteRequest write) => write.WriteId is { } id ? RecordCodec.ToWire(id) : null;

    private static WriteId? FromWire(Wire.WriteId? wire) => wire is null ? null : RecordCodec.FromWire(wire);

    private static Wire.StoredValue? ToWire(StoredValue? value)
    {
        if (value is null) return null;
        var wire = new Wire.StoredValue { Value = ClientCodec.Wrap(value.Bytes), ContentType = value.ContentType };
        if (value.ExpiresAt is { } end) wire.ExpiresAt = end;
        return wire;
    }

    private static StoredValue? FromWire(Wire.StoredValue? wire) =>
        wire is null ? null : new(wire.Value.Memory, wire.ContentType, wire.HasExpiresAt ? wire.ExpiresAt : null);
}
