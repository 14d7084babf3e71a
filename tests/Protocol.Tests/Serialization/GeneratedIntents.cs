namespace AkkaKv.Protocol.Tests;

/// <summary>Reference codecs for the steps of transactions, using the types generated from <c>akkakv.proto</c>.</summary>
internal static class GeneratedIntents
{
    public static Wire.StageIntent ToWire(StageIntent stage)
    {
        var wire = new Wire.StageIntent
        {
            Key = ClientCodec.Wrap(stage.Key),
            WriteId = IdOf(stage),
            Intent = ToWire(stage.Intent),
            IsFirstLock = stage.IsFirstLock,
        };
        if (stage.ExpectedTag is { } tag) wire.ExpectedTag = tag;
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

    public static Wire.StepResults ToWire(StepResults results) => new()
    {
        Results = { results.Results.Select(result => new Wire.StepResult { Outcome = (uint)result.Outcome, Revision = result.Revision }) },
    };

    public static StepResults FromWire(Wire.StepResults wire) =>
        new([.. wire.Results.Select(result => new StepResult((StepOutcome)result.Outcome, result.Revision))]);

    private static Wire.Intent ToWire(Intent intent) => new()
    {
        Decision = ClientCodec.ToWire(intent.Attempt.Decision),
        Attempt = intent.Attempt.Number,
        Changes = intent.Changes,
        Value = IntentCodec.ToWire(intent.Value),
        Snapshot = intent.Snapshot,
        StartedAt = intent.StartedAt,
        StagedBy = intent.StagedBy == default ? null : RecordCodec.ToWire(intent.StagedBy),
    };

    private static Intent FromWire(Wire.Intent wire) => new(new AttemptId(new Guid(wire.Decision.Span), wire.Attempt))
    {
        Changes = wire.Changes,
        Value = IntentCodec.FromWire(wire.Value),
        Snapshot = wire.Snapshot,
        StartedAt = wire.StartedAt,
        StagedBy = FromWire(wire.StagedBy) ?? default,
    };

    private static Wire.WriteId? IdOf(WriteRequest write) => write.WriteId is { } id ? RecordCodec.ToWire(id) : null;

    private static WriteId? FromWire(Wire.WriteId? wire) => wire is null ? null : RecordCodec.FromWire(wire);
}
