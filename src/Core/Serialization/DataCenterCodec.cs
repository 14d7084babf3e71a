namespace AkkaKv.Protocol;

/// <summary>Converts the messages about replication lag to and from their wire types.</summary>
internal static class DataCenterCodec
{
    public static Wire.DataCenterQuery ToWire(DataCenterQuery query) =>
        new() { Source = query.Source, SentAt = query.SentAt, IsUrgent = query.IsUrgent, EarlierSources = { query.EarlierSources } };

    public static DataCenterQuery FromWire(Wire.DataCenterQuery wire) =>
        new(wire.Source, wire.SentAt, wire.IsUrgent) { EarlierSources = [.. wire.EarlierSources] };

    public static Wire.DataCenterStatus ToWire(DataCenterStatus status)
    {
        var wire = new Wire.DataCenterStatus
        {
            DataCenter = status.DataCenter,
            IsServing = status.IsServing,
            Replicas = (uint)status.Replicas,
            Obstacle = status.Obstacle,
        };
        if (status.CaughtUpThrough is { } time) wire.CaughtUpThrough = time;
        return wire;
    }

    public static DataCenterStatus FromWire(Wire.DataCenterStatus wire) =>
        new(wire.DataCenter, wire.IsServing, wire.HasCaughtUpThrough ? wire.CaughtUpThrough : null)
        {
            Replicas = checked((int)wire.Replicas),
            Obstacle = wire.Obstacle,
        };

    public static Wire.BacklogQuery ToWire(BacklogQuery query) => new() { Targets = { query.Targets.Select(target => target.Value) } };

    public static BacklogQuery FromWire(Wire.BacklogQuery wire) => new([.. wire.Targets.Select(target => new ReplicaId(target))]);

    public static Wire.BacklogReport ToWire(BacklogReport report) => new()
    {
        AgeMilliseconds = (ulong)report.AgeMilliseconds,
        HasHints = report.HasHints,
        LagMilliseconds = (ulong)report.LagMilliseconds,
        RingEpoch = (ulong)report.RingEpoch,
        StartAfterCrash = report.StartAfterCrash,
        TakenOver = { report.TakenOver.Select(ToWire) },
    };

    public static BacklogReport FromWire(Wire.BacklogReport wire) => new(checked((long)wire.AgeMilliseconds), wire.HasHints)
    {
        LagMilliseconds = checked((long)wire.LagMilliseconds),
        RingEpoch = checked((long)wire.RingEpoch),
        StartAfterCrash = wire.StartAfterCrash,
        TakenOver = [.. wire.TakenOver.Select(loss => new MemberLoss(new ReplicaId(loss.Member), loss.StartAfterCrash))],
    };

    private static Wire.MemberLoss ToWire(MemberLoss loss) => new() { Member = loss.Member.Value, StartAfterCrash = loss.StartAfterCrash };
}
