using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>
/// Checks that this node's clock and ring are good enough to coordinate a request. Each method returns null if they are, and otherwise a
/// failure that makes the router try another replica.
/// </summary>
internal static class CoordinatorChecks
{
    /// <summary>Checks a record before it is returned to a client or compared with a condition.</summary>
    public static RequestFailure? ValidateRecord(CoordinatorEnvironment environment, Ring ring, Record? record) =>
        record is null ? null
        : !ring.ContextCodec.Knows(record.Vector) ? new StaleRing(ring.Epoch)
        : record.DependsOnClock() && !environment.Clocks.CanCheckExpiry ? ClockFailure(environment, ring)
        : null;

    /// <summary>Checks the clock for a write that needs a timestamp or an expiration time.</summary>
    /// <remarks>
    /// A timestamp is harmed only by a clock that is ahead. An expiration time is also harmed by one that is behind: the other nodes would
    /// expire the value early.
    /// </remarks>
    public static RequestFailure? ValidateWrite(CoordinatorEnvironment environment, Ring ring, in WriteIntent write)
    {
        var isUnsafe = (write.Policy == ConflictPolicy.LastWriteWins && !environment.Clocks.CanTimestamp)
            || (write.Request is Put { TimeToLive: not null } or MergeableUpdate { TimeToLive: not null }
                && !environment.Clocks.CanCheckExpiry);
        return isUnsafe ? ClockFailure(environment, ring) : null;
    }

    /// <summary>Checks the read that precedes a write (<see cref="ReadBeforeWrite.NeedsOwnerQuorum"/>).</summary>
    public static RequestFailure? ValidateRead(CoordinatorEnvironment environment, Ring ring, in WriteIntent write, QuorumRead read)
    {
        if (!ReadBeforeWrite.NeedsOwnerQuorum(environment, write)) return null;
        var quorum = ring.RequirementOf(
            ring.PartitionOf(write.Token), Consistency.Default, ring.Document.ReadQuorum, ring.DataCenterOf(environment.Self));
        if (quorum.Unreachable(read.Counted.ToHashSet().Contains) is not { } failure) return null;

        environment.Meters.ClockRefusals.Add(1);
        var seconds = environment.Clocks.FutureTimestampsMilliseconds / 1000 + 1;
        return failure with
        {
            Cause = FormattableString.Invariant(
                $"The clocks have been set back, so for another {seconds} s a last-write-wins write must read a quorum of its replicas."),
        };
    }

    private static ClockOff ClockFailure(CoordinatorEnvironment environment, Ring ring)
    {
        environment.Meters.ClockRefusals.Add(1);
        return environment.Clocks.Off(ring.NameOf(environment.Self));
    }
}
