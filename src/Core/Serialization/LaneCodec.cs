using Google.Protobuf;

namespace AkkaKv.Protocol;

/// <summary>Converts lane messages to and from their wire types.</summary>
internal static class LaneCodec
{
    public static Wire.LaneHello ToWire(LaneHello hello) => new()
    {
        Stores = { hello.Stores.Select(ToWire) },
        Features = { hello.Features.Select(feature => (uint)feature) },
        Process = hello.Process,
        Version = hello.Version,
        ClusterId = hello.ClusterId == Guid.Empty ? ByteString.Empty : ByteString.CopyFrom(hello.ClusterId.ToByteArray()),
        Replica = hello.Replica.Value,
        Name = hello.Name,
        Session = hello.Session,
        RingEpoch = (ulong)hello.RingEpoch,
        Starts = hello.Starts,
        PhysicalMilliseconds = (ulong)hello.PhysicalMilliseconds,
        LanePort = (uint)hello.LanePort,
        Credentials = hello.Credentials,
        OpensStream = hello.OpensStream,
        Loops = (uint)hello.Loops,
        Loop = (uint)hello.Loop,
        SentAt = (ulong)hello.SentAt,
    };

    public static LaneHello FromWire(Wire.LaneHello wire) => new(
        wire.ClusterId.IsEmpty ? Guid.Empty : new Guid(wire.ClusterId.Span),
        new ReplicaId(wire.Replica), wire.Name, wire.Session, (long)wire.RingEpoch, wire.Starts)
    {
        Version = wire.Version,
        PhysicalMilliseconds = (long)wire.PhysicalMilliseconds,
        Stores = [.. wire.Stores.Select(FromWire)],
        Process = wire.Process,
        LanePort = (int)wire.LanePort,
        Features = [.. wire.Features.Select(feature => (NodeFeature)feature)],
        Credentials = wire.Credentials,
        OpensStream = wire.OpensStream,
        Loops = (int)wire.Loops,
        Loop = (int)wire.Loop,
        SentAt = (long)wire.SentAt,
    };

    public static Wire.StoreProgress ToWire(StoreProgress progress) => new() { Store = progress.Store, Synced = progress.Synced };

    public static StoreProgress FromWire(Wire.StoreProgress wire) => new(wire.Store, wire.Synced);

    public static Wire.LaneWelcome ToWire(LaneWelcome welcome) => new()
    {
        Session = welcome.Session,
        Self = ToWire(welcome.Self),
        HasWitnessedRestart = welcome.HasWitnessedRestart,
        DataCenter = welcome.DataCenter,
        IsDevelopment = welcome.IsDevelopment,
        Echo = (ulong)welcome.Echo,
    };

    public static LaneWelcome FromWire(Wire.LaneWelcome wire) => new(wire.Session, FromWire(wire.Self ?? new Wire.LaneHello()))
    {
        HasWitnessedRestart = wire.HasWitnessedRestart,
        DataCenter = wire.DataCenter,
        IsDevelopment = wire.IsDevelopment,
        Echo = (long)wire.Echo,
    };

    public static Wire.LaneRefused ToWire(LaneRefused refused) => new()
    {
        Session = refused.Session,
        Reason = refused.Reason,
        Verdict = (uint)refused.Verdict,
    };

    public static LaneRefused FromWire(Wire.LaneRefused wire) => new(wire.Session, wire.Reason)
    {
        // A verdict added by a newer release still rejects the lane, for an unknown reason.
        Verdict = Enum.IsDefined((LaneVerdict)wire.Verdict) ? (LaneVerdict)wire.Verdict : LaneVerdict.None,
    };

    /// <summary>Rounds up, because 0 means no limit, and clamps to the longest time that fits.</summary>
    public static uint Milliseconds(TimeSpan time) => (uint)Math.Clamp(Math.Ceiling(time.TotalMilliseconds), 0, uint.MaxValue);
}
