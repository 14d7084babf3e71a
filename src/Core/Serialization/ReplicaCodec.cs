using Google.Protobuf;

namespace AkkaKv.Protocol;

/// <summary>Converts replica messages to and from their wire types.</summary>
internal static class ReplicaCodec
{
    public static Wire.ReplicaScan ToWire(ReplicaScan scan) => new()
    {
        From = Wrap(scan.From),
        Until = Wrap(scan.Until),
        LimitRows = (uint)scan.LimitRows,
        LimitBytes = (uint)scan.LimitBytes,
        TakesPartial = scan.TakesPartial,
        PurgeNumber = scan.PurgeNumber,
        KeyPrefix = Wrap(scan.KeyPrefix),
        OmitsValues = scan.OmitsValues,
        SurveyEpoch = (ulong)scan.SurveyEpoch,
    };

    public static ReplicaScan FromWire(Wire.ReplicaScan wire) =>
        new(wire.From.Memory, wire.Until.Memory, checked((int)wire.LimitRows), checked((int)wire.LimitBytes))
        {
            TakesPartial = wire.TakesPartial,
            PurgeNumber = wire.PurgeNumber,
            KeyPrefix = wire.KeyPrefix.Memory,
            OmitsValues = wire.OmitsValues,
            SurveyEpoch = checked((long)wire.SurveyEpoch),
        };

    public static Wire.ReplicaKeyScan ToWire(ReplicaKeyScan scan) => new()
    {
        From = Wrap(scan.From),
        Until = Wrap(scan.Until),
        LimitKeys = (uint)scan.LimitKeys,
        LimitBytes = (uint)scan.LimitBytes,
        ExpiredSince = scan.ExpiredSince is { } since ? Math.Max(1, since) : 0,
        Index = scan.Index,
    };

    public static ReplicaKeyScan FromWire(Wire.ReplicaKeyScan wire) =>
        new(wire.From.Memory, wire.Until.Memory, checked((int)wire.LimitKeys), checked((int)wire.LimitBytes))
        {
            ExpiredSince = wire.ExpiredSince == 0 ? null : wire.ExpiredSince,
            Index = wire.Index,
        };

    public static Wire.ReplicaKeys ToWire(ReplicaKeys page) => new()
    {
        Keys = { page.Keys.Select(Wrap) },
        IsEnd = page.IsEnd,
        Lost = { page.Lost.Select(lost => new Wire.LostTokens { First = lost.First.Value, Last = lost.Last.Value }) },
        Unsorted = { page.Unsorted.Select(Wrap) },
        HasTooManyUnsorted = page.HasTooManyUnsorted,
        IsBehind = page.Hints is { AwaitedFromFallbacks.Partitions.IsEmpty: false },
        Hints = ToWire(page.Hints),
    };

    public static ReplicaKeys FromWire(Wire.ReplicaKeys wire) => new([.. wire.Keys.Select(key => key.Memory)], wire.IsEnd)
    {
        Lost = [.. wire.Lost.Select(lost => new LostTokens(new Token(lost.First), new Token(lost.Last)))],
        Unsorted = [.. wire.Unsorted.Select(key => key.Memory)],
        HasTooManyUnsorted = wire.HasTooManyUnsorted,
        Hints = FromWire(wire.Hints) ?? (wire.IsBehind ? HintStatus.BehindEverywhere : null),
    };

    public static Wire.HintSettled ToWire(HintSettled settled) =>
        new() { Key = Wrap(settled.Key), Target = settled.Target.Value, RecordHash = settled.RecordHash };

    public static HintSettled FromWire(Wire.HintSettled wire) => new(wire.Key.Memory, new ReplicaId(wire.Target), wire.RecordHash);

    public static Wire.ConditionUnlock ToWire(ConditionUnlock unlock) =>
        new() { Key = Wrap(unlock.Key), LockCoordinator = unlock.Lock.Coordinator.Value, LockBeganAt = unlock.Lock.BeganAt.Value };

    public static ConditionUnlock FromWire(Wire.ConditionUnlock wire) =>
        new(wire.Key.Memory, new ConditionLock(new ReplicaId(wire.LockCoordinator), new HybridTimestamp(wire.LockBeganAt)));

    public static Wire.PartitionPrepare ToWire(PartitionPrepare prepare) =>
        new() { FirstToken = prepare.FirstToken, LastToken = prepare.LastToken, Round = prepare.Round };

    public static PartitionPrepare FromWire(Wire.PartitionPrepare wire) => new(wire.FirstToken, wire.LastToken, wire.Round);

    public static Wire.DelegatedHint ToWire(DelegatedHint hint) =>
        new() { Target = hint.Target.Value, FirstToken = hint.FirstToken, LastToken = hint.LastToken, OldestAt = hint.OldestAt };

    public static DelegatedHint FromWire(Wire.DelegatedHint wire) =>
        new(new ReplicaId(wire.Target), wire.FirstToken, wire.LastToken, wire.OldestAt);

    public static Wire.HintReport ToWire(HintReport report) =>
        new() { Partitions = Wrap(report.Partitions), PartitionCount = (uint)report.PartitionCount };

    public static HintReport FromWire(Wire.HintReport wire) => new(wire.Partitions.Memory, checked((int)wire.PartitionCount));

    public static Wire.ReplicaRows ToWire(ReplicaRows rows)
    {
        var wire = new Wire.ReplicaRows
        {
            IsEnd = rows.IsEnd,
            PurgeNumber = rows.PurgeNumber,
            ReadTo = Wrap(rows.ReadTo),
            Floor = PurgeCodec.ToWire(rows.Floor),
            Hints = ToWire(rows.Hints),
        };
        wire.Rows.AddRange(rows.Rows.Select(row => new Wire.ReplicaRow { RowKey = Wrap(row.RowKey), Record = Wrap(row.Record) }));
        return wire;
    }

    public static ReplicaRows FromWire(Wire.ReplicaRows wire) =>
        new([.. wire.Rows.Select(row => new ReplicaRow(row.RowKey.Memory, row.Record.Memory))], wire.IsEnd)
        {
            PurgeNumber = wire.PurgeNumber,
            ReadTo = wire.ReadTo.Memory,
            Floor = PurgeCodec.FromWire(wire.Floor),
            Hints = FromWire(wire.Hints),
        };

    public static Wire.ReplicaRefusal ToWire(ReplicaRefusal rejection) =>
        new() { Reason = (uint)rejection.Reason, Detail = rejection.Detail, PurgeNumber = rejection.PurgeNumber };

    public static ReplicaRefusal FromWire(Wire.ReplicaRefusal wire) =>
        new((RefusalReason)wire.Reason, wire.Detail) { PurgeNumber = wire.PurgeNumber };

    private static Wire.HintStatus? ToWire(HintStatus? status) => status is null ? null : new()
    {
        Awaited = ToWire(status.Awaited),
        AwaitedFromFallbacks = ToWire(status.AwaitedFromFallbacks),
        Unheard = { status.Unheard.Select(member => member.Value) },
    };

    private static HintStatus? FromWire(Wire.HintStatus? wire) => wire is null ? null : new(
        FromWire(wire.Awaited ?? new Wire.HintReport()),
        FromWire(wire.AwaitedFromFallbacks ?? new Wire.HintReport()),
        [.. wire.Unheard.Select(member => new ReplicaId(member))]);

    private static ByteString Wrap(ReadOnlyMemory<byte> bytes) => UnsafeByteOperations.UnsafeWrap(bytes);
}
