namespace AkkaKv.Protocol;

/// <summary>Converts the messages about replication lag to and from their wire types.</summary>
internal static class DataCenterCodec
{
    public static Wire.DataCenterQuery ToWire(DataCenterQuery query) =>
        new() { Source = query.Source, SentAt = query.SentAt, IsUrgent = query.IsUrgent };

    public static DataCenterQuery FromWire(Wire.DataCenterQuery wire) => new(wire.Source, wire.SentAt, wire.IsUrgent);

    public static Wire.DataCenterStatus ToWire(DataCenterStatus status)
    {
        var wire = new Wire.DataCenterStatus { DataCenter = status.DataCenter, IsServing = status.IsServing };
        if (status.CaughtUpThrough is { } time) wire.CaughtUpThrough = time;
        if (status.DowntimeMilliseconds is { } downtime) wire.DowntimeMilliseconds = (ulong)downtime;
        return wire;
    }

    public static DataCenterStatus FromWire(Wire.DataCenterStatus wire) =>
        new(wire.DataCenter, wire.IsServing, wire.HasCaughtUpThrough ? wire.CaughtUpThrough : null)
        {
            DowntimeMilliseconds = wire.HasDowntimeMilliseconds ? checked((long)wire.DowntimeMilliseconds) : null,
        };

    public static Wire.BacklogQuery ToWire(BacklogQuery query) => new() { Targets = { query.Targets.Select(target => target.Value) } };

    public static BacklogQuery FromWire(Wire.BacklogQuery wire) => new([.. wire.Targets.Select(target => new ReplicaId(target))]);

    public static Wire.BacklogReport ToWire(BacklogReport report) => new()
    {
        AgeMilliseconds = (ulong)report.AgeMilliseconds,
        HasHints = report.HasHints,
        LagMilliseconds = (ulong)report.LagMilliseconds,
        Downtimes = { report.Downtimes.Select(ToWire) },
    };

    public static BacklogReport FromWire(Wire.BacklogReport wire) => new(checked((long)wire.AgeMilliseconds), wire.HasHints)
    {
        LagMilliseconds = checked((long)wire.LagMilliseconds),
        Downtimes = [.. wire.Downtimes.Select(down => new MemberDowntime(new ReplicaId(down.Member), checked((long)down.Milliseconds)))],
    };

    private static Wire.MemberDowntime ToWire(MemberDowntime down) =>
        new() { Member = down.Member.Value, Milliseconds = (ulong)down.Milliseconds };
}
