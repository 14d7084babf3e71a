using Kind = AkkaKv.Protocol.Wire.Failure.Types.Kind;

namespace AkkaKv.Protocol;

/// <summary>Converts all failures to and from their common wire type.</summary>
internal static class FailureCodec
{
    public static Wire.Failure ToWire(RequestFailure failure) => failure switch
    {
        NotEnoughReplicas f => new()
        {
            Kind = Kind.NotEnoughReplicas,
            First = f.Required,
            Second = f.Reachable,
            Text = f.DataCenter,
            Level = f.Level.Code,
            Version = f.Cause,
            CauseCode = (uint)f.CauseCode,
            Outage = f.Outage,
        },
        RequestTimeout f => new()
        {
            Kind = Kind.Timeout,
            First = f.Acks,
            Second = f.Required,
            Text = f.DataCenter,
            Level = f.Level.Code,
            Version = f.Cause,
            CauseCode = (uint)f.CauseCode,
            IsOverdue = f.IsOverdue,
        },
        Overloaded f => new() { Kind = Kind.Overloaded, First = (long)f.RetryAfter.TotalMilliseconds, Second = (long)f.Reason },
        KeyTooLarge f => new() { Kind = Kind.KeyTooLarge, First = f.Bytes, Second = f.Limit },
        ValueTooLarge f => new() { Kind = Kind.ValueTooLarge, First = f.Bytes, Second = f.Limit },
        TooManySiblings f => new() { Kind = Kind.TooManySiblings, First = f.Siblings },
        StaleRing f => new() { Kind = Kind.StaleRing, First = f.RingEpoch },
        BadContext f => new() { Kind = Kind.BadContext, Text = f.Reason },
        BadRequest f => new() { Kind = Kind.BadRequest, Text = f.Reason, CauseCode = (uint)f.CauseCode },
        // Access failures refine older kinds, because released clients retry every kind that they do not know.
        Unauthorized f => new() { Kind = Kind.BadRequest, Text = f.Reason, First = 1 },
        Forbidden f => new() { Kind = Kind.BadRequest, Text = f.Reason, First = 2 },
        TooManyLogins f => new() { Kind = Kind.Overloaded, First = (long)f.RetryAfter.TotalMilliseconds, Second = 1 },
        RateLimited f => new() { Kind = Kind.Overloaded, First = (long)f.RetryAfter.TotalMilliseconds, Second = 2 },
        PreconditionFailed f => new() { Kind = Kind.PreconditionFailed, Text = f.ETag, Version = f.Version, First = f.IsRecorded ? 1 : 0 },
        VersionMismatch f => new() { Kind = Kind.VersionMismatch, Text = f.ETag, Version = f.Version, First = f.IsRecorded ? 1 : 0 },
        NotReady f => new() { Kind = Kind.NotReady, Text = f.Reason, IsOverdue = f.IsOverdue },
        DiskFull f => new() { Kind = Kind.NotReady, First = 1, Version = f.Nodes, Text = $"the disks of {f.Nodes} are nearly full" },
        ClockOff f => new() { Kind = Kind.ClockOff, Text = f.Node, First = f.LeadMilliseconds },
        TooManyEntries f => new() { Kind = Kind.TooManyEntries, First = f.Entries, Second = f.Limit },
        RequestTooLarge f => new() { Kind = Kind.RequestTooLarge, First = f.Bytes, Second = f.Limit },
        AnswerTooLarge f => new() { Kind = Kind.AnswerTooLarge, First = f.Bytes, Second = f.Limit },
        UnfitValue f => new()
        {
            Kind = Kind.UnfitValue,
            First = (long)f.Reason,
            Second = f.IsFromOneReplica ? 1 : 0,
            Text = f.Subject,
            Version = f.Detail,
        },
        StaleWrite f => new() { Kind = Kind.StaleWrite, First = (long)f.Stamp },
        IndexNotReady f => new() { Kind = Kind.IndexNotReady, Text = f.Reason, First = f.Index is null ? 0 : 1, Version = f.Index ?? "" },
        WatchUnsupported f => new() { Kind = Kind.WatchUnsupported, Text = f.Node },
        TooManyWatches f => new() { Kind = Kind.TooManyWatches, First = f.Limit },
        TransactionAborted f => new() { Kind = Kind.TransactionAborted, Text = f.Reason },
        ConditionFailed f =>
            new() { Kind = Kind.ConditionFailed, First = f.Index, Second = f.IsRecorded ? 1 : 0, Text = f.Reason, Version = f.Version },
        LeaseHeld f => new()
        {
            Kind = Kind.LeaseHeld,
            First = (long)f.RunsOutIn.TotalMilliseconds,
            Second = f.WaitersAhead,
            Text = f.Name,
            IsAgeUnknown = f.IsAgeUnknown,
        },
        _ => throw new ArgumentException($"{failure.GetType()} has no schema.", nameof(failure)),
    };

    public static RequestFailure FromWire(Wire.Failure wire) => wire.Kind switch
    {
        Kind.NotEnoughReplicas => new NotEnoughReplicas((int)wire.First, (int)wire.Second)
        {
            DataCenter = wire.Text,
            Level = new Consistency(wire.Level),
            Cause = wire.Version,
            CauseCode = (CauseCode)wire.CauseCode,
            Outage = wire.Outage,
        },
        Kind.Timeout => new RequestTimeout((int)wire.First, (int)wire.Second)
        {
            DataCenter = wire.Text,
            Level = new Consistency(wire.Level),
            Cause = wire.Version,
            CauseCode = (CauseCode)wire.CauseCode,
            IsOverdue = wire.IsOverdue,
        },
        Kind.Overloaded when wire.Second == 1 => new TooManyLogins(TimeSpan.FromMilliseconds(wire.First)),
        Kind.Overloaded when wire.Second == 2 => new RateLimited(TimeSpan.FromMilliseconds(wire.First)),
        Kind.Overloaded => new Overloaded(TimeSpan.FromMilliseconds(wire.First)) { Reason = (OverloadReason)wire.Second },
        Kind.KeyTooLarge => new KeyTooLarge((int)wire.First, (int)wire.Second),
        Kind.ValueTooLarge => new ValueTooLarge(wire.First, wire.Second),
        Kind.TooManySiblings => new TooManySiblings((int)wire.First),
        Kind.StaleRing => new StaleRing(wire.First),
        Kind.BadContext => new BadContext(wire.Text),
        Kind.BadRequest when wire.First == 1 => new Unauthorized(wire.Text),
        Kind.BadRequest when wire.First == 2 => new Forbidden(wire.Text),
        Kind.BadRequest => new BadRequest(wire.Text) { CauseCode = (CauseCode)wire.CauseCode },
        Kind.PreconditionFailed => new PreconditionFailed(wire.Text, wire.Version) { IsRecorded = wire.First == 1 },
        Kind.VersionMismatch => new VersionMismatch(wire.Text, wire.Version) { IsRecorded = wire.First == 1 },
        Kind.NotReady when wire.First == 1 => new DiskFull(wire.Version),
        Kind.NotReady => new NotReady(wire.Text) { IsOverdue = wire.IsOverdue },
        Kind.ClockOff => new ClockOff(wire.Text, wire.First),
        Kind.TooManyEntries => new TooManyEntries((int)wire.First, (int)wire.Second),
        Kind.RequestTooLarge => new RequestTooLarge(wire.First, wire.Second),
        Kind.AnswerTooLarge => new AnswerTooLarge(wire.First, wire.Second),
        Kind.UnfitValue => new UnfitValue((UnfitValueReason)wire.First)
        {
            Subject = wire.Text,
            Detail = wire.Version,
            IsFromOneReplica = wire.Second != 0,
        },
        Kind.StaleWrite => new StaleWrite((ulong)wire.First),
        Kind.IndexNotReady => new IndexNotReady(wire.Text) { Index = wire.First == 1 ? wire.Version : null },
        Kind.WatchUnsupported => new WatchUnsupported(wire.Text),
        Kind.TooManyWatches => new TooManyWatches((int)wire.First),
        Kind.TransactionAborted => new TransactionAborted(wire.Text),
        Kind.ConditionFailed => new ConditionFailed((int)wire.First, wire.Text, wire.Version) { IsRecorded = wire.Second == 1 },
        Kind.LeaseHeld => new LeaseHeld(wire.Text, TimeSpan.FromMilliseconds(wire.First))
        {
            WaitersAhead = (int)wire.Second,
            IsAgeUnknown = wire.IsAgeUnknown,
        },
        // A failure added by a newer release. Its meaning is unknown, but the caller must learn that the request failed.
        _ => new NotReady($"it returned failure kind {(int)wire.Kind}, which this release does not recognize"),
    };
}
